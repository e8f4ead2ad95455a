//! The further workload of some seeds: timed and live sales, logins, support requests, archiving, and small byte budgets.

use std::collections::BTreeMap;

use app_rules::accounts::handle::{self, Code, CodeProof, HandleOp};
use app_rules::accounts::person::{AccountCommand, Enter, Identifier, Proof, Session};
use app_rules::archive::ended::{self, ArchiveRef, Digest};
use app_rules::archive::pack_id;
use app_rules::auctions::auction::{self, Actor};
use app_rules::auctions::saleroom::{self, LiveBidOutcome, LotState};
use app_rules::budget::{self, SetBudget};
use app_rules::desk::{CancelRequest, DESK_ID, FileRequest};
use app_rules::domains::{self, Domains, Done, Rejection};
use app_rules::{Answer, AuctionId, Command, ItemId, Moment, Named, Query, Reply, UserId};
use grid::simulation::WALL_EPOCH_MS;
use grid_core::{Slot, SlotLayout, Space as _, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use super::live;
use super::shows::{self, HOST, Shows, create_auction};
use crate::history::History;
use crate::random::Random;

const SALES: u128 = 2;
const AUCTIONS: u128 = 2;
const LOTS_MAX: u64 = 4;
/// The live sale's share of the commands.
const LIVE_PERCENT: u64 = 30;
/// The share of the commands for a settled sale or a desk that archive it or bring it back.
const ARCHIVE_PERCENT: u64 = 50;
/// The desk's share of the commands that are not for the live sale.
const DESK_PERCENT: u64 = 12;
/// Auctions end early, so that there is time to archive them and bring them back.
const AUCTION_MS: u64 = 3_000;
/// A lowered budget leaves room for a few commands at most.
const ROOM_BYTES_MAX: u64 = 200;

/// How often the replies showed each rare outcome. A test checks that the workload reaches all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutcomeCounts {
    /// Rejections with `entity_full`.
    pub full: u64,
    /// Rejections with `memory_full`.
    pub memory_full: u64,
    /// Invoices that were corrected or paid.
    pub invoices: u64,
    /// Online bids on live lots that were accepted.
    pub live_bids: u64,
    /// Online bids that lost a race against another bid or the hammer.
    pub live_bids_late: u64,
    /// Replies to a clerk that showed a sold lot.
    pub live_lots_sold: u64,
    /// Clerks' actions that were rejected with `stale_step`.
    pub stale_steps: u64,
    /// Lots that the desk gave to another buyer, or sold after their bidding.
    pub results_changed: u64,
    /// Login codes that were accepted.
    pub logins: u64,
    /// Entities that were archived.
    pub archived: u64,
    /// Entities that were brought back.
    pub brought_back: u64,
}

impl OutcomeCounts {
    pub(super) fn count(&mut self, reply: &Reply) {
        let Reply::Domain(Named(result)) = reply else {
            return;
        };
        match result {
            Err(Rejection::Budget(budget::Rejection::EntityFull {})) => self.full += 1,
            Err(Rejection::Budget(budget::Rejection::MemoryFull {})) => self.memory_full += 1,
            Ok(Done::Saleroom(saleroom::Done::Invoice(_))) => self.invoices += 1,
            Ok(Done::Saleroom(saleroom::Done::LiveBid(bid))) => match bid.outcome {
                LiveBidOutcome::Accepted => self.live_bids += 1,
                LiveBidOutcome::BelowAsk | LiveBidOutcome::NotOpen => self.live_bids_late += 1,
                _ => {}
            },
            Ok(Done::Saleroom(saleroom::Done::Ring(ring))) => {
                self.live_lots_sold += u64::from(
                    ring.current_lot
                        .is_some_and(|now| now.state == LotState::Sold),
                );
            }
            Ok(Done::Saleroom(saleroom::Done::Lot(now))) => {
                self.results_changed += u64::from(now.state == LotState::Sold);
            }
            Err(Rejection::Saleroom(saleroom::Rejection::StaleStep { .. })) => {
                self.stale_steps += 1
            }
            Ok(Done::Handle(handle)) if handle.owner.is_some() => self.logins += 1,
            Ok(Done::Ended(ended::Done::Left)) => self.archived += 1,
            Ok(Done::Ended(ended::Done::Back)) => self.brought_back += 1,
            _ => {}
        }
    }
}

pub(super) struct Market {
    layout: SlotLayout,
    /// Each sale's ID, and when its lots end.
    sales: Vec<(Uuid, Timestamp)>,
    auctions: Vec<(ItemId, AuctionId)>,
    /// Simulates the archive in the database.
    packs: BTreeMap<[u8; 32], Vec<u8>>,
}

fn command_by(user: UserId, command: domains::Command) -> Command {
    shows::domain_command(Actor::new(user, user == HOST), command)
}

pub(super) fn billing_details() -> Value {
    json!({"name": "Ann Lee", "address": "1 High Street"})
}

pub(super) fn euros(cents: u64) -> Value {
    json!({"amount": format!("{}.{:02}", cents / 100, cents % 100), "currency": "EUR"})
}

impl Market {
    pub(super) fn new(random: &mut Random, layout: SlotLayout) -> Self {
        let sale = |number: u128| {
            let ends_at = Timestamp::from_millis(WALL_EPOCH_MS + random.between(6_000, 10_000));
            (Uuid::from_u128(0x400 + (number << 64)), ends_at)
        };
        let auction = |number: u128| {
            let item = ItemId(Uuid::from_u128(0x500 + (number << 64)));
            (
                item,
                AuctionId(Slot::of(item.0).mint((number + 0x500) << 64)),
            )
        };
        Self {
            layout,
            sales: (0..SALES).map(sale).collect(),
            auctions: (0..AUCTIONS).map(auction).collect(),
            packs: BTreeMap::new(),
        }
    }

    pub(super) fn creations(&self) -> impl Iterator<Item = (Uuid, Command)> {
        let auctions = self
            .auctions
            .iter()
            .map(|(item, id)| (item.0, create_auction(*item, *id, AUCTION_MS)));
        let sales = self
            .sales
            .iter()
            .map(|(id, ends_at)| (*id, saleroom_command(*id, sale_creation(*ends_at))));
        auctions.chain(sales)
    }

    /// A command and its routing key.
    pub(super) fn command(
        &mut self,
        random: &mut Random,
        user: UserId,
        (shows, history): (&Shows, &History),
    ) -> (Uuid, Command) {
        if random.chance(LIVE_PERCENT) {
            let log = history.get(self.layout.partition_of(live::SALE_ID));
            return (live::SALE_ID, live::command(random, user, log));
        }
        if random.chance(DESK_PERCENT) {
            return (DESK_ID, self.desk_command(random, user, history));
        }
        let sale = self.sales[random.next() as usize % self.sales.len()];
        let (_, auction_id) = self.auctions[random.next() as usize % self.auctions.len()];
        match random.between(0, 99) {
            0..55 => {
                let step = random
                    .chance(ARCHIVE_PERCENT)
                    .then(|| self.archive_step(random, sale.0, history));
                (
                    sale.0,
                    step.flatten()
                        .unwrap_or_else(|| sale_command(random, user, sale)),
                )
            }
            55..70 => account_command(random, user),
            70..88 => (
                auction_id.0,
                self.auction_command(random, (user, auction_id), history),
            ),
            _ => {
                let entities = [
                    sale.0,
                    live::SALE_ID,
                    auction_id.0,
                    user.0,
                    shows.any_event(random).0,
                ];
                let entity = entities[random.next() as usize % entities.len()];
                let bytes = self
                    .domains_of(entity, history)
                    .map_or(0, |domains| domains.size_of(entity).0);
                let bytes = random
                    .chance(40)
                    .then(|| bytes + random.between(1, ROOM_BYTES_MAX));
                (entity, command_by(HOST, SetBudget { entity, bytes }.into()))
            }
        }
    }

    fn domains_of<'a>(&self, entity: Uuid, history: &'a History) -> Option<&'a Domains> {
        let log = history.get(self.layout.partition_of(entity))?;
        Some(log.state().space().domains())
    }

    /// Bids while the auction runs, then archives it and brings it back in turns.
    fn auction_command(
        &mut self,
        random: &mut Random,
        (bidder, auction_id): (UserId, AuctionId),
        history: &History,
    ) -> Command {
        self.archive_step(random, auction_id.0, history)
            .unwrap_or_else(|| {
                let amount = 100 + 10 * random.between(1, 60) as i64;
                Command::Auction(auction::Command::PlaceBid {
                    auction_id,
                    bidder,
                    amount,
                })
            })
    }

    /// Files and cancels requests, while their block is archived and brought back in turns.
    fn desk_command(&mut self, random: &mut Random, user: UserId, history: &History) -> Command {
        if random.chance(ARCHIVE_PERCENT)
            && let Some(step) = self.archive_step(random, pack_id::of_part(DESK_ID, 0), history)
        {
            return step;
        }
        let own = self
            .domains_of(user.0, history)
            .map(|domains| domains.desks.own(user));
        let open = own
            .into_iter()
            .flatten()
            .find(|request| request.status.is_open());
        command_by(
            user,
            match open {
                Some(request) => CancelRequest {
                    desk_id: None,
                    request_id: request.request_id,
                }
                .into(),
                None => FileRequest {
                    desk_id: None,
                    subject: "Seats".to_owned(),
                    text: random.next().to_string(),
                    about: None,
                }
                .into(),
            },
        )
    }

    /// The next command that archives an entity or brings it back, unless the entity must stay in memory.
    fn archive_step(
        &mut self,
        random: &mut Random,
        entity: Uuid,
        history: &History,
    ) -> Option<Command> {
        let away = self
            .domains_of(entity, history)
            .and_then(|domains| domains.ended.archived(entity));
        if let Some((pack, bytes)) =
            away.and_then(|pack| Some((pack, self.packs.get(&pack.digest.0)?)))
        {
            let half = bytes.len() / 2;
            let (offset, piece) = if random.chance(50) {
                (0, &bytes[..half])
            } else {
                (half, &bytes[half..])
            };
            let bring = ended::Command::Bring {
                pack,
                length: bytes.len() as u64,
                offset: offset as u64,
                piece: piece.to_vec().into(),
            };
            return Some(command_by(HOST, bring.into()));
        }
        let answer = history.get(self.layout.partition_of(entity)).map(|log| {
            let query = ended::Query::Pack {
                entity,
                now: Moment(log.state().clock()),
            };
            log.state()
                .space()
                .query(&Query::Domain(Named(query.into())))
        });
        if let Some(Answer::Domain(Named(domains::Answer::Ended(ended::Answer::Pack(bytes))))) =
            answer
        {
            let digest = Digest::of(&bytes);
            self.packs.insert(digest.0, bytes.into_vec());
            return Some(command_by(
                HOST,
                ended::Command::Leave(ArchiveRef { entity, digest }).into(),
            ));
        }
        None
    }
}

fn sale_creation(ends_at: Timestamp) -> Draft {
    let terms = json!({"title": "Sale", "currency": "EUR", "first_end": Moment(ends_at), "pace_s": 0, "extension_s": 0, "issuer": billing_details()});
    (HOST, "Create", json!({"terms": terms, "seed": vec![7; 32]}))
}

/// Any command of a sale's life. Many come at the wrong time and are rejected.
fn sale_command(
    random: &mut Random,
    bidder: UserId,
    (sale_id, ends_at): (Uuid, Timestamp),
) -> Command {
    let (lot, number) = (random.between(1, LOTS_MAX), random.between(1, 2 * LOTS_MAX));
    let draft = match random.between(0, 99) {
        0..8 => sale_creation(ends_at),
        8..20 => {
            let lot = |label: u64| json!({"label": label.to_string(), "title": "Vase", "start": euros(10)});
            (
                HOST,
                "SetLots",
                json!({"lots": (1..=random.between(2, LOTS_MAX)).map(lot).collect::<Vec<_>>()}),
            )
        }
        20..30 => (HOST, "Publish", json!({})),
        30..48 => (bidder, "Enrol", json!({"billing": billing_details()})),
        48..72 => (
            bidder,
            "Bid",
            json!({"lot": lot, "maximum": euros(100 * random.between(1, 5))}),
        ),
        72..76 => (bidder, "WithdrawBid", json!({"lot": lot})),
        76..80 => (
            bidder,
            "Watch",
            json!({"lot": lot, "stop": random.chance(30)}),
        ),
        80..88 => (
            HOST,
            "Correct",
            json!({"number": number, "billing": {"name": format!("Name {}", random.next()), "address": "York"}}),
        ),
        88..92 => (
            HOST,
            "RecordPayment",
            json!({"number": number, "amount": euros(10), "method": "cash", "is_reversal": random.chance(50)}),
        ),
        _ => (
            bidder,
            "Pay",
            json!({"number": number, "pay_with": if random.chance(50) { "wallet" } else { "provider" }}),
        ),
    };
    saleroom_command(sale_id, draft)
}

/// The sender, the name and the fields of a command to a sale.
pub(super) type Draft = (UserId, &'static str, Value);

/// Adds the sale's ID, and the fields that a gateway adds.
pub(super) fn saleroom_command(sale_id: Uuid, (user, name, mut fields): Draft) -> Command {
    fields["sale_id"] = json!(sale_id);
    if name == "BidLive" {
        fields =
            json!({"sent": fields, "received_at": Moment(Timestamp::from_millis(WALL_EPOCH_MS))});
    }
    if name == "Enrol" {
        fields = json!({"sent": fields, "reputation": app_rules::auctions::reputation::ReputationCounts::default()});
    }
    let command = serde_json::from_value(json!({"Saleroom": {name: fields}}));
    command_by(user, command.expect("a draft has its command's fields"))
}

/// One step of a login by a mailed code.
fn account_command(random: &mut Random, user: UserId) -> (Uuid, Command) {
    let handle = Uuid::from_u128((user.0.as_u128() << 64) | 0x600);
    let (mail, digits) = (
        format!("{}@example.com", user.0.as_u128()),
        "123456".to_owned(),
    );
    let session_id = Uuid::from_u128(random.between(1, 30).into());
    let of_handle = |act| {
        (
            handle,
            command_by(user, handle::Command { handle, act }.into()),
        )
    };
    let of_account = |command: AccountCommand| (user.0, command_by(user, command.into()));
    match random.between(0, 9) {
        0..3 => of_handle(HandleOp::SendCode(Code {
            to: mail,
            is_for_phone: false,
            language: None,
            digits,
            link: session_id,
        })),
        3..6 => of_handle(HandleOp::ShowCode {
            shown: CodeProof::Digits(digits),
            newcomer: user,
        }),
        6..9 => of_account(AccountCommand::Enter(Box::new(Enter {
            proof: Proof::Mail(Identifier { text: mail, handle }),
            session: Session {
                id: session_id,
                secret: session_id,
                label: String::new(),
                since: Timestamp::ZERO,
                seen_at: Timestamp::ZERO,
                has_second_factor: false,
            },
            name: None,
            language: None,
            new_password: None,
            moves_in: None,
            links: None,
            consent: None,
            registration: None,
        }))),
        _ => of_account(AccountCommand::Seen(session_id)),
    }
}

//! The events and auctions of a run, and the clients' commands and queries about them.

use app_rules::accounts::person::SetPerson;
use app_rules::auctions::auction::{
    self, Actor, IncrementStep, ItemChoice, NewAuction, NewItem, SoftClose,
};
use app_rules::payments::wallet::{TopUp, Transfer};
use app_rules::ticketing::box_office::{self, NewEvent};
use app_rules::ticketing::order::{
    Checkout, LeaveSeats, OrderCommand, RefreshOrder, RetryRefunds, ReturnTickets, SetPayments,
    SettleRefund,
};
use app_rules::ticketing::show;
use app_rules::{
    AuctionId, Command, Currency, EventId, HoldId, ItemId, Money, Query, UserId, domains,
};
use grid::simulation::WALL_EPOCH_MS;
use grid_core::{PartitionId, Slot, SlotLayout, Timestamp};
use uuid::Uuid;

use super::halls;
use crate::random::Random;

pub(super) const HOST: UserId = UserId(Uuid::from_u128(0x99));
const EVENTS: u128 = 2;
const AUCTIONS: u128 = 3;
/// Events begin this long after the run starts, so that no on-sale ends even when clocks jump by an hour.
const EVENTS_IN_MS: u64 = 86_400_000;

/// The share of commands that concern the buyer's own wallet or profile.
const USER_COMMAND_PERCENT: u64 = 35;

/// Seats that a client holds, or has ordered.
#[derive(Clone, Debug)]
pub(super) struct HeldSeats {
    pub(super) event_id: EventId,
    pub(super) hold_id: HoldId,
    pub(super) seats: Vec<String>,
}

/// A refund that could not be sent.
pub(super) struct OwedRefund {
    pub(super) order_id: HoldId,
    pub(super) refund_id: Uuid,
    /// Whether the staff has recorded it as paid by other means.
    pub(super) is_settled: bool,
}

pub(super) fn domain_command(by: Actor, command: domains::Command) -> Command {
    Command::of_domain(
        domains::Issued { by, command },
        app_rules::LEVEL_COMPACT_BIDS,
    )
}

/// Tops up the user's wallet, transfers money to another user, or sets the email address.
fn user_command(random: &mut Random, user: UserId) -> Command {
    let money = Money {
        minor: random.between(1, 500) as i64,
        currency: currency(),
    };
    let command: domains::Command = match random.between(0, 9) {
        0..=1 => TopUp {
            money,
            quote_id: None,
        }
        .into(),
        2 => SetPerson {
            mail: Some("ann@example.com".to_owned()),
            is_proven: Some(true),
            ..SetPerson::default()
        }
        .into(),
        _ => Transfer {
            from: None,
            to: UserId(Uuid::from_u128(0x100 + u128::from(random.between(0, 7)))),
            money,
            note: None,
        }
        .into(),
    };
    domain_command(Actor::new(user, false), command)
}

/// A random order command: checkout with the built-in provider, refresh, return, dropping a seat, handling a failed refund, or
/// changing the payment settings.
fn order_command(
    random: &mut Random,
    (user, holds): (UserId, &[HeldSeats]),
    held: &HeldSeats,
    owed_refund: &dyn Fn(EventId) -> Option<OwedRefund>,
) -> Command {
    let (event_id, order_id) = (held.event_id, held.hold_id);
    let refresh = OrderCommand::LookAgain(RefreshOrder { event_id, order_id });
    let command = match random.between(0, 19) {
        0..=8 => OrderCommand::Checkout(check_out(random, held, holds)),
        9..=10 => refresh,
        11..=13 => OrderCommand::GiveBack(ReturnTickets {
            event_id,
            order_id,
            tickets: None,
            to_wallet: random.chance(30),
        }),
        14..=16 => OrderCommand::Leave(LeaveSeats {
            event_id,
            hold_id: order_id,
            seats: held.seats.last().cloned().into_iter().collect(),
        }),
        17..=18 => match owed_refund(event_id) {
            Some(OwedRefund {
                order_id,
                refund_id,
                is_settled,
            }) if is_settled || random.chance(50) => OrderCommand::SettleRefund(SettleRefund {
                method: None,
                is_reversal: is_settled,
                event_id,
                order_id,
                refund_id,
            }),
            Some(OwedRefund { order_id, .. }) => {
                OrderCommand::RetryRefunds(RetryRefunds { event_id, order_id })
            }
            None => refresh,
        },
        _ => OrderCommand::SetPayments(SetPayments {
            event_id,
            bank_days: random.between(0, 1) as u8,
        }),
    };
    domain_command(Actor::new(user, true), domains::Command::Tickets(command))
}

/// Starts a checkout. It sometimes includes a second hold, even one with an open payment, and sometimes pays partly from the
/// wallet.
fn check_out(random: &mut Random, held: &HeldSeats, holds: &[HeldSeats]) -> Checkout {
    let is_another =
        |other: &&HeldSeats| other.event_id == held.event_id && other.hold_id != held.hold_id;
    let others: Vec<HoldId> = holds
        .iter()
        .filter(is_another)
        .map(|other| other.hold_id)
        .collect();
    let with = match random.chance(25) {
        true => random.pick(&others).copied(),
        false => None,
    };
    let from_wallet = random.chance(20).then(|| Money {
        minor: random.between(1, 500) as i64,
        currency: currency(),
    });
    Checkout {
        event_id: held.event_id,
        hold_id: held.hold_id,
        with: with.into_iter().collect(),
        from_wallet,
    }
}

/// The events and auctions of a run.
#[derive(Clone, Debug)]
pub(super) struct Shows {
    events: Vec<EventId>,
    /// Each auction with its item, whose ID is the partition key.
    auctions: Vec<(ItemId, AuctionId)>,
    hold_ms: u64,
    auction_ms: u64,
}

fn currency() -> Currency {
    Currency::from_code("EUR").expect("the euro is in the list")
}

pub(super) fn create_auction(item_id: ItemId, auction_id: AuctionId, duration_ms: u64) -> Command {
    let start_time = Timestamp::from_millis(WALL_EPOCH_MS - 1_000);
    let step = IncrementStep {
        from_price: 0,
        increment: 10,
    };
    Command::Auction(auction::Command::CreateAuction {
        host: HOST,
        auction: Box::new(NewAuction {
            auction_id,
            item: ItemChoice::New(NewItem {
                item_id,
                name: "Thing".to_owned(),
                description: String::new(),
                category: String::new(),
                images: Vec::new(),
            }),
            title: "Thing".to_owned(),
            category: String::new(),
            currency: currency(),
            starting_price: 100,
            reserve_price: None,
            increments: vec![step],
            start_time,
            end_time: Timestamp::from_millis(WALL_EPOCH_MS + duration_ms),
            soft_close: Some(SoftClose {
                window_ms: 1_000,
                extend_ms: 2_000,
                max_extensions: 3,
            }),
            withdrawal: auction::WithdrawalPolicy::Forbidden,
        }),
    })
}

impl Shows {
    pub(super) fn of(random: &mut Random) -> Self {
        let event = |number: u128| EventId(Uuid::from_u128(0x300 + (number << 64)));
        let auction = |number: u128| {
            let item = ItemId(Uuid::from_u128(0x200 + (number << 64)));
            (item, AuctionId(Slot::of(item.0).mint((number + 1) << 64)))
        };
        Self {
            events: (0..EVENTS).map(event).collect(),
            auctions: (0..AUCTIONS).map(auction).collect(),
            hold_ms: random.between(500, 6_000),
            auction_ms: random.between(4_000, 25_000),
        }
    }

    /// The commands that create the events and auctions, each with its partition key.
    pub(super) fn creations(&self) -> Vec<(Uuid, Command)> {
        let events = self
            .events
            .iter()
            .map(|event| (event.0, self.create_event(*event)));
        let auctions = self.auctions.iter();
        let auctions =
            auctions.map(|(item, id)| (item.0, create_auction(*item, *id, self.auction_ms)));
        events.chain(auctions).collect()
    }

    /// The event whose hall has a detailed plan and is edited. The other halls never change.
    fn edited_event(&self) -> EventId {
        self.events[self.events.len() - 1]
    }

    fn edit_hall(&self, random: &mut Random) -> Command {
        let edit = halls::edit(random, self.edited_event(), currency());
        domain_command(
            Actor::new(HOST, false),
            show::Command::EditHall(edit).into(),
        )
    }

    fn create_event(&self, event_id: EventId) -> Command {
        let sections = match event_id == self.edited_event() {
            true => halls::planned(),
            false => halls::plain(),
        };
        Command::BoxOffice(box_office::Command::CreateEvent {
            host: HOST,
            event: Box::new(NewEvent {
                event_id,
                name: "Concert".to_owned(),
                artist: String::new(),
                venue: String::new(),
                starts_at: Timestamp::from_millis(WALL_EPOCH_MS + EVENTS_IN_MS),
                on_sale_at: Timestamp::ZERO,
                currency: currency(),
                max_seats_per_buyer: 8,
                hold_ms: self.hold_ms,
                sections,
            }),
        })
    }

    pub(super) fn any_event(&self, random: &mut Random) -> EventId {
        self.events[random.next() as usize % self.events.len()]
    }

    /// A final command for each partition, to check that it is available.
    pub(super) fn final_commands(&self, layout: SlotLayout) -> Vec<(PartitionId, Command)> {
        let mut commands = Vec::new();
        for partition in layout.iter() {
            // A rejection proves availability as well as a success does.
            let command = Command::BoxOffice(box_office::Command::HoldBestAvailable {
                event_id: self.events[0],
                buyer: HOST,
                section: None,
                quantity: 1,
            });
            commands.push((partition, command));
        }
        commands
    }

    /// A random query, with its partition key.
    pub(super) fn query(&self, random: &mut Random) -> (Uuid, Query) {
        if random.chance(60) {
            let event_id = self.any_event(random);
            let section = None;
            let query = Query::BoxOffice(box_office::Query::Seats { event_id, section });
            return (event_id.0, query);
        }
        let (item, auction_id) = self.auctions[random.next() as usize % self.auctions.len()];
        let query = Query::Auction(auction::Query::Auction { auction_id });
        (item.0, query)
    }

    /// A command of a user, with its partition key.
    pub(super) fn command(
        &self,
        random: &mut Random,
        (buyer, holds): (UserId, &[HeldSeats]),
        owed_refund: &dyn Fn(EventId) -> Option<OwedRefund>,
    ) -> (Uuid, Command) {
        use box_office::Command as C;
        if random.chance(USER_COMMAND_PERCENT) {
            return (buyer.0, user_command(random, buyer));
        }
        let event_id = self.any_event(random);
        let kind = random.between(0, 99);
        if kind < 30
            && let Some(held) = random.pick(holds)
        {
            let (event_id, hold_id) = (held.event_id, held.hold_id);
            if kind < 14 {
                return (
                    event_id.0,
                    order_command(random, (buyer, holds), held, owed_refund),
                );
            }
            let command = if kind < 22 {
                C::Confirm {
                    event_id,
                    hold_id,
                    buyer,
                    payment_reference: "paid".to_owned(),
                }
            } else {
                C::Release {
                    event_id,
                    hold_id,
                    buyer,
                }
            };
            return (event_id.0, Command::BoxOffice(command));
        }
        if kind < 60 {
            let mut seats: Vec<String> = Vec::new();
            for _ in 0..random.between(1, 2) {
                let label = halls::seat(random);
                if !seats.contains(&label) {
                    seats.push(label);
                }
            }
            let command = C::HoldSeats {
                event_id,
                buyer,
                seats,
            };
            return (event_id.0, Command::BoxOffice(command));
        }
        if kind < 70 {
            let command = C::HoldBestAvailable {
                event_id,
                buyer,
                section: None,
                quantity: random.between(1, 3) as u32,
            };
            return (event_id.0, Command::BoxOffice(command));
        }
        if kind < 74 {
            return (self.edited_event().0, self.edit_hall(random));
        }
        let (item, auction_id) = self.auctions[random.next() as usize % self.auctions.len()];
        // Most bids are too low once an auction has run for a while, but some are accepted.
        let raise = 10 * (1 + random.next() % 60) as i64;
        let command = auction::Command::PlaceBid {
            auction_id,
            bidder: buyer,
            amount: 100 + raise,
        };
        (item.0, Command::Auction(command))
    }
}

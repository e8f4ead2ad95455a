//! Runs a scenario's actions as commands on the real state machine.

use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    Answer, BidOnLot, BidStep, CancelSale, CatalogueQuery, Closing, Command, Create, Done, Enrol,
    LotQuery, NewLot, PaddlesQuery, Party, PublishSale, Query, QueryKind, ReceiptSetup,
    RegisterToBid, Rejection, RunLot, SaleAccountQuery, SaleTerms, SetLimit, SetLots,
    WithdrawLotBid,
};
use app_rules::{Change, Moment, Named, Unit, UserId, domains};
use grid_core::{ApplyContext, PartitionId, Space as _, Timestamp};
use serde_json::json;
use uuid::Uuid;

use crate::saleroom_model::scenario::{Action, BEGIN_MS, LotSpec, Terms};

const SALE: Uuid = Uuid::from_u128(0x5a1e);
/// Bidders are identified by their paddle numbers, from 1.
const HOST: u32 = 0;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Effects {
    pub(crate) reply: Option<Result<Done, Rejection>>,
    pub(crate) changes: Vec<Change>,
}

pub(crate) struct RealSale<'a> {
    pub(crate) unit: Unit,
    terms: &'a Terms,
    now: u64,
    entries: u64,
    lots: u32,
}

fn actor(who: u32) -> Actor {
    Actor::new(UserId(Uuid::from_u128(u128::from(who) + 1)), false)
}

const fn moment(ms: u64) -> Moment {
    Moment(Timestamp::from_millis(ms))
}

fn party() -> Party {
    Party {
        name: "Hall".to_owned(),
        address: "York".to_owned(),
        tax_id: None,
    }
}

impl<'a> RealSale<'a> {
    /// A published sale with its paddles.
    pub(crate) fn new(terms: &'a Terms) -> Self {
        let mut real = Self {
            unit: Unit::default(),
            terms,
            now: BEGIN_MS,
            entries: 0,
            lots: 0,
        };
        let create = Create {
            sale_id: SALE,
            terms: Box::new(real.sale_terms()),
            seed: [0; 32],
            receipts: Some(ReceiptSetup {
                secret: [1; 32],
                grid: SALE,
            }),
        };
        real.apply_ok(HOST, Command::Create(create));
        real.apply_ok(HOST, real.set_lots(&terms.lots));
        real.apply_ok(HOST, Command::Publish(PublishSale { sale_id: SALE }));
        for paddle in 1..=terms.paddles {
            let sent = RegisterToBid {
                sale_id: SALE,
                billing: party(),
                handover: Default::default(),
                deposit_with: Default::default(),
                agrees_to_promoter: false,
                mail: None,
                phone: None,
            };
            let reputation = Default::default();
            real.apply_ok(paddle, Command::Enrol(Enrol::new(sent, reputation)));
        }
        real
    }

    fn sale_terms(&self) -> SaleTerms {
        let terms = self.terms;
        let steps = terms.steps.iter().map(|(from, step)| BidStep {
            from: terms.money(*from),
            step: terms.money(*step),
        });
        let fields = json!({
            "title": "Sale", "currency": terms.currency.code(), "first_end": moment(terms.first_end), "issuer": party(),
            "pace_s": terms.pace_s, "extension_s": terms.extension_s, "steps": steps.collect::<Vec<_>>(),
            "limit": terms.limit.map(|limit| terms.money(limit)),
        });
        serde_json::from_value(fields).expect("terms")
    }

    fn set_lots(&self, specs: &[LotSpec]) -> Command {
        let lots = specs.iter().zip(self.lots + 1..);
        let lots = lots.map(|(spec, number)| NewLot {
            reserve: spec.reserve.map(|reserve| self.terms.money(reserve)),
            closing: match spec.is_silent {
                true => Closing::Silent,
                false => Closing::Timed,
            },
            after: spec.after.map(|lot| lot.to_string()),
            ends_at: spec.ends_at.map(moment),
            ..NewLot::new(
                number.to_string(),
                "Jug".to_owned(),
                self.terms.money(spec.start),
            )
        });
        Command::SetLots(SetLots {
            sale_id: SALE,
            lots: lots.collect(),
        })
    }

    fn apply_ok(&mut self, who: u32, command: Command) {
        let effects = self.apply_entry(Some((who, command)));
        assert!(
            matches!(effects.reply, Some(Ok(_))),
            "{effects:?} {:?}",
            self.terms
        );
    }

    fn apply_entry(&mut self, command: Option<(u32, Command)>) -> Effects {
        self.entries += 1;
        let (now, mut changes) = (Timestamp::from_millis(self.now), Vec::new());
        let context = &mut ApplyContext::new(
            Unit::RULES,
            now,
            PartitionId(0),
            self.entries,
            0,
            &mut changes,
        );
        let Some((who, command)) = command else {
            self.unit.fire_due(context, usize::MAX);
            let reply = None;
            return Effects { reply, changes };
        };
        let issued = domains::Issued {
            by: actor(who),
            command: domains::Command::Saleroom(command),
        };
        let command = app_rules::Command::of_domain(issued, context.feature_level());
        let reply = match self.unit.apply(context, command).into_domain() {
            Some(Ok(domains::Done::Saleroom(done))) => Ok(done),
            Some(Err(domains::Rejection::Saleroom(rejection))) => Err(rejection),
            other => panic!("{other:?}"),
        };
        // A cancelled sale withdraws its lots at once.
        self.unit.fire_due(context, usize::MAX);
        if let Ok(Done::Lots(set)) = &reply {
            self.lots += set.added;
        }
        let reply = Some(reply);
        Effects { reply, changes }
    }

    pub(crate) fn apply(&mut self, act: Action) -> Effects {
        let (sale_id, terms) = (SALE, self.terms);
        let command = match act {
            Action::Bid {
                paddle,
                lot,
                minor,
                is_maximum,
            } => {
                let bid = BidOnLot {
                    sale_id,
                    lot,
                    amount: (!is_maximum).then_some(terms.money(minor)),
                    maximum: is_maximum.then_some(terms.money(minor)),
                    receipt: false,
                };
                (paddle, Command::Bid(bid))
            }
            Action::WithdrawBid {
                paddle,
                lot,
                by_staff,
            } => {
                let who = if by_staff { HOST } else { paddle };
                let paddle = by_staff.then_some(paddle);
                let withdraw = WithdrawLotBid {
                    sale_id,
                    lot,
                    paddle,
                };
                (who, Command::WithdrawBid(withdraw))
            }
            Action::SetLimit { paddle, limit } => {
                let set = SetLimit {
                    sale_id,
                    paddle,
                    limit: limit.map(|limit| terms.money(limit)),
                };
                (HOST, Command::SetLimit(set))
            }
            Action::Run { lot, act, ends_at } => {
                let run = RunLot {
                    sale_id,
                    lot,
                    act,
                    ends_at: ends_at.map(moment),
                };
                (HOST, Command::RunLot(run))
            }
            Action::Add(spec) => (HOST, self.set_lots(&[spec])),
            Action::Cancel => (HOST, Command::Cancel(CancelSale { sale_id })),
            Action::WaitUntil(now) => {
                self.now = now;
                return self.apply_entry(None);
            }
        };
        self.apply_entry(Some(command))
    }

    fn query_as_staff(&self, wanted: QueryKind) -> Answer {
        let by = actor(HOST);
        let query = domains::DomainQuery::Saleroom(Query { by, wanted });
        match self.unit.query(&app_rules::Query::Domain(Named(query))) {
            app_rules::Answer::Domain(Named(domains::Answer::Saleroom(answer))) => answer,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn paddles(&self) -> Answer {
        let (sale_id, after) = (SALE, 0);
        self.query_as_staff(QueryKind::Paddles(PaddlesQuery { sale_id, after }))
    }

    pub(crate) fn catalogue(&self) -> Answer {
        self.query_as_staff(QueryKind::Catalogue(CatalogueQuery {
            sale_id: SALE,
            section: None,
            unfinished: false,
            skip: 0,
            limit: None,
        }))
    }

    /// The staff's views of the bidding.
    pub(crate) fn all_answers(&self) -> Vec<Answer> {
        let sale_id = SALE;
        let account = QueryKind::Account(SaleAccountQuery {
            sale_id,
            seller: None,
            consignor: None,
            skip: 0,
        });
        let lots = (1..=self.lots).map(|lot| QueryKind::Lot(LotQuery { sale_id, lot }));
        let answers = lots.chain([account]).map(|it| self.query_as_staff(it));
        answers.chain([self.paddles()]).collect()
    }
}

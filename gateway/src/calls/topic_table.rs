//! The topics besides auctions and events, one line for each kind. A topic's events are the change events whose audience names it.

use app_rules::UserId;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::{reputation, saleroom};
use app_rules::desk;
use app_rules::domains::{DomainQuery, UserOverview};
use app_rules::payments::{rates, wallet};
use app_rules::ticketing::{order, show};
use grid::Read;
use grid_core::Cursor;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::domains::{answer, check_allowed, plain};
use crate::failure::Failure;
use crate::grid::Grid;
use crate::people::authorisation::Who;
use crate::protocol::schema::{Describe, describe};
use crate::protocol::topic::OWN;

/// A kind of topic.
#[derive(Debug)]
#[cfg_attr(not(test), expect(dead_code, reason = "a test makes the documents"))]
pub(crate) struct TopicKind {
    /// The value of `topic` in messages.
    pub(crate) name: &'static str,
    /// The callers that may subscribe. If the topic is public, all subscribers begin with the same snapshot.
    pub(crate) who: Who,
    /// The topic's entity, if the subscription names none.
    default_id: Uuid,
    /// The query for the initial snapshot. A caller who may not see its answer may not subscribe.
    snapshot_query: fn(Uuid) -> DomainQuery,
    /// The snapshot's schema.
    pub(super) snapshot: Describe,
    /// The names and schemas of the topic's change events.
    pub(super) events: &'static [(&'static str, Describe)],
}

pub(super) static TOPIC_KINDS: &[TopicKind] = &[
    TopicKind {
        name: OWN,
        who: Who::Known,
        default_id: Uuid::nil(),
        snapshot_query: |person| DomainQuery::Own {
            user: UserId(person),
        },
        snapshot: describe::<UserOverview>,
        events: &[
            ("wallet_posted", describe::<wallet::Posted>),
            ("payment_changed", describe::<wallet::PaymentChanged>),
            ("own_order_changed", describe::<order::OrderChanged>),
            ("ticket_came", describe::<order::TicketCame>),
            ("own_request_changed", describe::<desk::OwnRequestChanged>),
            (
                "news_came",
                describe::<app_rules::accounts::person::NotificationAdded>,
            ),
            ("own_sale_changed", describe::<saleroom::OwnSaleChanged>),
            ("mark_changed", describe::<reputation::Mark>),
        ],
    },
    TopicKind {
        name: desk::TOPIC,
        who: Who::Known,
        default_id: desk::DESK_ID,
        snapshot_query: |desk_id| {
            let desk_id = Some(desk_id);
            let query = desk::DeskQuery {
                desk_id,
                ..Default::default()
            };
            query.into()
        },
        snapshot: describe::<desk::DeskNow>,
        events: &[
            ("request_changed", describe::<desk::RequestChanged>),
            ("presence_changed", describe::<desk::PresenceChanged>),
            ("desk_set", describe::<desk::DeskSet>),
        ],
    },
    TopicKind {
        name: order::LEVEL_TOPIC,
        who: Who::Watcher,
        default_id: Uuid::nil(),
        snapshot_query: |event| {
            let event_id = app_rules::EventId(event);
            order::RulesQuery { event_id }.into()
        },
        snapshot: describe::<Option<order::SaleRules>>,
        events: &[("sale_rules_set", describe::<order::RulesSet>)],
    },
    TopicKind {
        name: show::TOPIC,
        who: Who::Watcher,
        default_id: Uuid::nil(),
        snapshot_query: |event| {
            let event_id = app_rules::EventId(event);
            show::ShowQuery { event_id }.into()
        },
        snapshot: describe::<show::Show>,
        events: &[("show_changed", describe::<show::Show>)],
    },
    TopicKind {
        name: saleroom::TOPIC,
        who: Who::Watcher,
        default_id: Uuid::nil(),
        snapshot_query: |sale_id| {
            saleroom::Query::from(saleroom::QueryKind::Head { sale_id }).into()
        },
        snapshot: describe::<saleroom::SaleHead>,
        events: &[
            ("lot_step", describe::<saleroom::LotStep>),
            ("sale_changed", describe::<saleroom::SaleChanged>),
            ("promoter_drew", describe::<saleroom::PromoterDraw>),
            ("ring_changed", describe::<saleroom::RingChanged>),
        ],
    },
    TopicKind {
        name: rates::TOPIC,
        who: Who::Anybody,
        default_id: rates::RATES_ID,
        snapshot_query: |_| DomainQuery::Rates,
        snapshot: describe::<Option<rates::Rates>>,
        events: &[("rates_set", describe::<rates::RatesSet>)],
    },
];

impl TopicKind {
    /// The topic's entity, given the ID in a message. A public topic has only one.
    pub(crate) fn about(&self, id: Option<Uuid>) -> Uuid {
        id.filter(|_| self.who != Who::Anybody)
            .unwrap_or(self.default_id)
    }
}

/// Finds a kind of topic by its name.
pub(crate) fn watched(name: &str) -> Option<&'static TopicKind> {
    TOPIC_KINDS.iter().find(|topic| topic.name == name)
}

/// A topic's state for a caller, at or after a cursor.
pub(crate) async fn current_state(
    grid: &Grid,
    by: Actor,
    (watched, id): (&TopicKind, Uuid),
    registered: Cursor,
) -> Result<(Box<RawValue>, Cursor), Failure> {
    let query = (watched.snapshot_query)(id).with_caller(by);
    let (answer, position) = answer(grid, id, query, Read::AtLeast(registered)).await?;
    check_allowed(&answer)?;
    Ok((plain(&answer), position))
}

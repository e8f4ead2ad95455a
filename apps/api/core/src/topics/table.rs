//! The kinds of topic. Except for auctions and events, a topic's events are the change events whose audience names it.

use app_rules::auctions::auction::Actor;
use app_rules::auctions::{reputation, saleroom};
use app_rules::domains::{DomainQuery, UserOverview};
use app_rules::payments::{rates, wallet};
use app_rules::ticketing::{order, show};
use app_rules::{UserId, desk};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, Public, PublicByDefault};
use gateway::calls::TopicKind;
use gateway::protocol::schema::{SchemaFn, output};
use gateway::protocol::topic::{IdField, OWN, Topic};
use grid::Read;
use grid_core::Cursor;
use processing_unit::units::RawJson;
use uuid::Uuid;

use crate::calls::domains::answer_json;
use crate::calls::{answer, check_allowed};
use crate::grid::AppGrid;

pub(crate) const fn auction_topic(id: Uuid) -> Topic {
    Topic::ByField(IdField::AuctionId, id)
}

pub(crate) const fn event_topic(id: Uuid) -> Topic {
    Topic::ByField(IdField::EventId, id)
}

/// A kind of topic.
#[derive(Debug)]
pub struct DomainTopic {
    pub kind: TopicKind,
    /// The query for the initial snapshot. A caller who may not see its answer may not subscribe.
    snapshot_query: fn(Uuid) -> DomainQuery,
    /// The snapshot's schema.
    pub snapshot: SchemaFn,
    /// The names and schemas of the topic's change events.
    pub events: &'static [(&'static str, SchemaFn)],
}

pub static TOPIC_KINDS: &[DomainTopic] = &[
    DomainTopic {
        kind: TopicKind::new(OWN, LoggedIn, Uuid::nil()),
        snapshot_query: |person| DomainQuery::Own {
            user: UserId(person),
        },
        snapshot: output::<UserOverview>(),
        events: &[
            ("wallet_posted", output::<wallet::Posted>()),
            ("payment_changed", output::<wallet::PaymentChanged>()),
            ("own_order_changed", output::<order::OrderChanged>()),
            ("ticket_came", output::<order::TicketReceived>()),
            ("own_request_changed", output::<desk::OwnRequestChanged>()),
            (
                "news_came",
                output::<app_rules::accounts::person::NotificationAdded>(),
            ),
            ("own_sale_changed", output::<saleroom::OwnSaleChanged>()),
            ("mark_changed", output::<reputation::Mark>()),
        ],
    },
    DomainTopic {
        kind: TopicKind {
            mistaken_id_field: Some("desk_id"),
            ..TopicKind::new(desk::TOPIC, LoggedIn, desk::DESK_ID)
        },
        snapshot_query: |desk_id| {
            let desk_id = Some(desk_id);
            let query = desk::DeskQuery {
                desk_id,
                ..Default::default()
            };
            query.into()
        },
        snapshot: output::<desk::DeskNow>(),
        events: &[
            ("request_changed", output::<desk::RequestChanged>()),
            ("presence_changed", output::<desk::PresenceChanged>()),
            ("desk_set", output::<desk::DeskSet>()),
        ],
    },
    DomainTopic {
        kind: TopicKind::new(order::RULES_TOPIC, PublicByDefault, Uuid::nil()),
        snapshot_query: |event| {
            let event_id = app_rules::EventId(event);
            order::RulesQuery { event_id }.into()
        },
        snapshot: output::<Option<order::SaleRules>>(),
        events: &[("sale_rules_set", output::<order::RulesSet>())],
    },
    DomainTopic {
        kind: TopicKind::new(show::TOPIC, PublicByDefault, Uuid::nil()),
        snapshot_query: |event| {
            let event_id = app_rules::EventId(event);
            show::ShowQuery { event_id }.into()
        },
        snapshot: output::<show::Show>(),
        events: &[("show_changed", output::<show::Show>())],
    },
    DomainTopic {
        kind: TopicKind::new(saleroom::TOPIC, PublicByDefault, Uuid::nil()),
        snapshot_query: |sale_id| {
            saleroom::Query::from(saleroom::QueryKind::Head { sale_id }).into()
        },
        snapshot: output::<saleroom::SaleHead>(),
        events: &[
            ("lot_step", output::<saleroom::LotStep>()),
            ("sale_changed", output::<saleroom::SaleChanged>()),
            ("promoter_drew", output::<saleroom::PromoterDraw>()),
            ("ring_changed", output::<saleroom::RingChanged>()),
        ],
    },
    DomainTopic {
        kind: TopicKind::new(rates::TOPIC, Public, rates::RATES_ID),
        snapshot_query: |_| DomainQuery::Rates,
        snapshot: output::<Option<rates::Rates>>(),
        events: &[("rates_set", output::<rates::RatesSet>())],
    },
];

/// Finds a kind of topic by its name.
pub(crate) fn find(name: &str) -> Option<&'static DomainTopic> {
    TOPIC_KINDS.iter().find(|topic| topic.kind.name == name)
}

/// A topic's state for a caller, at or after a cursor.
pub(crate) async fn current_state(
    grid: &AppGrid,
    by: Actor,
    (topic, id): (&DomainTopic, Uuid),
    registered: Cursor,
) -> Result<(RawJson, Cursor), Failure> {
    let query = (topic.snapshot_query)(id).with_caller(by);
    let (answer, position) = answer(grid, id, query, Read::AtLeast(registered)).await?;
    check_allowed(&answer)?;
    Ok((answer_json(&answer), position))
}

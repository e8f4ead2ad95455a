//! The staff's search for orders, with the names and email addresses that they may see.

use std::collections::{BTreeMap, BTreeSet};

use app_api_core::ContextExt;
use app_api_core::calls::{query_entity, query_partition};
use app_rules::accounts::person::{self, BuyerName};
use app_rules::ticketing::order::Order;
use app_rules::ticketing::show::{self, Answer, QueryKind};
use app_rules::{EventId, HoldId, LEVEL_ACCESS_CONTROL, UserId, domains, fold};
use gateway::Failure;
use gateway::calls::CallContext;
use gateway::grid::scatter::Partial;
use grid_core::PartitionId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The longest search text, in bytes.
const SEARCH_BYTES_MAX: usize = 200;
/// The users whose names one query to a partition looks at.
const NAMES_AT_A_TIME: usize = 2_000;

/// Search an event's orders. Returns at most 50, newest first.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FindOrders {
    /// The event's ID.
    event_id: EventId,
    /// Words of a name or an email address, a seat label, or the start of an order ID.
    #[serde(default)]
    q: String,
    /// The last order of the previous page.
    before: Option<HoldId>,
}

/// The result of an order search.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct FoundOrders {
    orders: Vec<Order>,
    /// The orders' buyers and ticket holders, for staff with the right `orders`. `mail` is present only for users who bought or
    /// accepted a ticket themselves.
    people: Vec<BuyerName>,
}

pub(crate) async fn find_orders(
    context: CallContext<'_>,
    (): (),
    FindOrders {
        event_id,
        q: text,
        before,
    }: FindOrders,
) -> Result<Partial<FoundOrders>, Failure> {
    if text.len() > SEARCH_BYTES_MAX {
        return Err(Failure::bad_request(format!(
            "q: at most {SEARCH_BYTES_MAX} bytes"
        )));
    }
    let query_event = |wanted| query_entity(context, event_id.0, show::Query::from(wanted).into());
    let mut buyers = Vec::new();
    if !text.trim().is_empty()
        && let domains::Answer::Show(Answer::Buyers(all)) =
            query_event(QueryKind::Buyers { event_id }).await?
    {
        buyers.extend(all);
    }
    let mut matching = names(context, buyers, &text).await?;
    // A match on an email address that the caller may not see would reveal it letter by letter. Leaders of older builds do not
    // know `customers`.
    let (mut people, mut customers) = (BTreeSet::new(), BTreeSet::new());
    let (words, is_upgraded) = (
        fold(&text),
        context.grid().client.feature_level() >= LEVEL_ACCESS_CONTROL,
    );
    for person in &mut matching.list {
        person.mail = None;
        match is_upgraded && !person.matches_search(&words) {
            true => customers.insert(person.user),
            false => people.insert(person.user),
        };
    }
    let domains::Answer::Show(Answer::Orders(orders, may_see_names)) =
        query_event(QueryKind::Orders {
            event_id,
            text,
            people,
            customers,
            before,
        })
        .await?
    else {
        return Err(Failure::unexpected("expected orders"));
    };
    let users: BTreeSet<UserId> = orders
        .iter()
        .filter(|_| may_see_names)
        .flat_map(Order::people)
        .collect();
    let mut people = names(context, users, "").await?.after(&matching);
    let customers: BTreeSet<UserId> = orders.iter().flat_map(Order::customers).collect();
    for person in &mut people.list {
        person.mail.take_if(|_| !customers.contains(&person.user));
    }
    Ok(people.map(|people| FoundOrders { orders, people }))
}

/// The users among `people` whose name or email address has all words of a text.
pub(crate) async fn names(
    context: CallContext<'_>,
    people: impl IntoIterator<Item = UserId>,
    text: &str,
) -> Result<Partial<Vec<BuyerName>>, Failure> {
    let mut by_partition: BTreeMap<PartitionId, Vec<UserId>> = BTreeMap::new();
    for user in people {
        by_partition
            .entry(context.grid().layout.partition_of(user.0))
            .or_default()
            .push(user);
    }
    let lookups = by_partition
        .into_iter()
        .map(|(partition, people)| async move {
            let mut found = Vec::new();
            for among in people.chunks(NAMES_AT_A_TIME) {
                let query = person::Query::Names {
                    among: among.to_vec(),
                    text: text.to_owned(),
                };
                match query_partition(context, partition, query.into()).await? {
                    domains::Answer::Person(person::Answer::Names(names)) => found.extend(names),
                    _ => return Err(Failure::unexpected("expected names")),
                }
            }
            Ok(found)
        });
    context.coverage.concat(lookups).await
}

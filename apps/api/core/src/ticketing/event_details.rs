//! Event details that the box office does not store, such as cancellation and the time zone.

use std::collections::BTreeMap;
use std::time::Instant;

use app_rules::domains;
use app_rules::ticketing::box_office;
use app_rules::ticketing::order::{self, EventMetadata};
use app_rules::{EventId, LEVEL_TICKET_DELIVERY};
use futures_util::future::join_all;
use gateway::Shared;
use grid::Read;
use grid_core::PartitionId;

use super::views;
use crate::protocol::view::EventView;
use crate::state::CoreExt;

/// Adds the details to these events. A node of an older build reports only whether an event is cancelled. Returns whether
/// all partitions answered.
pub(super) async fn add_details(
    shared: &Shared,
    events: &mut [EventView],
    (read, deadline): (Read, Instant),
) -> bool {
    let mut by_partition: BTreeMap<PartitionId, Vec<EventId>> = BTreeMap::new();
    for event in events.iter() {
        let partition = shared.grid.layout.partition_of(event.event_id);
        let among = by_partition.entry(partition).or_default();
        among.push(EventId(event.event_id));
    }
    let queries = by_partition
        .into_iter()
        .map(|(partition, among)| async move {
            let query = match shared.grid.client.feature_level() >= LEVEL_TICKET_DELIVERY {
                true => order::Query::About { among },
                false => order::Query::Cancelled { among },
            };
            let grid = shared.app_grid();
            let response = grid.query_domain(partition, query.into(), read, deadline);
            match response.await {
                Ok((domains::Answer::Tickets(answer), _)) => Some(details_in(answer)),
                _ => None,
            }
        });
    let answers = join_all(queries).await;
    let is_complete = answers.iter().all(Option::is_some);
    let about = answers.into_iter().flatten().flatten();
    let about: BTreeMap<EventId, EventMetadata> = about.map(|one| (one.event_id, one)).collect();
    for event in events {
        set_details(shared, event, about.get(&EventId(event.event_id)));
    }
    is_complete
}

/// An event's view, from details that were already read.
pub fn event_with(
    shared: &Shared,
    event: box_office::EventView,
    about: &EventMetadata,
) -> EventView {
    let mut view = views::event(event);
    set_details(shared, &mut view, Some(about));
    view
}

fn set_details(shared: &Shared, event: &mut EventView, about: Option<&EventMetadata>) {
    event.cancelled = about.is_some_and(|about| about.is_cancelled);
    let own = about.and_then(|about| about.time_zone.clone());
    event.time_zone = own.or_else(|| shared.core().time_zone_name());
    event.show = about.and_then(|about| about.show.as_deref().cloned());
}

fn details_in(answer: order::Answer) -> Vec<EventMetadata> {
    let cancelled = |event_id| EventMetadata {
        event_id,
        is_cancelled: true,
        time_zone: None,
        show: None,
    };
    match answer {
        order::Answer::About(about) => about,
        order::Answer::Cancelled(events) => events.into_iter().map(cancelled).collect(),
        _ => Vec::new(),
    }
}

//! Answers queries about events, according to the caller's rights.

use super::edits::{check_right, event_not_found};
use super::messages::{
    Answer, EventFigures, EventOffice, Rejection, Right, Rights, Show, ShowLine, ShowsQuery,
};
use super::settings::ShowSettings;
use crate::ids::{Actor, EventId};
use crate::ticketing::box_office::{BoxOfficeDomain, NewEvent};
use crate::ticketing::order::OrderDomain;

/// The public view. A draft does not exist for callers without rights in it.
pub(super) fn show(
    events: &BoxOfficeDomain,
    event_id: EventId,
    by: Actor,
) -> Result<Show, Rejection> {
    let show = events.show(event_id);
    show.filter(|_| events.is_visible(event_id, by))
        .ok_or_else(event_not_found)
}

pub(super) fn office(
    events: &BoxOfficeDomain,
    (event_id, by): (EventId, Actor),
    is_clearing: bool,
) -> Result<Answer, Rejection> {
    let may = events.rights(event_id, by).ok_or_else(event_not_found)?;
    if may.is_empty() {
        return Err(Rejection::Forbidden {});
    }
    let settings = events
        .settings(event_id)
        .map(|(_, settings)| settings)
        .filter(|_| may.contains(&Right::Edit));
    Ok(Answer::Office(Box::new(EventOffice {
        show: events.show(event_id).ok_or_else(event_not_found)?,
        terms: settings.map(|settings| settings.terms(event_id)),
        codes: settings
            .map(|settings| settings.codes.clone())
            .unwrap_or_default(),
        code_uses: settings
            .map(|_| events.code_uses(event_id))
            .unwrap_or_default(),
        shared_codes: settings
            .map(|_| events.shared_code_uses(event_id))
            .unwrap_or_default(),
        deeds: settings
            .into_iter()
            .flat_map(|settings| settings.activity.iter().rev().cloned())
            .collect(),
        may,
        is_clearing,
        host: events.host_of(event_id),
    })))
}

pub(super) fn figures(
    (events, orders): (&BoxOfficeDomain, &OrderDomain),
    event_id: EventId,
    by: Actor,
) -> Result<EventFigures, Rejection> {
    check_right(events, event_id, by, Right::Figures)?;
    let (terms, settings) = events.settings(event_id).ok_or_else(event_not_found)?;
    let seats = events.seat_figures(event_id).ok_or_else(event_not_found)?;
    Ok(orders.figures(events, terms, settings, seats))
}

pub(super) fn lines(
    (events, orders): (&BoxOfficeDomain, &OrderDomain),
    request: &ShowsQuery,
    by: Actor,
) -> Vec<ShowLine> {
    let lists_drafts = request.mine || request.series_id.is_some();
    let fits = |terms: &NewEvent, settings: &ShowSettings, may: &Rights| {
        request
            .artist_id
            .is_none_or(|id| settings.about.artist_id == Some(id))
            && request
                .series_id
                .is_none_or(|id| settings.about.series_id == Some(id))
            && request.from.is_none_or(|from| from.0 <= terms.starts_at)
            && request
                .before
                .is_none_or(|before| terms.starts_at < before.0)
            && (!request.mine || !may.is_empty())
            && (!settings.is_draft || lists_drafts && !may.is_empty())
    };
    let mut lines = events.lines(by, fits);
    lines.sort_by_key(|line| (request.sort_key(line.starts_at), line.event_id));
    lines.truncate(request.page_size());
    for line in &mut lines {
        let rules = orders.rules(line.event_id);
        (line.cancelled, line.time_zone) = (rules.cancelled.is_some(), rules.time_zone);
    }
    lines
}

//! Ownership checks that span partitions.
//!
//! A domain checks the caller against the entity that a command is about. An ID in the command that refers to an entity of another
//! partition is checked here, before the command is sent.

use app_api_core::calls::{DomainResult, forward, query_all, query_entity, refused};
use app_rules::domains;
use app_rules::ticketing::show::{
    self, AboutEvent, Answer, ArtistQuery, EditEvent, EventOffice, OfficeQuery, Right, Show,
    ShowLine, ShowsQuery,
};
use app_rules::{EventId, UserId};
use gateway::calls::CallContext;
use gateway::grid::scatter::Partial;
use gateway::{ErrorCode, Failure};
use uuid::Uuid;

use super::schedule;

/// An event as its staff see it, if the caller has the given right; with `None`, any right.
pub(crate) async fn office(
    context: CallContext<'_>,
    event_id: EventId,
    right: Option<Right>,
) -> Result<EventOffice, Failure> {
    match query_entity(context, event_id.0, OfficeQuery { event_id }.into()).await? {
        domains::Answer::Show(Answer::Office(office))
            if right.is_none_or(|right| office.may.contains(&right)) =>
        {
            Ok(*office)
        }
        domains::Answer::Show(Answer::Office(_)) => Err(no_right()),
        _ => Err(Failure::unexpected("expected an event's office")),
    }
}

/// The matching events of all partitions that the caller may see, unsorted.
pub(crate) async fn list_shows(
    context: CallContext<'_>,
    query: ShowsQuery,
) -> Result<Partial<Vec<ShowLine>>, Failure> {
    let lines = |answer| match answer {
        domains::Answer::Show(Answer::Shows(lines)) => Some(lines),
        _ => None,
    };
    query_all(context, query.into(), lines).await
}

pub(crate) fn no_right() -> Failure {
    refused(show::Rejection::Forbidden {}.into())
}

pub(crate) async fn edit_event(
    context: CallContext<'_>,
    (): (),
    edit: Box<EditEvent>,
) -> DomainResult<Show> {
    if let Some(about) = &edit.about
        && about.artist_id.or(about.series_id).is_some()
    {
        let current = office(context, edit.event_id, Some(Right::Edit)).await?;
        check_references(context, about, Some(&current)).await?;
    }
    super::places::check_limits(context, &edit)?;
    schedule::check_edit(context, &edit).await?;
    forward(context, edit.into()).await
}

/// Keeps an event off another host's artist page and out of their series. `current` is the event before an edit: references that
/// it has already stay valid, for example after a change of host.
pub(crate) async fn check_references(
    context: CallContext<'_>,
    about: &AboutEvent,
    current: Option<&EventOffice>,
) -> Result<(), Failure> {
    let before = current.map(|office| &office.show.about);
    if let Some(artist_id) = about.artist_id
        && before.is_none_or(|before| before.artist_id != about.artist_id)
    {
        check_artist(context, artist_id, current.and_then(|office| office.host)).await?;
    }
    if let Some(series_id) = about.series_id
        && before.is_none_or(|before| before.series_id != about.series_id)
        && !context.by.caller.is_manager
    {
        check_series(context, series_id).await?;
    }
    Ok(())
}

async fn check_artist(
    context: CallContext<'_>,
    artist_id: Uuid,
    event_host: Option<UserId>,
) -> Result<(), Failure> {
    let owner = match query_entity(context, artist_id, ArtistQuery { artist_id }.into()).await {
        Ok(domains::Answer::Show(Answer::Artist(artist))) => artist.owner,
        Ok(_) => return Err(Failure::unexpected("expected an artist")),
        Err(failure) if failure.code == ErrorCode::NotFound => {
            let text = "about.artist_id: there is no such artist";
            return Err(Failure::bad_request(text));
        }
        Err(failure) => return Err(failure),
    };
    let caller = context.by.caller;
    if caller.is_manager || owner == caller.user || Some(owner) == event_host {
        return Ok(());
    }
    let text = "about.artist_id: this artist is another host's; create your own, or ask a manager";
    Err(Failure::new(ErrorCode::Forbidden, text))
}

/// A series is no entity of its own: its ID is that of its first date, or one that a client chose. So the caller must be able to
/// edit one of its dates, unless it has none.
async fn check_series(context: CallContext<'_>, series_id: Uuid) -> Result<(), Failure> {
    let is_event = match office(context, EventId(series_id), Some(Right::Edit)).await {
        Ok(_) => return Ok(()),
        Err(failure) if failure.code == ErrorCode::Forbidden => true,
        Err(failure) if failure.code == ErrorCode::NotFound => false,
        Err(failure) => return Err(failure),
    };
    let dates = async |mine| -> Result<Vec<ShowLine>, Failure> {
        let query = ShowsQuery {
            series_id: Some(series_id),
            mine,
            limit: (!mine).then_some(1),
            ..ShowsQuery::default()
        };
        Ok(list_shows(context, query).await?.list)
    };
    let own = dates(true).await?;
    let may_edit_one = own.iter().any(|date| date.may.contains(&Right::Edit));
    if may_edit_one || (!is_event && dates(false).await?.is_empty()) {
        return Ok(());
    }
    let text = "about.series_id: this series is another host's; leave it out, or ask a manager";
    Err(Failure::new(ErrorCode::Forbidden, text))
}

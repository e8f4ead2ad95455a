//! Edits of an event and its hall: authorisation, effects and change events.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::{SlowAnswer, Timestamp};

use super::checks;
use super::file::ShowFile;
use super::messages::{
    ActivityEntry, ActivityKind, EditEvent, EditHall, HallEffect, PriceCode, Rejection, Right,
    SaleStep, Show,
};
use super::schedule::Opening;
use crate::common::validation::{LINE_BYTES_MAX, at_most, require, text};
use crate::feature_level::LEVEL_TERMS;
use crate::fold_code;
use crate::ids::{Actor, EventId};
use crate::messages::Context;
use crate::ticketing::box_office::{self, BoxOfficeSpace, NewEvent};
use crate::ticketing::on_sale::Sales;
use crate::ticketing::order::OrderSpace;

/// The maximum number of changes in one hall edit.
const CHANGES_MAX: usize = 5_000;

pub(super) fn no_event() -> Rejection {
    box_office::Rejection::EventNotFound.into()
}

pub(super) fn check_right(
    events: &BoxOfficeSpace,
    event_id: EventId,
    by: Actor,
    right: Right,
) -> Result<(), Rejection> {
    let rights = events.rights(event_id, by).ok_or_else(no_event)?;
    rights
        .contains(&right)
        .then_some(())
        .ok_or(Rejection::Forbidden {})
}

pub(super) fn check_version(seen: Option<u32>, version: u32) -> Result<(), Rejection> {
    match seen.is_none_or(|seen| seen == version) {
        true => Ok(()),
        false => Err(Rejection::EditedMeanwhile { version }),
    }
}

pub(super) fn edit_event(
    context: Context,
    sales: &mut Sales,
    by: Actor,
    edit: EditEvent,
) -> Result<Show, Rejection> {
    let (events, event_id, now) = (&mut sales.box_office, edit.event_id, context.now());
    check_right(events, event_id, by, Right::Edit)?;
    let (old_terms, old) = events.file(event_id).ok_or_else(no_event)?;
    let old_terms = old_terms.without_hall();
    let (seen, step) = (edit.version, edit.sale);
    let level = context.feature_level();
    let mut old = old.clone();
    if level >= LEVEL_TERMS {
        old.recover_states(&old_terms);
    }
    let (terms, mut file) = edited((old_terms.clone(), old.clone()), edit, (now, level))?;
    // An edit that changes nothing overwrites nothing, so its version is not checked.
    if terms == old_terms && file == old {
        return events.show(event_id).ok_or_else(no_event);
    }
    check_version(seen, old.version)?;
    if file.staff != old.staff {
        check_right(events, event_id, by, Right::Own)?;
    }
    if file.share != old.share && !by.is_manager {
        return Err(Rejection::Forbidden {});
    }
    if file.about != old.about {
        checks::about(&file.about, &terms)?;
    }
    checks::file(&file, terms.currency)?;
    if level >= LEVEL_TERMS && file.codes != old.codes {
        checks::codes(&file, &old)?;
    }
    require(
        file.is_draft <= old.is_draft || !events.has_buyers(event_id),
        "draft",
        "the event has buyers; close the on-sale or cancel the event instead",
    )?;
    // Waiting room passes would expire before the on-sale starts.
    let is_later = terms.on_sale_at > old_terms.on_sale_at.max(now);
    let admits_from = sales
        .waiting_rooms
        .admits_from(event_id)
        .filter(|_| is_later);
    require(
        admits_from.is_none_or(|from| terms.on_sale_at <= from),
        "on_sale_at",
        "not after the waiting room opens; pause that first",
    )?;
    let kind = match step {
        Some(SaleStep::Open) => ActivityKind::SaleOpened,
        Some(SaleStep::Close) => ActivityKind::SaleClosed,
        _ if old.is_draft && !file.is_draft => ActivityKind::Published,
        _ if file.is_draft && !old.is_draft => ActivityKind::Unpublished,
        _ if file.staff != old.staff => ActivityKind::StaffSet,
        _ if (&file.phases, &file.groups, &file.codes)
            != (&old.phases, &old.groups, &old.codes) =>
        {
            ActivityKind::PricesSet
        }
        _ => ActivityKind::Edited,
    };
    file.version += 1;
    file.note(ActivityEntry::new(now, by.user, kind, 0));
    let has_new_retention = file.billing.keep_years != old.billing.keep_years;
    events.set_file(context, terms, file)?;
    if has_new_retention {
        events.replan_invoice_erasure(context, event_id);
    }
    sales
        .emit_edit(context, event_id, by.user)
        .ok_or_else(no_event)
}

impl EditEvent {
    /// Validates this as the first edit of a new event.
    ///
    /// # Errors
    /// The rejection that the grid would return for its fields.
    pub fn check_first(&self, terms: &NewEvent, level: u16) -> Result<(), Rejection> {
        let bare = terms.without_hall();
        let (terms, file) = edited(
            (bare, ShowFile::default()),
            self.clone(),
            (Timestamp::ZERO, level),
        )?;
        checks::about(&file.about, &terms)?;
        checks::file(&file, terms.currency)?;
        if level >= LEVEL_TERMS {
            checks::codes(&file, &ShowFile::default())?;
        }
        Ok(())
    }
}

fn edited(
    (mut terms, mut file): (NewEvent, ShowFile),
    edit: EditEvent,
    (now, level): (Timestamp, u16),
) -> Result<(NewEvent, ShowFile), Rejection> {
    match level >= LEVEL_TERMS {
        true => set_on_sale((&mut terms, &mut file), &edit, now)?,
        false => set_on_sale_times((&mut terms, &mut file), &edit, now)?,
    }
    set(&mut terms.name, edit.name);
    set(&mut terms.artist, edit.artist);
    set(&mut terms.max_seats_per_buyer, edit.max_seats_per_buyer);
    set(
        &mut terms.hold_ms,
        edit.hold_seconds.map(|seconds| u64::from(seconds) * 1_000),
    );
    set(&mut file.is_draft, edit.draft);
    set(&mut file.about, edit.about);
    set(&mut file.phases, edit.phases);
    set(&mut file.groups, edit.groups);
    set(&mut file.codes, edit.codes);
    // Clients that do not know the retention period must not reset it.
    let keep_years = file.billing.keep_years;
    set(&mut file.billing, edit.billing);
    file.billing.keep_years = file.billing.keep_years.or(keep_years);
    set(&mut file.share, edit.share);
    set(&mut file.staff, edit.staff);
    checks::counts(&file)?;
    file.phases.sort_by_key(|phase| phase.until);
    for code in &mut file.codes {
        code.code = PriceCode::spelt(&code.code);
    }
    if level >= LEVEL_TERMS {
        keep_uses_of_respelt_codes(&mut file);
    }
    let groups = file.groups.iter().map(|group| &group.name);
    let mut known: BTreeSet<&String> = file.names.iter().collect();
    let names = groups.chain(file.codes.iter().map(|code| &code.code));
    let new: Vec<String> = names.filter(|name| known.insert(name)).cloned().collect();
    file.names.extend(new);
    Ok((terms, file))
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}

/// Seats refer to a code by the number of its name. A new spelling of an earlier code takes over that number, and so its uses.
fn keep_uses_of_respelt_codes(file: &mut ShowFile) {
    let codes = file.codes.iter().map(|code| &code.code);
    let known: BTreeSet<&String> = file.names.iter().collect();
    let new = codes.clone().filter(|code| !known.contains(code));
    let mut new: BTreeMap<String, &String> = new.map(|code| (fold_code(code), code)).collect();
    if new.is_empty() {
        return;
    }
    let in_use: BTreeSet<&String> = codes
        .chain(file.groups.iter().map(|group| &group.name))
        .collect();
    for name in &mut file.names {
        if !in_use.contains(name)
            && *name == PriceCode::spelt(name)
            && let Some(code) = new.remove(&fold_code(name))
        {
            name.clone_from(code);
        }
    }
}

/// Applies an edit's start, end and state of the on-sale. A time that equals the reported one changes nothing, so that clients
/// can send back the values they read.
fn set_on_sale(
    (terms, file): (&mut NewEvent, &mut ShowFile),
    edit: &EditEvent,
    now: Timestamp,
) -> Result<(), Rejection> {
    let is_consistent = match edit.sale {
        Some(SaleStep::Open | SaleStep::Close) => edit.on_sale_at.or(edit.off_sale_at).is_none(),
        Some(SaleStep::ByHand) => edit.on_sale_at.is_none(),
        Some(SaleStep::UsualEnd) | None => true,
    };
    require(is_consistent, "sale", "not with on_sale_at or off_sale_at")?;
    let placeholder = Opening::placeholder(terms.starts_at);
    let start = edit.on_sale_at.filter(|at| at.0 != terms.on_sale_at);
    let end = edit
        .off_sale_at
        .filter(|at| Some(*at) != file.explicit_end());
    if end.is_some() {
        (file.off_sale_at, file.closed_at) = (end, None);
    }
    match edit.sale {
        Some(SaleStep::Open) => {
            file.closed_at = None;
            file.off_sale_at = file.off_sale_at.filter(|at| now < at.0);
            check_not_over(terms, file, now)?;
            if now < terms.on_sale_at || file.opening == Opening::Awaited {
                (terms.on_sale_at, file.opening) = (now, Opening::Opened);
            }
        }
        Some(SaleStep::Close) => file.closed_at = file.closed_at.or(Some(now.into())),
        Some(SaleStep::UsualEnd) => (file.off_sale_at, file.closed_at) = (None, None),
        Some(SaleStep::ByHand) => {
            (terms.on_sale_at, file.opening) = (placeholder, Opening::Awaited);
            file.closed_at = None;
        }
        None => {}
    }
    if let Some(start) = start {
        terms.on_sale_at = start.0;
        file.opening = match start.0 == placeholder {
            true => Opening::Awaited,
            false => Opening::Scheduled,
        };
    }
    // A start after the usual end only looked like an opening by hand because the on-sale had no later end yet.
    if end.is_some_and(|end| terms.on_sale_at < end.0)
        && file.opening == Opening::Awaited
        && terms.on_sale_at != placeholder
    {
        file.opening = Opening::Scheduled;
    }
    let is_ordered = terms.on_sale_at == placeholder && file.opening == Opening::Awaited
        || file
            .explicit_end()
            .is_none_or(|end| terms.on_sale_at < end.0);
    Ok(require(
        start.or(end).is_none() || is_ordered,
        "off_sale_at",
        "after on_sale_at",
    )?)
}

/// [`set_on_sale`] before feature level 19, when opening and closing only set times.
fn set_on_sale_times(
    (terms, file): (&mut NewEvent, &mut ShowFile),
    edit: &EditEvent,
    now: Timestamp,
) -> Result<(), Rejection> {
    let has_times = edit.on_sale_at.is_some() || edit.off_sale_at.is_some();
    require(
        !has_times || edit.sale.is_none_or(|step| step == SaleStep::UsualEnd),
        "sale",
        "not with on_sale_at or off_sale_at",
    )?;
    set(&mut terms.on_sale_at, edit.on_sale_at.map(|at| at.0));
    set(&mut file.off_sale_at, edit.off_sale_at.map(Some));
    let is_closed = file.off_sale_at.is_some_and(|at| at.0 <= now);
    match edit.sale {
        Some(SaleStep::Open) => {
            file.off_sale_at = file.off_sale_at.filter(|_| !is_closed);
            check_not_over(terms, file, now)?;
            terms.on_sale_at = terms.on_sale_at.min(now);
        }
        Some(SaleStep::Close) if !is_closed => file.off_sale_at = Some(now.into()),
        Some(SaleStep::UsualEnd) => file.off_sale_at = None,
        Some(SaleStep::Close | SaleStep::ByHand) | None => {}
    }
    let is_ordered = file.off_sale_at.is_none_or(|at| terms.on_sale_at < at.0);
    Ok(require(
        !has_times || is_ordered,
        "off_sale_at",
        "after on_sale_at",
    )?)
}

fn check_not_over(terms: &NewEvent, file: &ShowFile, now: Timestamp) -> Result<(), Rejection> {
    Ok(require(
        now < file.on_sale_end(terms.starts_at),
        "sale",
        "the event is over; give it an off_sale_at to sell on",
    )?)
}

/// The checks of a hall's edit that need no work on the hall.
fn check_hall_edit(
    (events, orders): (&BoxOfficeSpace, &OrderSpace),
    by: Actor,
    wanted: &EditHall,
) -> Result<(), Rejection> {
    let event_id = wanted.event_id;
    check_right(events, event_id, by, Right::Edit)?;
    if orders.is_cancelled(event_id) {
        return Err(box_office::Rejection::EventCancelled.into());
    }
    let (terms, _) = events.file(event_id).ok_or_else(no_event)?;
    at_most("changes", wanted.edit.changes.len(), CHANGES_MAX)?;
    checks::prices(
        wanted.edit.changes.iter().map(|change| change.price),
        terms.currency,
    )?;
    Ok(text("note", wanted.note.as_ref(), LINE_BYTES_MAX)?)
}

/// The checks of a hall's edit that depend on its effect, which has the event's current version.
fn check_effect(effect: &HallEffect, seen: Option<u32>, may_refund: bool) -> Result<(), Rejection> {
    if effect.is_changed {
        check_version(seen, effect.version)?;
    }
    match effect.tickets == 0 || may_refund {
        true => Ok(()),
        false => Err(Rejection::Forbidden {}),
    }
}

/// The dry run of a hall's edit as a query, to be computed while the partition goes on.
pub(super) fn preview_hall(
    (events, orders): (&BoxOfficeSpace, &OrderSpace),
    by: Actor,
    wanted: &EditHall,
) -> Result<SlowAnswer<Result<HallEffect, Rejection>>, Rejection> {
    check_hall_edit((events, orders), by, wanted)?;
    let (seen, may_refund) = (
        wanted.version,
        events.may(wanted.event_id, by, Right::Refunds),
    );
    let preview = events
        .preview_hall(wanted.event_id, wanted.edit.clone())
        .ok_or_else(no_event)?;
    Ok(Box::new(move || {
        let effect = preview()?;
        check_effect(&effect, seen, may_refund).map(|()| effect)
    }))
}

/// `is_blocked`: whether occupied seats cannot be taken out at the moment.
pub(super) fn edit_hall(
    context: Context,
    (sales, orders): (&mut Sales, &OrderSpace),
    (by, is_blocked): (Actor, bool),
    wanted: &EditHall,
) -> Result<HallEffect, Rejection> {
    let (events, event_id) = (&mut sales.box_office, wanted.event_id);
    check_hall_edit((events, orders), by, wanted)?;
    let draft = events.try_hall(context, event_id, &wanted.edit)?;
    let mut effect = draft.effect.clone();
    check_effect(
        &effect,
        wanted.version,
        events.may(event_id, by, Right::Refunds),
    )?;
    if wanted.dry_run || !effect.is_changed {
        return Ok(effect);
    }
    if wanted.tickets_max.is_some_and(|most| effect.tickets > most) {
        return Err(Rejection::MoreConcerned {
            tickets: effect.tickets,
        });
    }
    if is_blocked && effect.people > 0 {
        return Err(Rejection::Clearing {});
    }
    events.set_hall(context, draft);
    let counted = [
        (ActivityKind::SeatsAdded, effect.added),
        (ActivityKind::SeatsRepriced, effect.repriced),
        (ActivityKind::SeatsHeldBack, effect.held_back),
        (ActivityKind::SeatsReleased, effect.released),
        (ActivityKind::SeatsTakenOut, effect.taken_out),
    ];
    let mut entries: Vec<_> = counted
        .into_iter()
        .filter(|(_, seats)| *seats > 0)
        .collect();
    entries.extend(entries.is_empty().then_some((ActivityKind::HallEdited, 0)));
    if let Some(file) = events.file_mut(event_id) {
        file.version += 1;
        effect.version = file.version;
        for (kind, seats) in entries {
            file.note(ActivityEntry {
                note: wanted.note.clone(),
                ..ActivityEntry::new(context.now(), by.user, kind, seats)
            });
        }
    }
    sales.emit_edit(context, event_id, by.user);
    Ok(effect)
}

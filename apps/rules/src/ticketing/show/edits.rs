//! Edits of an event and its hall: authorisation, effects and change events.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::{SlowAnswer, Timestamp};

use super::checks;
use super::messages::{
    ActivityEntry, ActivityKind, EditEvent, EditHall, HallEffect, PriceCode, Rejection, Right,
    SaleStep, Show,
};
use super::schedule::Opening;
use super::settings::ShowSettings;
use crate::common::validation::{LINE_BYTES_MAX, at_most, require, text};
use crate::feature_level::{LEVEL_FAIR_ON_SALE, LEVEL_ORDER_TERMS};
use crate::fold_code;
use crate::ids::{Actor, EventId};
use crate::messages::Context;
use crate::ticketing::box_office::{self, BoxOfficeDomain, NewEvent};
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;
use crate::ticketing::origin::messages::GUESTS_PER_ADDRESS_MAX;

/// The maximum number of changes in one hall edit.
const CHANGES_MAX: usize = 5_000;

pub(super) fn event_not_found() -> Rejection {
    box_office::Rejection::EventNotFound.into()
}

pub(super) fn check_right(
    events: &BoxOfficeDomain,
    event_id: EventId,
    by: Actor,
    right: Right,
) -> Result<(), Rejection> {
    let rights = events.rights(event_id, by).ok_or_else(event_not_found)?;
    rights
        .contains(&right)
        .then_some(())
        .ok_or(Rejection::Forbidden {})
}

pub(super) fn check_version(expected: Option<u32>, version: u32) -> Result<(), Rejection> {
    match expected.is_none_or(|expected| expected == version) {
        true => Ok(()),
        false => Err(Rejection::EditedMeanwhile { version }),
    }
}

pub(super) fn edit_event(
    context: Context,
    sales: &mut OnSales,
    by: Actor,
    edit: EditEvent,
) -> Result<Show, Rejection> {
    let (events, event_id, now) = (&sales.box_office, edit.event_id, context.now());
    check_right(events, event_id, by, Right::Edit)?;
    let (old_terms, old) = events.settings(event_id).ok_or_else(event_not_found)?;
    let old_terms = old_terms.without_hall();
    let (expected, step) = (edit.version, edit.sale);
    let level = context.feature_level();
    // The first edit of an event that opens by hand changes only this, which the views would otherwise miss.
    let must_store = level >= LEVEL_FAIR_ON_SALE
        && step == Some(SaleStep::ByHand)
        && old.opening != Opening::Awaited;
    let mut old = old.clone();
    if level >= LEVEL_ORDER_TERMS {
        old.infer_legacy_states(&old_terms);
    }
    let (terms, mut settings) = edited((old_terms.clone(), old.clone()), edit, (now, level))?;
    // An edit that changes nothing overwrites nothing, so its version is not checked.
    if terms == old_terms && settings == old && !must_store {
        return events.show(event_id).ok_or_else(event_not_found);
    }
    check_version(expected, old.version)?;
    if settings.staff != old.staff {
        check_right(events, event_id, by, Right::Own)?;
    }
    if settings.share != old.share && !by.is_manager {
        return Err(Rejection::Forbidden {});
    }
    if settings.about != old.about {
        checks::about(&settings.about, &terms)?;
    }
    checks::settings(&settings, terms.currency)?;
    if level >= LEVEL_ORDER_TERMS && settings.codes != old.codes {
        checks::codes(&settings, &old)?;
    }
    require(
        settings.is_draft <= old.is_draft || !events.has_buyers(event_id),
        "draft",
        "the event has buyers; close the on-sale or cancel the event instead",
    )?;
    // A room that does not follow its on-sale would let passes expire before the start.
    let is_later = level < LEVEL_FAIR_ON_SALE && terms.on_sale_at > old_terms.on_sale_at.max(now);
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
        _ if old.is_draft && !settings.is_draft => ActivityKind::Published,
        _ if settings.is_draft && !old.is_draft => ActivityKind::Unpublished,
        _ if settings.staff != old.staff => ActivityKind::StaffSet,
        _ if (&settings.phases, &settings.groups, &settings.codes)
            != (&old.phases, &old.groups, &old.codes) =>
        {
            ActivityKind::PricesSet
        }
        _ => ActivityKind::Edited,
    };
    settings.version += 1;
    settings.log_activity(ActivityEntry::new(now, by.user, kind, 0));
    let has_new_retention = settings.billing.keep_years != old.billing.keep_years;
    sales.set_settings(context, terms, settings)?;
    if has_new_retention {
        sales.box_office.replan_invoice_erasure(context, event_id);
    }
    sales
        .emit_edit(context, event_id, by.user)
        .ok_or_else(event_not_found)
}

impl EditEvent {
    /// Validates this as the first edit of a new event.
    ///
    /// # Errors
    /// The rejection that the grid would return for its fields.
    pub fn check_as_first_edit(&self, terms: &NewEvent, level: u16) -> Result<(), Rejection> {
        let bare = terms.without_hall();
        let (terms, settings) = edited(
            (bare, ShowSettings::default()),
            self.clone(),
            (Timestamp::ZERO, level),
        )?;
        checks::about(&settings.about, &terms)?;
        checks::settings(&settings, terms.currency)?;
        if level >= LEVEL_ORDER_TERMS {
            checks::codes(&settings, &ShowSettings::default())?;
        }
        Ok(())
    }
}

fn edited(
    (mut terms, mut settings): (NewEvent, ShowSettings),
    edit: EditEvent,
    (now, level): (Timestamp, u16),
) -> Result<(NewEvent, ShowSettings), Rejection> {
    match level >= LEVEL_ORDER_TERMS {
        true => set_on_sale((&mut terms, &mut settings), &edit, now)?,
        false => set_on_sale_legacy((&mut terms, &mut settings), &edit, now)?,
    }
    set(&mut terms.name, edit.name);
    set(&mut terms.artist, edit.artist);
    set(&mut terms.max_seats_per_buyer, edit.max_seats_per_buyer);
    set(
        &mut terms.hold_ms,
        edit.hold_seconds.map(|seconds| u64::from(seconds) * 1_000),
    );
    set(&mut settings.is_draft, edit.draft);
    set(&mut settings.about, edit.about);
    set(&mut settings.phases, edit.phases);
    set(&mut settings.groups, edit.groups);
    set(&mut settings.codes, edit.codes);
    // Clients that do not know the retention period must not reset it.
    let keep_years = settings.billing.keep_years;
    set(&mut settings.billing, edit.billing);
    settings.billing.keep_years = settings.billing.keep_years.or(keep_years);
    set(&mut settings.share, edit.share);
    set(&mut settings.staff, edit.staff);
    set(
        &mut settings.guests_per_address,
        edit.guests_per_address.map(Some),
    );
    set(&mut settings.confirmed_buyers, edit.confirmed_buyers);
    set(&mut settings.pay_minutes, edit.pay_minutes);
    let rule = "from 5 to 60, or 0";
    require(
        matches!(settings.pay_minutes, 0 | 5..=60),
        "pay_minutes",
        rule,
    )?;
    let guests = settings.guests_per_address.unwrap_or(0) as usize;
    at_most(
        "guests_per_address",
        guests,
        GUESTS_PER_ADDRESS_MAX as usize,
    )?;
    checks::counts(&settings)?;
    settings.phases.sort_by_key(|phase| phase.until);
    for code in &mut settings.codes {
        code.code = PriceCode::normalize(&code.code);
    }
    if level >= LEVEL_ORDER_TERMS {
        keep_uses_of_respelt_codes(&mut settings);
    }
    let groups = settings.groups.iter().map(|group| &group.name);
    let mut known: BTreeSet<&String> = settings.names.iter().collect();
    let names = groups.chain(settings.codes.iter().map(|code| &code.code));
    let new: Vec<String> = names.filter(|name| known.insert(name)).cloned().collect();
    settings.names.extend(new);
    Ok((terms, settings))
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}

/// Seats refer to a code by the number of its name. A new spelling of an earlier code takes over that number, and so its uses.
fn keep_uses_of_respelt_codes(settings: &mut ShowSettings) {
    let codes = settings.codes.iter().map(|code| &code.code);
    let known: BTreeSet<&String> = settings.names.iter().collect();
    let new = codes.clone().filter(|code| !known.contains(code));
    let mut new: BTreeMap<String, &String> = new.map(|code| (fold_code(code), code)).collect();
    if new.is_empty() {
        return;
    }
    let in_use: BTreeSet<&String> = codes
        .chain(settings.groups.iter().map(|group| &group.name))
        .collect();
    for name in &mut settings.names {
        if !in_use.contains(name)
            && *name == PriceCode::normalize(name)
            && let Some(code) = new.remove(&fold_code(name))
        {
            name.clone_from(code);
        }
    }
}

/// Applies an edit's start, end and state of the on-sale. A time that equals the reported one changes nothing, so that clients
/// can send back the values they read.
fn set_on_sale(
    (terms, settings): (&mut NewEvent, &mut ShowSettings),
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
        .filter(|at| Some(*at) != settings.explicit_end());
    if end.is_some() {
        (settings.off_sale_at, settings.closed_at) = (end, None);
    }
    match edit.sale {
        Some(SaleStep::Open) => {
            settings.closed_at = None;
            settings.off_sale_at = settings.off_sale_at.filter(|at| now < at.0);
            check_not_over(terms, settings, now)?;
            if now < terms.on_sale_at || settings.opening == Opening::Awaited {
                (terms.on_sale_at, settings.opening) = (now, Opening::Opened);
            }
        }
        Some(SaleStep::Close) => settings.closed_at = settings.closed_at.or(Some(now.into())),
        Some(SaleStep::UsualEnd) => (settings.off_sale_at, settings.closed_at) = (None, None),
        Some(SaleStep::ByHand) => {
            (terms.on_sale_at, settings.opening) = (placeholder, Opening::Awaited);
            settings.closed_at = None;
        }
        None => {}
    }
    if let Some(start) = start {
        terms.on_sale_at = start.0;
        settings.opening = match start.0 == placeholder {
            true => Opening::Awaited,
            false => Opening::Scheduled,
        };
    }
    // A start after the usual end only looked like an opening by hand because the on-sale had no later end yet.
    if end.is_some_and(|end| terms.on_sale_at < end.0)
        && settings.opening == Opening::Awaited
        && terms.on_sale_at != placeholder
    {
        settings.opening = Opening::Scheduled;
    }
    let is_ordered = terms.on_sale_at == placeholder && settings.opening == Opening::Awaited
        || settings
            .explicit_end()
            .is_none_or(|end| terms.on_sale_at < end.0);
    Ok(require(
        start.or(end).is_none() || is_ordered,
        "off_sale_at",
        "after on_sale_at",
    )?)
}

/// [`set_on_sale`] before feature level 19, when opening and closing only set times.
fn set_on_sale_legacy(
    (terms, settings): (&mut NewEvent, &mut ShowSettings),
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
    set(&mut settings.off_sale_at, edit.off_sale_at.map(Some));
    let is_closed = settings.off_sale_at.is_some_and(|at| at.0 <= now);
    match edit.sale {
        Some(SaleStep::Open) => {
            settings.off_sale_at = settings.off_sale_at.filter(|_| !is_closed);
            check_not_over(terms, settings, now)?;
            terms.on_sale_at = terms.on_sale_at.min(now);
        }
        Some(SaleStep::Close) if !is_closed => settings.off_sale_at = Some(now.into()),
        Some(SaleStep::UsualEnd) => settings.off_sale_at = None,
        Some(SaleStep::Close | SaleStep::ByHand) | None => {}
    }
    let is_ordered = settings
        .off_sale_at
        .is_none_or(|at| terms.on_sale_at < at.0);
    Ok(require(
        !has_times || is_ordered,
        "off_sale_at",
        "after on_sale_at",
    )?)
}

fn check_not_over(
    terms: &NewEvent,
    settings: &ShowSettings,
    now: Timestamp,
) -> Result<(), Rejection> {
    Ok(require(
        now < settings.on_sale_end(terms.starts_at),
        "sale",
        "the event is over; give it an off_sale_at to sell on",
    )?)
}

/// The checks of a hall's edit that need no work on the hall.
fn check_hall_edit(
    (events, orders): (&BoxOfficeDomain, &OrderDomain),
    by: Actor,
    command: &EditHall,
) -> Result<(), Rejection> {
    let event_id = command.event_id;
    check_right(events, event_id, by, Right::Edit)?;
    if orders.is_cancelled(event_id) {
        return Err(box_office::Rejection::EventCancelled.into());
    }
    let (terms, _) = events.settings(event_id).ok_or_else(event_not_found)?;
    at_most("changes", command.edit.changes.len(), CHANGES_MAX)?;
    checks::prices(
        command.edit.changes.iter().map(|change| change.price),
        terms.currency,
    )?;
    Ok(text("note", command.note.as_ref(), LINE_BYTES_MAX)?)
}

/// The checks of a hall's edit that depend on its effect, which has the event's current version.
fn check_effect(
    effect: &HallEffect,
    expected: Option<u32>,
    may_refund: bool,
) -> Result<(), Rejection> {
    if effect.is_changed {
        check_version(expected, effect.version)?;
    }
    match effect.tickets == 0 || may_refund {
        true => Ok(()),
        false => Err(Rejection::Forbidden {}),
    }
}

/// The dry run of a hall's edit as a query, to be computed while the partition goes on.
pub(super) fn preview_hall(
    (events, orders): (&BoxOfficeDomain, &OrderDomain),
    by: Actor,
    command: &EditHall,
) -> Result<SlowAnswer<Result<HallEffect, Rejection>>, Rejection> {
    check_hall_edit((events, orders), by, command)?;
    let (expected, may_refund) = (
        command.version,
        events.has_right(command.event_id, by, Right::Refunds),
    );
    let preview = events
        .preview_hall(command.event_id, command.edit.clone())
        .ok_or_else(event_not_found)?;
    Ok(Box::new(move || {
        let effect = preview()?;
        check_effect(&effect, expected, may_refund).map(|()| effect)
    }))
}

/// `is_blocked`: whether occupied seats cannot be taken out at the moment.
pub(super) fn edit_hall(
    context: Context,
    (sales, orders): (&mut OnSales, &OrderDomain),
    (by, is_blocked): (Actor, bool),
    command: &EditHall,
) -> Result<HallEffect, Rejection> {
    let (events, event_id) = (&mut sales.box_office, command.event_id);
    check_hall_edit((events, orders), by, command)?;
    let draft = events.plan_hall_edit(context, event_id, &command.edit)?;
    let mut effect = draft.effect.clone();
    check_effect(
        &effect,
        command.version,
        events.has_right(event_id, by, Right::Refunds),
    )?;
    if command.dry_run || !effect.is_changed {
        return Ok(effect);
    }
    if command
        .tickets_max
        .is_some_and(|limit| effect.tickets > limit)
    {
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
    if let Some(settings) = events.settings_mut(event_id) {
        settings.version += 1;
        effect.version = settings.version;
        for (kind, seats) in entries {
            settings.log_activity(ActivityEntry {
                note: command.note.clone(),
                ..ActivityEntry::new(context.now(), by.user, kind, seats)
            });
        }
    }
    sales.emit_edit(context, event_id, by.user);
    Ok(effect)
}

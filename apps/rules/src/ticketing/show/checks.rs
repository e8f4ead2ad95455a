//! Validation of an event's settings and of an artist's page.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{AboutArtist, AboutEvent, Reduction, Right};
use super::settings::ShowSettings;
use crate::common::validation::{
    InvalidField, LINE_BYTES_MAX, NOTE_BYTES_MAX, TEXT_BYTES_MAX, at_most, party, pictures,
    require, text,
};
use crate::fold_code;
use crate::money::{AMOUNT_MINOR_MAX, Currency, Money};
use crate::ticketing::box_office::messages::{CORNERS_MAX, LABEL_BYTES_MAX, NewEvent};

const PHASES_MAX: usize = 10;
const GROUPS_MAX: usize = 20;
const CODES_MAX: usize = 1_000;
/// The most groups and codes that an event can ever have had.
const NAMES_MAX: usize = 10_000;
/// The longest name of a phase, a group or a code.
const NAME_BYTES_MAX: usize = 80;
const CODE_LETTERS_MIN: usize = 4;
const STAFF_MAX: usize = 200;
const LANDMARKS_MAX: usize = 200;
const WORKS_MAX: usize = 100;
const KEEP_YEARS_MAX: usize = 30;

fn amount(field: &str, money: Option<Money>, currency: Currency) -> Result<(), InvalidField> {
    let is_valid =
        |money: Money| money.currency == currency && (0..=AMOUNT_MINOR_MAX).contains(&money.minor);
    require(
        money.is_none_or(is_valid),
        field,
        &format!("in {currency}, as the event is, and not negative"),
    )
}

fn reduction(field: &str, off: Reduction, currency: Currency) -> Result<(), InvalidField> {
    at_most(
        &format!("{field}.off.percent"),
        off.percent.unwrap_or(0).into(),
        100,
    )?;
    amount(&format!("{field}.off.amount"), off.amount, currency)
}

fn require_unique<T: Ord>(field: &str, all: impl Iterator<Item = T>) -> Result<(), InvalidField> {
    let mut seen = BTreeSet::new();
    require(
        all.into_iter().all(|one| seen.insert(one)),
        field,
        "each once",
    )
}

pub(super) fn about(about: &AboutEvent, terms: &NewEvent) -> Result<(), InvalidField> {
    text(
        "about.description",
        about.description.as_ref(),
        TEXT_BYTES_MAX,
    )?;
    text("about.address", about.address.as_ref(), NOTE_BYTES_MAX / 4)?;
    pictures("about.pictures", &about.pictures)?;
    require(
        about.doors_at.is_none_or(|at| at.0 <= terms.starts_at),
        "about.doors_at",
        "not after the beginning",
    )?;
    require(
        about.ends_at.is_none_or(|at| terms.starts_at < at.0),
        "about.ends_at",
        "after the beginning",
    )?;
    at_most("about.least_age", about.least_age.unwrap_or(0).into(), 99)?;
    at_most("about.landmarks", about.landmarks.len(), LANDMARKS_MAX)?;
    for landmark in &about.landmarks {
        text(
            "about.landmarks.label",
            Some(&landmark.label),
            NAME_BYTES_MAX,
        )?;
        text(
            "about.landmarks.floor",
            landmark.floor.as_ref(),
            LABEL_BYTES_MAX,
        )?;
        let corners = (1..=CORNERS_MAX).contains(&landmark.outline.len());
        require(
            corners,
            "about.landmarks.outline",
            &format!("1 to {CORNERS_MAX} corners"),
        )?;
    }
    Ok(())
}

/// Checks the lengths of the lists, before they are sorted or indexed.
pub(super) fn counts(settings: &ShowSettings) -> Result<(), InvalidField> {
    at_most("phases", settings.phases.len(), PHASES_MAX)?;
    at_most("groups", settings.groups.len(), GROUPS_MAX)?;
    at_most("codes", settings.codes.len(), CODES_MAX)?;
    at_most("staff", settings.staff.len(), STAFF_MAX)
}

pub(super) fn settings(settings: &ShowSettings, currency: Currency) -> Result<(), InvalidField> {
    at_most(
        "codes, with all that there were",
        settings.names.len(),
        NAMES_MAX,
    )?;
    require_unique(
        "phases.until",
        settings.phases.iter().map(|phase| phase.until),
    )?;
    for phase in &settings.phases {
        text("phases.name", Some(&phase.name), NAME_BYTES_MAX)?;
        reduction("phases", phase.off, currency)?;
    }
    require_unique(
        "groups.name",
        settings.groups.iter().map(|group| &group.name),
    )?;
    for group in &settings.groups {
        text("groups.name", Some(&group.name), NAME_BYTES_MAX)?;
        text("groups.proof", group.proof.as_ref(), LINE_BYTES_MAX)?;
        reduction("groups", group.off, currency)?;
    }
    require_unique("codes.code", settings.codes.iter().map(|code| &code.code))?;
    for code in &settings.codes {
        text("codes.code", Some(&code.code), NAME_BYTES_MAX)?;
        require(
            code.code.chars().count() >= CODE_LETTERS_MIN,
            "codes.code",
            &format!("at least {CODE_LETTERS_MIN} letters"),
        )?;
        reduction("codes", code.off, currency)?;
    }
    settings
        .billing
        .issuer
        .iter()
        .try_for_each(|issuer| party("billing.issuer", issuer))?;
    let keep_years = settings.billing.keep_years.unwrap_or_default();
    at_most("billing.keep_years", keep_years as usize, KEEP_YEARS_MAX)?;
    amount("share.fee", settings.share.fee, currency)?;
    require_unique(
        "staff.user",
        settings.staff.iter().map(|member| member.user),
    )?;
    for member in &settings.staff {
        require(!member.user.0.is_nil(), "staff.user", "somebody")?;
        require(
            !member.may.is_empty() && !member.may.contains(&Right::Own),
            "staff.may",
            "something, and not `own`",
        )?;
    }
    Ok(())
}

/// Checks edited codes, after [`settings`] has bounded their length. Codes that the event had `before` may look alike.
pub(super) fn codes(settings: &ShowSettings, before: &ShowSettings) -> Result<(), InvalidField> {
    let known: BTreeSet<&String> = before.codes.iter().map(|code| &code.code).collect();
    let mut seen = BTreeMap::new();
    for code in settings.codes.iter().map(|code| &code.code) {
        let folded = fold_code(code);
        require(
            known.contains(code) || folded.chars().count() >= CODE_LETTERS_MIN,
            "codes.code",
            &format!("at least {CODE_LETTERS_MIN} visible letters"),
        )?;
        if let Some(duplicate) = seen.insert(folded, code) {
            let rule = format!("{duplicate} and {code} count as the same code; remove one");
            require(
                known.contains(duplicate) && known.contains(code),
                "codes.code",
                &rule,
            )?;
        }
    }
    let limits: BTreeMap<&str, _> = settings
        .codes
        .iter()
        .map(|code| (&*code.code, code.seats_max))
        .collect();
    for (number, shared) in &settings.shared_codes {
        if let Some((name, owner)) = settings.name(*number).zip(shared.owner)
            && limits
                .get(name)
                .is_some_and(|limit| *limit != Some(owner.seats_max))
        {
            return Err(InvalidField(format!(
                "codes.seats_max: {name} has one limit for all dates of the show; send {} here, and change it on the date {}",
                owner.seats_max, owner.event_id
            )));
        }
    }
    Ok(())
}

pub(super) fn prices(
    prices: impl IntoIterator<Item = Option<Money>>,
    currency: Currency,
) -> Result<(), InvalidField> {
    prices
        .into_iter()
        .try_for_each(|price| amount("changes.price", price, currency))
}

pub(super) fn artist(about: &AboutArtist) -> Result<(), InvalidField> {
    text("name", Some(&about.name), LINE_BYTES_MAX)?;
    text("genre", about.genre.as_ref(), NAME_BYTES_MAX)?;
    text("biography", about.biography.as_ref(), TEXT_BYTES_MAX)?;
    at_most("works", about.works.len(), WORKS_MAX)?;
    about
        .works
        .iter()
        .try_for_each(|work| text("works", Some(work), LINE_BYTES_MAX))?;
    pictures("picture", about.picture.as_slice())
}

//! The setting `export.events`: which event types are exported.
//!
//! A *choice* is one element of the setting: an event type, or a prefix that ends in `.*`. Deployed modules emit
//! `unit.UNIT.TYPE.EVENT`, and key-value spaces `space.SPACE.REASON`.

use processing_unit::units::check_name;
use processing_unit::units::spaces::Reason;

use super::error::SetupError;

/// A unit's event type has the unit's name, the entity type and the event's name.
const UNIT_NAMES: usize = 3;

/// Event types, and groups of types that end in `*`.
#[derive(Debug)]
pub(super) struct Selection(Vec<String>);

fn selects(choice: &str, event_type: &str) -> bool {
    match choice.strip_suffix('*') {
        Some(group) => group.ends_with('.') && event_type.starts_with(group),
        None => choice == event_type,
    }
}

/// Whether a unit or a space could have such an event. Either may be created later.
fn is_unit_or_space_pattern(choice: &str) -> bool {
    let are_names = |names: &[&str]| names.iter().all(|name| check_name(name).is_ok());
    match choice.split('.').collect::<Vec<_>>().as_slice() {
        ["unit", names @ .., "*"] => names.len() < UNIT_NAMES && are_names(names),
        ["unit", names @ ..] => names.len() == UNIT_NAMES && are_names(names),
        ["space", "*"] => true,
        ["space", name, reason] => {
            let is_reason = serde_json::from_value::<Reason>((*reason).into()).is_ok();
            check_name(name).is_ok() && (is_reason || *reason == "*")
        }
        _ => false,
    }
}

impl Selection {
    pub(super) fn parse(
        types: &'static [&'static str],
        choices: &[String],
    ) -> Result<Self, SetupError> {
        let is_known = |choice: &str| {
            is_unit_or_space_pattern(choice) || types.iter().any(|one| selects(choice, one))
        };
        match choices.iter().find(|choice| !is_known(choice)).cloned() {
            Some(choice) => Err(SetupError::UnknownEvent { choice, types }),
            None => Ok(Self(choices.to_vec())),
        }
    }

    pub(super) fn has(&self, event_type: &str) -> bool {
        self.0.iter().any(|choice| selects(choice, event_type))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(choice: &str) -> Result<Selection, SetupError> {
        Selection::parse(
            &["ticketing.seats_sold", "auction.bid_placed"],
            &[choice.to_owned()],
        )
    }

    #[test]
    fn a_group_ends_at_a_dot() {
        let selection = parse("unit.park.*").expect("valid");
        assert!(selection.has("unit.park.garage.full"));
        assert!(!selection.has("unit.parking.garage.full"));
        for choice in ["space.*", "space.jobs.*", "space.jobs.expired"] {
            assert!(parse(choice).expect(choice).has("space.jobs.expired"));
        }
    }

    #[test]
    fn a_choice_that_selects_nothing_is_an_error_with_the_list() {
        for wrong in [
            "",
            "*",
            "auction",
            "auction.bid*",
            "wallet.*",
            "space.jobs",
            "space.jobs.writen",
            "unit.parking",
            "unit.*.garage.full",
            "unit.parking.garage.full.*",
        ] {
            let error = parse(wrong).expect_err(wrong).to_string();
            assert!(error.contains("ticketing.seats_sold"), "{error}");
        }
    }
}

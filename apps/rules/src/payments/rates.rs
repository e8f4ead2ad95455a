//! Exchange rates: one table for the whole grid, set by the operator.
//!
//! The table is one entity with a fixed ID. Gateways read it to make quotes.

pub(crate) mod messages;

use grid_core::{CodecError, Slot, SlotMap, Timestamp};
use uuid::Uuid;

use crate::common::named::Named;
use crate::common::slots::{SlotsView, restore_slot};
use crate::common::weight::logical_size;
use crate::domain::Domain;
use crate::domain::records::RecordPage;
use crate::feature_level::LEVEL_PAYMENT_TRACKING;
use crate::ids::Actor;
use crate::messages::{Context, Record};
use crate::moment::Moment;
use crate::money::Currency;

pub use messages::*;

/// The operator's largest margin, in hundredths of a percent.
const MARGIN_MAX: u32 = 5_000;
/// How far in the future the date of rates may be, in ms. Eastern time zones are a day ahead, and some banks publish tomorrow's rates.
pub const AHEAD_MS_MAX: u64 = 2 * 86_400_000;

/// The exchange rates. Empty in every partition but the one that owns [`RATES_ID`].
#[derive(Debug, Default)]
pub struct RatesDomain {
    slots: SlotMap<Named<Option<Rates>>>,
}

fn is_date(text: &str) -> bool {
    let fits_format = |place: usize, byte: u8| match place {
        4 | 7 => byte == b'-',
        _ => byte.is_ascii_digit(),
    };
    text.len() == 10
        && (0..)
            .zip(text.bytes())
            .all(|(place, byte)| fits_format(place, byte))
}

/// Whether a date is at most [`AHEAD_MS_MAX`] ahead; `None` if the date does not exist.
fn is_past_or_near(date: &str, now: Timestamp) -> Option<bool> {
    let Moment(begins) = Moment::parse_date(date)?;
    Some(begins <= now + AHEAD_MS_MAX)
}

impl RatesDomain {
    /// The current rates, if there are any.
    #[must_use]
    pub fn rates(&self) -> Option<&Rates> {
        self.slots.get(Slot::of(RATES_ID))?.0.as_ref()
    }

    /// Replaces the rates. A rejection changes nothing.
    pub fn set(
        &mut self,
        context: Context,
        _: Actor,
        command: SetRates,
    ) -> Result<Rates, Rejection> {
        let invalid = |rule: &str| Rejection::Invalid(rule.to_owned());
        if !is_date(&command.date) {
            return Err(invalid("date: a day such as 2026-12-18"));
        }
        let now = context.now();
        let checks_calendar = context.feature_level() >= LEVEL_PAYMENT_TRACKING;
        if checks_calendar {
            match is_past_or_near(&command.date, now) {
                Some(true) => {}
                Some(false) if command.anyway => {}
                Some(false) => {
                    let date = &command.date;
                    return Err(Rejection::Invalid(format!(
                        "date: {date} is yet to come; if that is right, send `anyway` with it"
                    )));
                }
                None => return Err(invalid("date: there is no such day")),
            }
        }
        if command.margin > MARGIN_MAX {
            return Err(invalid("margin: at most 5000, which is half of everything"));
        }
        if command.rates.is_empty() {
            return Err(invalid("rates: at least one"));
        }
        if let Some(unknown) = command
            .rates
            .keys()
            .find(|code| Currency::from_code(code).is_none())
        {
            return Err(Rejection::Invalid(format!(
                "rates: {unknown} is no known currency"
            )));
        }
        // Rates with a future or invalid date were a mistake, and must not block their correction.
        let has_valid_date = |current: &&Rates| {
            !checks_calendar || is_past_or_near(&current.date, now) == Some(true)
        };
        let current = self.rates().filter(has_valid_date);
        if let Some(current) = current.filter(|current| current.date > command.date) {
            return Err(Rejection::OlderRates {
                present: current.date.clone(),
            });
        }
        let rates = Rates {
            base: command.base,
            date: command.date,
            margin: command.margin,
            rates: command.rates,
            set_at: context.now().into(),
        };
        self.slots.get_mut(Slot::of(RATES_ID)).0 = Some(rates.clone());
        context.emit(RatesSet {
            rates: rates.clone(),
        });
        Ok(rates)
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        if let Some(rates) = self.rates().filter(|_| Slot::of(RATES_ID) == slot) {
            page.add(|| Record::Rates(rates.clone()));
        }
    }
}

impl Domain for RatesDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }

    fn bytes_of(&self, _: Slot, entity: Uuid) -> u64 {
        match entity {
            RATES_ID => self.rates().map_or(0, logical_size),
            _ => 0,
        }
    }
}

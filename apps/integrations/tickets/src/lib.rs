//! Ticket documents: the code that is scanned at the door, a PDF page, wallet passes and a calendar entry. To add a format, add a
//! file here and a line to [`FORMATS`].
//!
//! ```text
//!   ticket ──► TicketSigner ──► code ──┬─► page (`text` typesets every script), picture, calendar
//!                 ▲                    └─► Apple's and Google's passes
//!   scanner input ──► verify_scanned (`keyboards` corrects a wrong keyboard layout)
//! ```
//!
//! Invariant: users' text is escaped in every format.
//!
//! This crate does not depend on the grid and does no network I/O. [`GoogleClass`] and [`ApplePush`] describe the requests that
//! the caller must send.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod apple;
mod calendar;
mod code;
mod google;
mod keyboards;
mod language;
mod page;
mod picture;
mod rsa_key;
mod text;

use std::sync::OnceLock;

use grid_config::{PassSettings, Reloading};
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;
use parking_lot::{Mutex, MutexGuard};
use uuid::Uuid;

use apple::AppleIssuer;
pub use apple::{ApplePush, PassService, Serial};
pub use code::{ScanError, TicketSigner, VerifiedTicket, verify_scanned, verify_ticket_code};
pub use google::GoogleClass;
use google::GoogleIssuer;
pub use language::{Language, Place, with_separators, zone_name};
pub use page::pages;
pub use picture::picture as scan_code;
use text::Typesetter;

/// The details of an event that tickets show.
#[derive(Clone, Debug)]
pub struct PrintedEvent {
    pub event_id: Uuid,
    pub name: String,
    /// The artist and the venue.
    pub place: String,
    /// The start, in milliseconds since the Unix epoch.
    pub starts_ms: u64,
    /// The venue's time zone, if it differs from the operator's.
    pub zone: Option<TimeZone>,
    /// When the event was last rescheduled, in milliseconds since the Unix epoch; 0 for never.
    pub rescheduled_ms: u64,
    pub is_cancelled: bool,
}

/// The content of a ticket.
#[derive(Clone, Debug)]
pub struct PrintedTicket {
    pub ticket_id: Uuid,
    /// The language of the ticket's fixed texts, date and price.
    pub language: &'static Language,
    pub event: PrintedEvent,
    /// The seat's name in that language: see [`Language::place`].
    pub seat: String,
    /// The seat's label, such as `Stalls-3-12`.
    pub seat_label: String,
    /// The holder's name, if they gave one.
    pub holder: Option<String>,
    /// The price group of a concession ticket.
    pub group: Option<String>,
    /// The price with its currency, such as `1200.00 EUR`.
    pub price: String,
    /// The signed code that is scanned at the door.
    pub code: String,
    /// Whether the event is registered with Google Wallet, so that the link can omit its details.
    pub is_known_to_google: bool,
}

/// A ticket cannot be rendered, because of a bug or an invalid font.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct RenderError(pub(crate) String);

/// The operator's settings for all tickets.
#[derive(Debug, Default)]
pub struct Issuer {
    time_zone: Option<TimeZone>,
    font: Option<Vec<u8>>,
    apple: Option<Reloading<AppleIssuer>>,
    google: Option<Reloading<GoogleIssuer>>,
    /// Created for the first PDF, because it scans all installed fonts.
    typesetter: OnceLock<Mutex<Typesetter>>,
}

impl Issuer {
    /// `font` covers scripts that the other fonts lack. `service` is the web service from which phones update their passes.
    ///
    /// # Errors
    /// If the Apple or Google credentials are invalid.
    pub fn new(
        time_zone: Option<TimeZone>,
        font: Option<Vec<u8>>,
        passes: &PassSettings,
        service: Option<PassService>,
    ) -> Result<Self, String> {
        let apple = passes.apple.as_ref();
        let apple = apple.map(|settings| AppleIssuer::follow(settings, service));
        Ok(Self {
            time_zone,
            font,
            apple: apple.transpose()?,
            google: passes
                .google
                .as_ref()
                .map(GoogleIssuer::follow)
                .transpose()?,
            typesetter: OnceLock::new(),
        })
    }

    /// The time zone of events that have none of their own.
    #[must_use]
    pub fn time_zone(&self) -> TimeZone {
        self.time_zone.clone().unwrap_or_else(TimeZone::system)
    }

    /// The names of the wallet pass formats that are configured.
    #[must_use]
    pub fn passes(&self) -> Vec<&'static str> {
        let offered = PASSES.iter().filter(|format| format.is_offered(self));
        offered.map(|format| format.name()).collect()
    }

    /// The request that registers an event with Google Wallet; `None` without an account that may call its API.
    ///
    /// # Errors
    /// When the account's key cannot sign.
    pub fn google_class(
        &self,
        event: &PrintedEvent,
        now_s: u64,
    ) -> Result<Option<GoogleClass>, RenderError> {
        match &self.google {
            Some(google) => google.get().class_for_google(event, self, now_s),
            None => Ok(None),
        }
    }

    /// The settings for push notifications to Apple Wallet; `None` if passes name no web service.
    #[must_use]
    pub fn apple_push(&self) -> Option<ApplePush> {
        self.apple.as_ref()?.get().push()
    }

    /// Whether `token` is the authentication token of this pass.
    #[must_use]
    pub fn is_pass_token(&self, pass_type: &str, serial: &str, token: &str) -> bool {
        let apple = self.apple.as_ref();
        apple.is_some_and(|apple| apple.get().is_known(pass_type, serial, token))
    }

    fn typesetter(&self) -> MutexGuard<'_, Typesetter> {
        let new = || Mutex::new(Typesetter::new(self.font.clone()));
        self.typesetter.get_or_init(new).lock()
    }
}

/// A file format for tickets.
pub trait TicketFormat: Sync {
    /// The last segment of its URL, `/v1/me/tickets/{ticket_id}/…`.
    fn name(&self) -> &'static str;
    fn media_type(&self) -> &'static str;
    /// Whether the operator has configured the format.
    fn is_offered(&self, _issuer: &Issuer) -> bool {
        true
    }
    /// Renders a ticket.
    fn write(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Result<Vec<u8>, RenderError>;
}

/// The PDF, which is also attached to emails.
pub static PAGE: &dyn TicketFormat = &page::PdfPage;

pub static CALENDAR: &dyn TicketFormat = &calendar::CalendarEntry;

pub static APPLE: &dyn TicketFormat = &apple::ApplePass;

/// The link that adds a ticket to Google Wallet.
pub static GOOGLE: &dyn TicketFormat = &google::GooglePass;

static PASSES: [&dyn TicketFormat; 2] = [APPLE, GOOGLE];

/// The QR code alone, as [`scan_code`] renders it.
pub static PICTURE: &dyn TicketFormat = &picture::Picture;

pub static FORMATS: [&dyn TicketFormat; 5] = [PICTURE, PAGE, CALENDAR, APPLE, GOOGLE];

impl PrintedEvent {
    /// The start, in the venue's time zone.
    fn starts_at(&self, issuer: &Issuer) -> ZonedDateTime {
        let starts_ms = i64::try_from(self.starts_ms).unwrap_or(i64::MAX);
        let at = jiff::Timestamp::from_millisecond(starts_ms).unwrap_or(jiff::Timestamp::MAX);
        at.to_zoned_datetime(self.zone.clone().unwrap_or_else(|| issuer.time_zone()))
    }
}

#[cfg(test)]
mod fixtures {
    use std::process::Command;

    use super::*;

    pub(super) fn ticket(event: &str) -> PrintedTicket {
        PrintedTicket {
            ticket_id: Uuid::from_u128(1),
            language: Language::of([]),
            event: PrintedEvent {
                event_id: Uuid::from_u128(2),
                name: event.to_owned(),
                place: "Everybody, Arena".to_owned(),
                starts_ms: 1_893_456_000_000,
                zone: None,
                rescheduled_ms: 0,
                is_cancelled: false,
            },
            seat: "Block 1, row 2, seat 3".to_owned(),
            seat_label: "Block 1-2-3".to_owned(),
            holder: Some("Анна Lee".to_owned()),
            group: Some("Children".to_owned()),
            price: "45.00 EUR".to_owned(),
            code: "A".repeat(180),
            is_known_to_google: false,
        }
    }

    /// Whether an OpenSSL command succeeds. Without OpenSSL, the test is reported as skipped.
    pub(super) fn openssl(arguments: &str) -> bool {
        let done = Command::new("openssl").args(arguments.split(' ')).output();
        match done {
            Ok(done) => done.status.success(),
            Err(_) => {
                test_support::skip!("passes for phones, because there is no OpenSSL here");
                false
            }
        }
    }
}

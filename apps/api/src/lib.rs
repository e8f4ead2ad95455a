//! The applications' calls, routes and pages, by area. [`application()`] installs them in a gateway, and [`CALLS`] lists the calls.
//!
//! Holds, bids, waiting rooms and topics are in `app-api-core`, which is compiled with more optimisation.

mod accounts;
mod admin;
mod application;
mod archive;
mod auctions;
mod calls;
mod desk;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
mod gateway_ext;
mod management;
mod pages;
mod payments;
mod pictures;
mod quotas;
mod routes;
mod sections;
mod state;
mod ticketing;
mod uploads;

pub use app_api_core::payments::providers::{AffectedPayments, PaymentSetup, ProviderQueries};
pub use app_api_core::purchases::PurchaseAttempt;
pub use app_api_core::topics::replay::{EventReplay, MissingCreation};

pub use accounts::captcha::CaptchaSettings;
pub use accounts::keys::push_key;
pub use application::application;
pub use calls::CALLS;
pub use gateway_ext::GatewayExt;
pub use sections::Sections;
pub use ticketing::documents::google::EventPublisher;
pub use ticketing::documents::mails::{MailAttachment, MailContent};
pub use ticketing::documents::phones::PassUpdate;

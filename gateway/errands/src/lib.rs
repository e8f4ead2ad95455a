//! What the grid has done outside of it, and who does it.
//!
//! ```text
//!   errand in a partition's state ──► runner, on its leader's node ──► Providers ──┬─► sandbox, or one that speaks like it
//!                    ▲                        └── what came of it, as an entry     ├─► Stripe
//!                    └────────────────────────────── of the log                    └─► YooKassa
//!                                                     ├──► Mailer ──► the house's mail server
//!                                                     ├──► Phones ──► Apple and Google, for saved passes
//!                                                     └──► Signals ──► other systems, as webhooks
//! ```
//!
//! Network code for outside services lives here and nowhere else. The [`sandbox`] is a payment provider to try things
//! with: a real page that pays and declines, with a book of its own, and faults to order.
//!
//! Providers allow so many requests a second: a [`budget`] each is shared by all nodes, and open payments are asked about
//! [together](roll). What happens to money later is in their [`news`], and in a [`daily`] list.
//!
//! Invariants: an errand is tried under one key for as long as it lasts, so that a repetition does nothing twice; money
//! that goes back is looked for at the provider before it is sent; what came of an errand counts once it stands in the
//! log.

mod budget;
mod cause;
mod daily;
#[cfg(test)]
mod exchanges;
pub mod mail;
mod news;
mod ownership;
pub mod phones;
mod plain;
mod progress;
mod providers;
mod roll;
mod runner;
pub mod sandbox;
mod schedule;
pub mod signals;
mod stripe;
mod tasks;
mod troubles;
mod trust;
mod web;
mod writing;
mod yookassa;

pub use mail::{Mailer, Pushes};
pub use phones::{Phones, SavedPasses};
pub use progress::Progress;
pub use providers::{Providers, Unusable, Whose};
pub use runner::{Outside, run};
pub use schedule::Tried;
pub use signals::Signals;
pub use troubles::{LastingTrouble, OutsideService, OutsideServices};

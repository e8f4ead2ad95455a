//! The commands, queries, changes and views of sales with lots. These types are also the clients' wire format.

mod changes;
mod commands;
mod consignors;
mod corrections;
mod invoice_pages;
mod live;
mod lot_edits;
mod notices;
mod payments;
mod percent;
mod queries;
mod replies;
mod results;
mod search;
mod tax;
mod terms;
mod views;
mod webcast;

pub use changes::*;
pub use commands::*;
pub use consignors::*;
pub use corrections::*;
pub use invoice_pages::*;
pub use live::*;
pub use lot_edits::*;
pub use notices::*;
pub use payments::*;
pub use percent::*;
pub use queries::*;
pub use replies::*;
pub use results::*;
pub use search::*;
pub use tax::*;
pub use terms::*;
pub use views::*;
pub use webcast::*;

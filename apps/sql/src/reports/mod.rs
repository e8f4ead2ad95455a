//! The applications' reports. Columns named `event_id`, `auction_id` and `sale_id` have the same meaning in every view.

mod catalogue;
mod person;
#[cfg(test)]
mod tests;

pub use catalogue::BY_EVENT;
pub(crate) use catalogue::{FILTERS, REPORTS};
pub use person::personal_data;

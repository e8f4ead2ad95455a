//! Tests of support requests.

mod archive;
mod assignment;
mod overview;
pub(crate) mod refunds_and_webhooks;
pub(crate) mod requests;

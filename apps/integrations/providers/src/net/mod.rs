//! Network code that the integrations share: requests to a service, and its rate limits.

pub(crate) mod budget;
pub(crate) mod service;

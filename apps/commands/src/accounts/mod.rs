//! Commands for users' personal data, sessions and email templates.

pub(crate) mod email_templates;
pub(crate) mod person;
mod personal_data;
pub(crate) mod session;

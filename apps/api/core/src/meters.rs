//! The resources that the applications' quotas count. Each has a setting of its name in `[gateway.quotas]`.

use gateway::quotas::Meter;

pub const RECORDS: &Meter = &Meter::new("records", |it| it.records);
pub const PAYMENTS: &Meter = &Meter::new("payments", |it| it.payments);
pub const TRANSFERS: &Meter = &Meter::new("transfers", |it| it.transfers).free_for_staff();
pub const DESK_REQUESTS: &Meter = &Meter::new("desk_requests", |it| it.desk_requests);
pub const DESK_BYTES: &Meter = &Meter::new("desk_bytes", |it| it.desk_bytes);
pub const MAILS: &Meter = &Meter::new("mails", |it| it.mails)
    .per_recipient(|it| it.mails_per_recipient)
    .free_for_staff();
pub const TEXTS: &Meter =
    &Meter::new("texts", |it| it.texts).per_recipient(|it| it.texts_per_recipient);
pub const WRONG_CODES: &Meter = &Meter::new("wrong_codes", |it| it.wrong_codes);
pub const PICTURES: &Meter = &Meter::new("pictures", |it| it.pictures);
pub const DRAFTS: &Meter = &Meter::new("drafts", |it| it.drafts);

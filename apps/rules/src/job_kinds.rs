//! The applications' kinds of outbox job.

use crate::domain::message::JobKind;

/// A payment that is under way or may be made.
pub(crate) const PAYMENT: JobKind = JobKind("payment");
pub(crate) const REFUND: JobKind = JobKind("refund");
/// A legally required receipt.
pub(crate) const FISCAL_RECEIPT: JobKind = JobKind("receipt");
pub(crate) const PAYOUT: JobKind = JobKind("payout");
pub(crate) const MAIL: JobKind = JobKind("mail");
/// An update of an event's wallet passes, or a push notification to a browser.
pub(crate) const PHONE: JobKind = JobKind("phone");

/// With the platform's kinds.
pub(crate) const ALL: &[JobKind] = &[
    PAYMENT,
    REFUND,
    FISCAL_RECEIPT,
    PAYOUT,
    MAIL,
    PHONE,
    JobKind::WEBHOOK,
    JobKind::UNKNOWN,
    JobKind::REQUEST,
];

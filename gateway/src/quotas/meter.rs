//! The resources that quotas count. The application declares further ones.

use grid_config::{QuotaLimits, QuotaSettings};

pub(super) const HOUR_S: u64 = 3_600;

/// A counted resource.
#[derive(Clone, Copy, Debug)]
pub struct Meter {
    /// Unique. Errors and metrics show it.
    pub(super) name: &'static str,
    pub(super) limits: fn(&QuotaSettings) -> QuotaLimits,
    pub(super) per_recipient: fn(&QuotaSettings) -> u64,
    pub(super) is_free_for_staff: bool,
}

impl Meter {
    pub const fn new(name: &'static str, limits: fn(&QuotaSettings) -> QuotaLimits) -> Self {
        Self {
            name,
            limits,
            per_recipient: |_| 0,
            is_free_for_staff: false,
        }
    }

    /// For a resource of which the staff's work needs more than any customer does.
    #[must_use]
    pub const fn free_for_staff(mut self) -> Self {
        self.is_free_for_staff = true;
        self
    }

    /// Also limits the messages to one recipient, from all callers.
    #[must_use]
    pub const fn per_recipient(mut self, limit: fn(&QuotaSettings) -> u64) -> Self {
        self.per_recipient = limit;
        self
    }

    pub(crate) fn hourly_for_account(&self, settings: &QuotaSettings) -> u64 {
        let limits = (self.limits)(settings);
        limits
            .account
            .saturating_mul(HOUR_S)
            .div_ceil(limits.period_s)
    }
}

pub(crate) const COMMANDS: &Meter = &Meter::new("commands", |it| it.commands).free_for_staff();
pub(crate) const COMMAND_BYTES: &Meter =
    &Meter::new("command_bytes", |it| it.command_bytes).free_for_staff();
/// Counted for each deployed unit by itself, as is [`UNIT_COMMAND_BYTES`].
pub(crate) const UNIT_COMMANDS: &Meter =
    &Meter::new("unit_commands", |it| it.commands).free_for_staff();
pub(crate) const UNIT_COMMAND_BYTES: &Meter =
    &Meter::new("unit_command_bytes", unit_command_bytes).free_for_staff();

/// Long commands are rare among the built-in ones, but usual in a unit that saves documents.
const fn unit_command_bytes(settings: &QuotaSettings) -> QuotaLimits {
    let mut limits = settings.command_bytes;
    limits.account = limits.account.saturating_mul(64);
    limits.address = limits.address.saturating_mul(128);
    limits.total = limits.total.saturating_mul(1_024);
    limits
}

//! The commands that check a second factor at login, and reset it.

use super::messages::{Account, AccountPart, Change, FactorAttempt, Rejection, SecondFactorReset};
use super::space::{PersonDomain, emit_changed};
use crate::ids::UserId;
use crate::messages::Context;

impl PersonDomain {
    /// A rejection changes nothing but the count of wrong codes.
    pub(super) fn check_factor(
        &mut self,
        context: Context,
        user: UserId,
        mut account: Account,
        attempt: FactorAttempt,
    ) -> Result<(), Rejection> {
        let totp = account
            .totp
            .as_mut()
            .ok_or(Rejection::WrongSecondFactor {})?;
        let wait_s = totp.wait_ms(attempt, context.now()).div_ceil(1_000);
        if wait_s > 0 {
            return Err(Rejection::SlowDown { wait_s });
        }
        let is_accepted = totp.consume(attempt, context.now());
        self.store_account(user, account);
        if !is_accepted {
            return Err(Rejection::WrongSecondFactor {});
        }
        if matches!(attempt, FactorAttempt::Recovery(_)) {
            self.notify_of_change(context, user, AccountPart::RecoveryCodeUsed);
        }
        Ok(())
    }

    /// Also removes passkeys and sessions: the lost device may have both.
    pub(super) fn reset_second_factor(
        &mut self,
        context: Context,
        (user, by): (UserId, UserId),
        mut account: Account,
    ) -> Result<(), Rejection> {
        if !account.has_second_factor() {
            return Ok(());
        }
        // The owner must get the email.
        if !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        account.totp = None;
        account.passkeys.clear();
        account.sessions.clear();
        self.store_account(user, account);
        let part = AccountPart::SecondFactorReset;
        emit_changed(context, user, vec![part.as_str().to_owned()]);
        context.emit(Change::SecondFactorReset(SecondFactorReset { user, by }));
        self.notify_of_change(context, user, part);
        Ok(())
    }
}

//! Conflicts of interest: within one sale, a user is either a bidder or staff, whichever they acted as first.
//!
//! The host and the named staff can never get a paddle, and a bidder cannot be named as either. That leaves managers, who are
//! staff of every sale by their role, and users who were staff earlier.

use uuid::Uuid;

use super::messages::{Command, Done, Rejection};
use super::space::SaleroomDomain;
use super::state::Sale;
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::ids::{Actor, UserId};
use crate::messages::Context;

/// The size of a sale's staff history from which further named staff and hosts are rejected. Managers are still added, so that
/// a host cannot lock them out; the operator decides how many there are.
pub(super) const STAFF_HISTORY_MAX: usize = 1_000;

impl Sale {
    /// The caller as this sale treats them: a manager with a paddle is an ordinary bidder.
    pub(super) fn without_conflict(&self, by: Actor) -> Actor {
        Actor {
            is_manager: by.is_manager && !self.paddles.contains_key(&by.user),
            ..by
        }
    }

    pub(super) fn apply_without_conflict(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<Done, Rejection> {
        if context.feature_level() < LEVEL_ACCESS_CONTROL {
            return self.apply(context, by, command);
        }
        let acting = self.without_conflict(by);
        // Staff have no paddle, so a bid or an invoice that they name is another user's.
        let is_new_staff = (command.is_for_staff()
            || matches!(
                command,
                Command::WithdrawBid(_) | Command::Correct(_) | Command::UseDeposit(_)
            ))
            && self.is_staff(acting)
            && by.user != self.host
            && !self.staff_history.contains(&by.user);
        if is_new_staff && !by.is_manager && self.staff_history.len() >= STAFF_HISTORY_MAX {
            return Err(Rejection::SaleFull {});
        }
        let done = match self.apply(context, acting, command) {
            Err(Rejection::Forbidden(_)) if acting != by => Err(Rejection::Forbidden(
                "you have a paddle in this sale: ask its host or another manager".to_owned(),
            )),
            done => done,
        }?;
        if is_new_staff {
            self.staff_history.insert(by.user);
        }
        self.record_managers_paddle(by);
        Ok(done)
    }

    pub(super) fn record_managers_paddle(&mut self, by: Actor) {
        if by.is_manager
            && let Some(&paddle) = self.paddles.get(&by.user)
        {
            self.bidder_mut(paddle).is_manager = true;
        }
    }
}

/// For managers' commands of other domains that affect a sale.
impl SaleroomDomain {
    pub(crate) fn has_paddle(&self, sale_id: Uuid, user: UserId) -> bool {
        self.sale(sale_id)
            .is_some_and(|sale| sale.paddles.contains_key(&user))
    }

    /// Does nothing if the ID is not a sale's.
    pub(crate) fn record_manager(&mut self, sale_id: Uuid, manager: UserId) {
        self.change(sale_id, |sale| sale.staff_history.insert(manager));
    }
}

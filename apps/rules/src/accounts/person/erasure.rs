//! Erases a user's profile and account.

use grid_core::Slot;

use super::messages::{Change, PersonForgotten, PersonSaved, Rejection};
use super::space::{PersonDomain, has_guest_mail};
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{Actor, UserId};
use crate::messages::Context;
use crate::payments::wallet::WalletDomain;

impl PersonDomain {
    pub(super) fn forget(
        &mut self,
        context: Context,
        by: Actor,
        user: Option<UserId>,
        wallets: &mut WalletDomain,
    ) -> Result<PersonSaved, Rejection> {
        let user = user.unwrap_or(by.user);
        if user != by.user && !by.is_manager {
            return Err(Rejection::Forbidden {});
        }
        // A manager may have to meet a legal deadline, so only the user's own request waits. The balance is then listed as unclaimed.
        let would_lose_money = wallets.has_money(user) && !wallets.is_erased(user);
        if user == by.user && would_lose_money && context.feature_level() >= LEVEL_RECOVERY {
            return Err(Rejection::WalletNotEmpty {});
        }
        if self.account(user).is_some() && !context.may_request() {
            return Err(Rejection::Busy {});
        }
        self.close_account(context, user);
        self.erase(context, user, by.user, wallets);
        Ok(PersonSaved::default())
    }

    pub(super) fn erase(
        &mut self,
        context: Context,
        user: UserId,
        by: UserId,
        wallets: &mut WalletDomain,
    ) {
        // Erasing an unknown user ID must not add to the state.
        if self.person(user).is_some() || wallets.has_used_wallets(user) {
            wallets.set_erased(context, user, true);
        }
        self.backlog.erase(user);
        let keeps_counters = has_guest_mail(context);
        let stored = self.person(user);
        if let Some(stored) = stored.filter(|stored| !keeps_counters || !stored.is_erased()) {
            // Keep the counters: otherwise erasure would reset the limit on codes and make old links valid again.
            let counters = keeps_counters.then(|| stored.after_erasure());
            let slot = self.slots.get_mut(Slot::of(user.0));
            slot.remove(&user);
            if let Some(counters) = counters {
                self.store(user, counters);
            }
            context.emit(Change::Forgotten(PersonForgotten { user, by }));
        }
    }
}

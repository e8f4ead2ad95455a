//! Ticket payments from a wallet: the messages from events.
//!
//! ```text
//!   Reserve ─► available → held ─► the event learns whether the balance was sufficient, and sells the seats
//!   Take    ─► held → sales           Release ─► held → available
//!   PayBack ─► sales → available ─► the event learns whether the wallet had room
//! ```
//!
//! Invariant: only money that is held for an order is taken or released for it. A message for a larger amount moves the held amount, and
//! a message about an unknown order moves nothing.

use grid_core::PartitionMessage;
use uuid::Uuid;

use super::books::Account;
use super::messages::{Movement, ORDERS_RESERVED_MAX};
use super::space::{Booking, WalletDomain, check_amount};
use super::state::Reserved;
use crate::ids::{HoldId, UserId};
use crate::messages::{Context, answer};
use crate::money::Money;
use crate::ticketing::order::messages::WalletNotice;

impl WalletDomain {
    /// Sets money aside for an order, if there is enough.
    pub(super) fn reserve(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        order_id: HoldId,
        money: Money,
    ) {
        let user = UserId(message.to);
        let reserved = self
            .find_person(user)
            .map_or(0, |person| person.reserved.len());
        let is_covered = reserved < ORDERS_RESERVED_MAX
            && check_amount("money", money).is_ok()
            && self.check_funds(user, money).is_ok();
        if is_covered {
            let reserved = Reserved { order_id, money };
            self.person_mut(user).reserved.push(reserved);
            let accounts = (Account::Available, Account::Held);
            let booking = Booking::new(Movement::TicketsHeld, order_id.0, money, accounts);
            self.book(context, user, booking);
        }
        answer(
            context,
            message,
            WalletNotice::Reserved {
                order_id,
                is_there: is_covered,
            },
        );
    }

    /// Moves the money held for an order to its destination account.
    pub(super) fn settle(
        &mut self,
        context: Context,
        user: UserId,
        (order_id, money): (HoldId, Money),
        (movement, to): (Movement, Account),
    ) {
        let minor = self.take_reserved(user, order_id, money);
        if minor > 0 {
            let accounts = (Account::Held, to);
            let booking = Booking::new(movement, order_id.0, money.with(minor), accounts);
            self.book(context, user, booking);
        }
    }

    /// Removes up to `money` from an order's hold, and returns the removed amount.
    fn take_reserved(&mut self, user: UserId, order_id: HoldId, money: Money) -> i64 {
        let is_for_order =
            |hold: &Reserved| hold.order_id == order_id && hold.money.currency == money.currency;
        let known = self.find_person(user);
        if !known.is_some_and(|person| person.reserved.iter().any(is_for_order)) {
            return 0;
        }
        let reserved = &mut self.person_mut(user).reserved;
        let mut left = money.minor.max(0);
        for hold in reserved.iter_mut().filter(|hold| is_for_order(hold)) {
            let part = left.min(hold.money.minor);
            hold.money.minor -= part;
            left -= part;
        }
        reserved.retain(|hold| hold.money.minor > 0);
        money.minor.max(0) - left
    }

    /// Credits a ticket refund to the wallet, if it has room.
    pub(super) fn pay_back(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        (order_id, refund_id): (HoldId, Uuid),
        money: Money,
    ) {
        let user = UserId(message.to);
        let is_taken = check_amount("money", money).is_ok() && self.has_room(user, money);
        if is_taken {
            let accounts = (Account::Sales, Account::Available);
            let booking = Booking::new(Movement::TicketsRefunded, refund_id, money, accounts);
            self.book(context, user, booking);
        }
        let paid_back = WalletNotice::PaidBack {
            order_id,
            refund_id,
            is_taken,
        };
        answer(context, message, paid_back);
    }
}

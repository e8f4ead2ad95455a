//! Money gifts, which are held in the sender's wallet until they are accepted or returned.

use uuid::Uuid;

use super::books::Account;
use super::messages::{Movement, Notice, Rejection};
use super::space::{Booking, WalletDomain, check_amount};
use crate::ids::UserId;
use crate::messages::{Context, write};
use crate::money::Money;

impl WalletDomain {
    /// Sets money aside for a gift. A rejection changes nothing.
    pub(crate) fn hold_gift(
        &mut self,
        context: Context,
        from: UserId,
        gift_id: Uuid,
        money: Money,
    ) -> Result<(), Rejection> {
        check_amount("money", money)?;
        self.check_funds(from, money)?;
        self.person_mut(from).offered.insert(gift_id, money);
        let accounts = (Account::Available, Account::Held);
        let booking = Booking::new(Movement::GiftHeld, gift_id, money, accounts);
        self.book(context, from, booking);
        Ok(())
    }

    pub(crate) fn release_gift(&mut self, context: Context, from: UserId, gift_id: Uuid) {
        if let Some(money) = self.take_offered(from, gift_id) {
            let accounts = (Account::Held, Account::Available);
            let booking = Booking::new(Movement::GiftReleased, gift_id, money, accounts);
            self.book(context, from, booking);
        }
    }

    pub(crate) fn send_gift(&mut self, context: Context, (from, to): (UserId, UserId), id: Uuid) {
        let Some(money) = self.take_offered(from, id) else {
            return;
        };
        let accounts = (Account::Held, Account::Clearing);
        let booking = Booking {
            with: Some(to),
            ..Booking::new(Movement::Sent, id, money, accounts)
        };
        self.book(context, from, booking);
        let credit = Notice::Credit {
            movement_id: id,
            money,
            note: None,
        };
        write(context, (from.0, to.0), credit);
    }

    fn take_offered(&mut self, from: UserId, gift_id: Uuid) -> Option<Money> {
        self.find_person(from)?;
        self.person_mut(from).offered.remove(&gift_id)
    }
}

//! Quotes and currency exchanges.

use uuid::Uuid;

use super::books::Account;
use super::messages::{Done, Moved, Movement, QUOTE_TTL_MS, QUOTES_MAX, Quote, Quoted, Rejection};
use super::space::{Booking, WalletDomain, check_amount, invalid};
use super::state::{StoredPayment, StoredQuote};
use crate::feature_level::LEVEL_PAYMENT_TRACKING;
use crate::ids::UserId;
use crate::messages::Context;

impl WalletDomain {
    pub(super) fn quote(
        &mut self,
        context: Context,
        by: UserId,
        command: Quote,
    ) -> Result<Done, Rejection> {
        let Quote { sell, buy, rate } = command;
        check_amount("sell", sell)?;
        if sell.currency == buy {
            return Err(invalid("buy: another currency"));
        }
        let rate = rate.ok_or_else(|| invalid("buy: there is no rate for these currencies"))?;
        let Some(buy) = rate.exchange(sell, buy) else {
            return Err(invalid(
                "sell: an amount that is worth something, and not too much",
            ));
        };
        let evicted = self.oldest_unused(context, by)?;
        let quoted = Quoted {
            quote_id: context.mint_id(),
            sell,
            buy,
            expires_at: (context.now() + QUOTE_TTL_MS).into(),
        };
        let now = context.now().into();
        let quotes = &mut self.person_mut(by).quotes;
        let stays = |stored: &StoredQuote| Some(stored.quoted.quote_id) != evicted;
        quotes.retain(|stored| stored.quoted.expires_at > now && stays(stored));
        quotes.push(StoredQuote {
            quoted: quoted.clone(),
            rate,
        });
        Ok(Done::Quoted(quoted))
    }

    /// The quote to replace if the user has the maximum number.
    fn oldest_unused(&self, context: Context, by: UserId) -> Result<Option<Uuid>, Rejection> {
        let Some(person) = self.find_person(by) else {
            return Ok(None);
        };
        let now = context.now().into();
        let unexpired = || {
            person
                .quotes
                .iter()
                .filter(|stored| stored.quoted.expires_at > now)
        };
        if unexpired().count() < QUOTES_MAX {
            return Ok(None);
        }
        let is_unused = |quote_id: &Uuid| {
            let relies =
                |stored: &StoredPayment| stored.is_active() && stored.quote_id == Some(*quote_id);
            context.feature_level() < LEVEL_PAYMENT_TRACKING || !person.payments.iter().any(relies)
        };
        let unused = unexpired()
            .map(|stored| stored.quoted.quote_id)
            .find(is_unused);
        unused.map(Some).ok_or_else(|| {
            invalid(
                "sell: your open payments rely on all the quotes that you may have: end one of them, or ask again in \
                 five minutes",
            )
        })
    }

    /// The position of an unexpired quote among the user's quotes.
    pub(super) fn valid_quote(
        &self,
        context: Context,
        by: UserId,
        quote_id: Uuid,
    ) -> Result<usize, Rejection> {
        let now = context.now().into();
        let is_valid = |stored: &StoredQuote| {
            stored.quoted.quote_id == quote_id && stored.quoted.expires_at > now
        };
        let quotes = self.find_person(by).map(|person| person.quotes.as_slice());
        let index = quotes.and_then(|quotes| quotes.iter().position(is_valid));
        index.ok_or(Rejection::QuoteEnded {})
    }

    /// Exchanges money at a quote, and consumes the quote.
    pub(super) fn exchange(
        &mut self,
        context: Context,
        by: UserId,
        quote_id: Uuid,
    ) -> Result<Done, Rejection> {
        let index = self.valid_quote(context, by, quote_id)?;
        let StoredQuote { quoted, rate } = self.person_mut(by).quotes[index].clone();
        self.check_funds(by, quoted.sell)?;
        if !self.has_room(by, quoted.buy) {
            return Err(invalid("quote_id: the wallet cannot hold that much"));
        }
        self.person_mut(by).quotes.remove(index);
        let debit = (Account::Available, Account::Position);
        let credit = (Account::Position, Account::Available);
        let mut book = |money, accounts| {
            let booking = Booking {
                rate: Some(rate),
                ..Booking::new(Movement::Exchanged, quote_id, money, accounts)
            };
            self.book(context, by, booking)
        };
        Ok(Done::Moved(Moved {
            movement_id: quote_id,
            wallets: vec![book(quoted.sell, debit), book(quoted.buy, credit)],
        }))
    }
}

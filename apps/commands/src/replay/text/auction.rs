//! Describes an auction's steps: time, time to the close, bidder, action and prices.

use std::fmt::Write as _;

use app_rules::UserId;
use app_rules::auctions::auction::{Change, NewAuction, NotSoldReason, Outcome};
use app_rules::auctions::saleroom::Invoice;
use cli_platform::common::time_format;
use cli_shared::output::with_commas;
use grid_core::Timestamp;

use super::invoices::Invoices;

/// The state of an auction during a text replay.
pub(super) struct AuctionText {
    terms: NewAuction,
    is_private: bool,
    end_time: Timestamp,
    reserve_was_met: bool,
    invoices: Invoices,
}

impl AuctionText {
    pub(super) fn new(terms: &NewAuction, is_private: bool) -> Self {
        Self {
            end_time: terms.end_time,
            terms: terms.clone(),
            is_private,
            reserve_was_met: false,
            invoices: Invoices::default(),
        }
    }

    fn amount(&self, minor: i64) -> String {
        self.terms.currency.format_amount(minor)
    }

    /// The auction's terms and the column headers.
    pub(super) fn heading(&self, host: UserId) -> String {
        let terms = &self.terms;
        let mut text = format!("{}\nauction {}", terms.title, terms.auction_id);
        if self.is_private {
            let _ = write!(text, ", host {host}");
        }
        let _ = write!(
            text,
            "\nfrom {} {}",
            self.amount(terms.starting_price),
            self.terms.currency.code()
        );
        match terms.reserve_price {
            Some(reserve) if self.is_private => {
                let _ = write!(text, ", reserve {}", self.amount(reserve));
            }
            Some(_) => text.push_str(", with a reserve"),
            None => text.push_str(", without a reserve"),
        }
        if let Some(estimate) = terms.item.estimate() {
            let (low, high) = (self.amount(estimate.low), self.amount(estimate.high));
            let _ = write!(text, ", estimated at {low} to {high}");
        }
        let _ = write!(
            text,
            ", from {} to {}",
            time_format::full(terms.start_time),
            time_format::full(terms.end_time)
        );
        if let Some(rule) = terms.soft_close {
            let _ = write!(
                text,
                ", a bid in the last {} s moves the end to {} s after it",
                rule.window_ms / 1_000,
                rule.extend_ms / 1_000
            );
        }
        for (name, value) in terms
            .item
            .details()
            .iter()
            .flat_map(|details| details.texts())
        {
            let _ = write!(text, "\n{name}: {value}");
        }
        let _ = write!(
            text,
            "\n\n{:<24}  {:>17}  {:<11} what",
            "time", "to the close", "who"
        );
        text
    }

    fn step(&self, at: Timestamp, who: &str, what: &str) -> String {
        format!(
            "{}  {:>17}  {who:<11} {what}",
            time_format::full(at),
            time_format::offset(at, self.end_time)
        )
    }

    fn append_user(&self, text: &mut String, user: UserId) {
        if self.is_private {
            let _ = write!(text, "  ({user})");
        }
    }

    /// A change as a line; `None` for one that is not about the auction itself.
    pub(super) fn line(&mut self, at: Timestamp, change: &Change) -> Option<String> {
        Some(match change {
            Change::ItemCreated { .. } | Change::AuctionCreated { .. } => return None,
            Change::AuctionStarted { .. } => self.step(at, "", "opens"),
            Change::BidPlaced {
                bidder,
                alias,
                amount,
                minimum_next,
                bids,
                reserve_met,
                ..
            } => {
                let mut what = format!(
                    "bids {}  next {}  {}",
                    self.amount(*amount),
                    self.amount(*minimum_next),
                    count(*bids, "bid")
                );
                if *reserve_met && !self.reserve_was_met && self.terms.reserve_price.is_some() {
                    what.push_str("  reserve met");
                }
                self.reserve_was_met = *reserve_met;
                self.append_user(&mut what, *bidder);
                self.step(at, &alias_of(*alias), &what)
            }
            Change::BidWithdrawn {
                bidder,
                alias,
                current_price,
                minimum_next,
                bids,
                ..
            } => {
                let leads = current_price.map_or("no bidder leads".to_owned(), |price| {
                    format!("{} leads", self.amount(price))
                });
                // The next bid reports again whether the reserve is met.
                self.reserve_was_met = false;
                let mut what = format!(
                    "withdraws a bid  {leads}  next {}  {}",
                    self.amount(*minimum_next),
                    count(*bids, "bid")
                );
                self.append_user(&mut what, *bidder);
                self.step(at, &alias_of(*alias), &what)
            }
            Change::AuctionExtended {
                end_time,
                extensions,
                ..
            } => {
                self.end_time = *end_time;
                let what = format!(
                    "the end moves to {}  extension {extensions}",
                    time_format::full(*end_time)
                );
                self.step(at, "", &what)
            }
            Change::AuctionEnded { outcome, .. } => self.ended(at, outcome),
            Change::AuctionCancelled { .. } => self.step(at, "", "is cancelled"),
        })
    }

    /// Describes the change to the winner's invoice, if any.
    pub(super) fn invoice(&mut self, at: Timestamp, invoice: &Invoice) -> Option<String> {
        let what = self.invoices.describe_change(invoice)?;
        Some(self.step(at, "the winner", &what))
    }

    fn ended(&self, at: Timestamp, outcome: &Outcome) -> String {
        match outcome {
            Outcome::Sold {
                winner,
                alias,
                amount,
                ..
            } => {
                let currency = self.terms.currency;
                let code = currency.code();
                let mut what =
                    format!("the hammer falls: sold for {} {code}", self.amount(*amount));
                self.append_user(&mut what, *winner);
                self.step(at, &alias_of(*alias), &what)
            }
            Outcome::NotSold { reason } => {
                let why = match reason {
                    NotSoldReason::NoBids => "no bids",
                    NotSoldReason::ReserveNotMet => "the reserve was not met",
                    NotSoldReason::Passed => "the host passed",
                };
                self.step(at, "", &format!("ends unsold: {why}"))
            }
        }
    }
}

/// The public alias, as clients get it.
pub(crate) fn alias_of(number: u32) -> String {
    format!("bidder-{number}")
}

/// `1 bid`, `2 bids`.
pub(in crate::replay) fn count(number: u32, what: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{} {what}{plural}", with_commas(number.into()))
}

//! Describes the steps of a sale with lots: time, lot, paddle, action, and the reason for the price.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use app_rules::UserId;
use app_rules::auctions::saleroom::{
    Change, Closing, Correction, CorrectionKind, DepositState, LotEvent, LotListed, LotNow,
    LotState, LotStep, Paddle, PriceReason, PromoterDraw, SaleSet, SaleStage, Settlement,
};
use cli_platform::common::time_format;
use grid_core::Timestamp;

use super::invoices::Invoices;
use super::live;

/// The state of a sale during a text replay. It grows with the number of lots, paddles and invoices, not with the number of steps.
pub(super) struct SaleText {
    is_private: bool,
    /// Whether a single lot is replayed, in which case registrations are omitted.
    is_of_one_lot: bool,
    stage: SaleStage,
    users: BTreeMap<u32, UserId>,
    ends: BTreeMap<u32, Timestamp>,
    invoices: Invoices,
}

impl SaleText {
    pub(super) fn new(is_private: bool, is_of_one_lot: bool) -> Self {
        Self {
            is_private,
            is_of_one_lot,
            stage: SaleStage::Draft,
            users: BTreeMap::new(),
            ends: BTreeMap::new(),
            invoices: Invoices::default(),
        }
    }

    /// The sale's title and the column headers.
    pub(super) fn heading(&self, sale: &SaleSet) -> String {
        let terms = &sale.terms;
        let mut text = format!("{}\nsale {}", terms.title, sale.sale_id);
        if self.is_private {
            let _ = write!(text, ", host {}", sale.host);
        }
        let _ = write!(
            text,
            "\n\n{:<24}  {:>17}  {:>4}  {:<13} what",
            "time", "to the close", "lot", "who"
        );
        text
    }

    /// Formats a change event; `None` if it adds no information.
    pub(super) fn line(&mut self, at: Timestamp, change: &Change) -> Option<String> {
        let (lot, paddle, what) = match change {
            Change::Set(sale) => (None, None, self.stage_change(sale)?),
            Change::Listed(listed) => (Some(listed.lot), None, self.listed(listed)),
            Change::Opened(status) if status.now.live.is_some() => {
                (Some(status.now.lot), None, "waits for the clerk".to_owned())
            }
            Change::Opened(opened) => {
                self.ends.insert(opened.now.lot, opened.now.ends_at.0);
                let what = format!("is to end at {}", time_format::full(opened.now.ends_at.0));
                (Some(opened.now.lot), None, what)
            }
            Change::Step(step) => {
                let buyer = step.now.leader.filter(|_| step.event == LotEvent::Ended);
                let buyer = buyer.filter(|_| step.now.state == LotState::Sold);
                (Some(step.now.lot), step.paddle.or(buyer), self.step(step)?)
            }
            Change::Drawn(draw) => (None, None, promoter_draw(draw)),
            Change::Paddle(paddle) => (None, Some(paddle.paddle), self.paddle(paddle)?),
            Change::Invoice(invoice) => (
                None,
                Some(invoice.paddle),
                self.invoices.describe_change(invoice)?,
            ),
            Change::Settled(settled) if self.is_private => {
                (Some(settled.lot), None, settlement(settled))
            }
            Change::Corrected(correction) => (
                correction.lot(),
                correction.paddle,
                self.correction(correction)?,
            ),
            Change::Statement(statement) if self.is_private => {
                let what = format!(
                    "consignor {} gets statement {} over {}",
                    statement.consignor, statement.reference, statement.proceeds
                );
                (None, None, what)
            }
            Change::Payout(payout) if self.is_private => (
                None,
                None,
                format!("consignor {} is paid {}", payout.consignor, payout.amount),
            ),
            Change::Clerk(acted) => (
                acted.lot,
                acted.request.paddle,
                live::clerk_action(acted, self.is_private),
            ),
            Change::LiveBid(bid) => (
                Some(bid.lot),
                Some(bid.paddle),
                live::online_bid(bid, self.is_private),
            ),
            Change::Ring(ring) => (None, None, live::message(ring, at)?),
            Change::Recorded(segment) => (None, None, live::segment(segment)),
            Change::Settled(_)
            | Change::Statement(_)
            | Change::Payout(_)
            | Change::Changed(_)
            | Change::Committed(_)
            | Change::Sealed(_)
            | Change::Own(_) => return None,
        };
        Some(self.columns(at, lot, paddle, &what))
    }

    fn columns(&self, at: Timestamp, lot: Option<u32>, paddle: Option<u32>, what: &str) -> String {
        let end = lot.and_then(|lot| self.ends.get(&lot));
        let person = paddle.and_then(|paddle| self.users.get(&paddle));
        let person = person.filter(|_| self.is_private);
        let (first, rest) = what.split_at(what.find('\n').unwrap_or(what.len()));
        format!(
            "{}  {:>17}  {:>4}  {:<13} {first}{}{rest}",
            time_format::full(at),
            end.map_or_else(String::new, |end| time_format::offset(at, *end)),
            lot.map_or_else(String::new, |lot| lot.to_string()),
            paddle.map_or_else(String::new, |paddle| format!("paddle {paddle}")),
            person.map_or_else(String::new, |user| format!("  ({user})")),
        )
    }

    fn stage_change(&mut self, sale: &SaleSet) -> Option<String> {
        if std::mem::replace(&mut self.stage, sale.stage) == sale.stage {
            return None;
        }
        let mut what = match sale.stage {
            SaleStage::Draft => return None,
            SaleStage::Open => format!(
                "the sale is published; a timed lot ends no sooner than {} s after its last bid",
                sale.terms.extension_s
            ),
            SaleStage::Ended => "the sale has ended".to_owned(),
            SaleStage::Cancelled => "the sale is cancelled".to_owned(),
        };
        if let Some(promotion) = &sale.promotion {
            let _ = match &promotion.seed {
                Some(seed) => write!(what, "; the promoter's seed was {seed}"),
                None => write!(
                    what,
                    "; the promoter's seed has the hash {}",
                    promotion.seed_hash
                ),
            };
        }
        Some(what)
    }

    fn listed(&self, LotListed { about, .. }: &LotListed) -> String {
        let mut what = format!(
            "is listed as {}: {}, from {}",
            about.label, about.title, about.start
        );
        what.push_str(match about.closing {
            Closing::Timed => "",
            Closing::Silent => ", silent",
            Closing::Live => ", live",
        });
        if let Some(seller) = about.seller.filter(|_| self.is_private) {
            let _ = write!(what, "  (seller {seller})");
        }
        what
    }

    /// Only the private form has corrections, because they reveal when a reserve was lowered.
    fn correction(&self, correction: &Correction) -> Option<String> {
        let (number, fields) = (correction.number.unwrap_or(0), correction.fields.iter());
        let what = match correction.kind {
            CorrectionKind::Lot => format!(
                "corrects {}",
                fields
                    .map(|field| field.as_str())
                    .collect::<Vec<_>>()
                    .join(", ")
            ),
            CorrectionKind::Offer => "offers it to its best bidder".to_owned(),
            CorrectionKind::Postponement => "postpones the sale".to_owned(),
            CorrectionKind::Cancellation => "cancels the sale".to_owned(),
            CorrectionKind::Issuer => "corrects the issuer".to_owned(),
            CorrectionKind::Bank => "changes the bank account".to_owned(),
            CorrectionKind::Consignor => format!("changes the terms of consignor {number}"),
            CorrectionKind::Exemption => format!("changes the tax exemption of paddle {number}"),
            CorrectionKind::Invoice => format!("replaces invoice {number}"),
            CorrectionKind::DueDate => format!("moves the due date of invoice {number}"),
            CorrectionKind::Payment => format!("records a payment or refund for invoice {number}"),
            CorrectionKind::Buyer => "changes its buyer".to_owned(),
            CorrectionKind::AfterSale => "sells it after the bidding".to_owned(),
            CorrectionKind::BelowReserve => "sells it below its reserve".to_owned(),
            CorrectionKind::WrittenBid => "enters a written bid".to_owned(),
            CorrectionKind::BidWithdrawal => "withdraws a bid".to_owned(),
            CorrectionKind::SimilarAccount => {
                "registers with the details of somebody else".to_owned()
            }
            CorrectionKind::PaddleNumber => "chooses the paddle's number".to_owned(),
            CorrectionKind::EarlyInvoice => format!("issues invoice {number} early"),
            CorrectionKind::Credit => format!("takes lots off invoice {number}"),
            CorrectionKind::PaymentReversal => format!("reverses an entry of invoice {number}"),
            CorrectionKind::DepositReversal => format!("takes the deposit off invoice {number}"),
            CorrectionKind::NoteReversal => format!("removes a note from invoice {number}"),
            CorrectionKind::Repayment => format!("records a repayment by consignor {number}"),
            CorrectionKind::PayoutReversal => format!("reverses an entry of consignor {number}"),
        };
        let reason = correction
            .reason
            .as_ref()
            .map_or_else(String::new, |reason| format!(": {reason:?}"));
        self.is_private
            .then(|| format!("the staff {what}{reason}  ({})", correction.by))
    }

    fn paddle(&mut self, paddle: &Paddle) -> Option<String> {
        let is_new = self.users.insert(paddle.paddle, paddle.user).is_none();
        if self.is_of_one_lot || !(is_new || self.is_private) {
            return None;
        }
        let mut what = if is_new { "registers" } else { "registered" }.to_owned();
        if self.is_private {
            let deposit = match paddle.deposit {
                DepositState::NotNeeded => "not needed",
                DepositState::Asked | DepositState::Paying => "awaited",
                DepositState::InWallet => "held by the wallet",
                DepositState::OnCard => "held by a card",
                DepositState::Charged => "charged",
                DepositState::Failed => "not left",
                DepositState::Returned => "returned",
                DepositState::Forfeited => "forfeited",
                DepositState::Applied => "counted towards an invoice",
            };
            let _ = write!(what, ": deposit {deposit}");
            if let Some(limit) = paddle.limit {
                let _ = write!(what, ", limit {limit}");
            }
        }
        Some(what)
    }

    fn step(&mut self, step: &LotStep) -> Option<String> {
        let now = &step.now;
        let before = match now.live {
            // A live lot has no end to count down to.
            Some(_) => self.ends.remove(&now.lot),
            None => self.ends.insert(now.lot, now.ends_at.0),
        };
        let price = now
            .price
            .map_or_else(String::new, |price| price.to_string());
        let amount = step
            .amount
            .map_or_else(String::new, |own| format!(" {own}"));
        let mut what = match (step.event, now.state) {
            // The line for the lot's listing already covers this change.
            (LotEvent::Changed, _) if before == Some(now.ends_at.0) => return None,
            (LotEvent::Changed, _) => "is changed".to_owned(),
            (LotEvent::Added, _) => "is added".to_owned(),
            (LotEvent::Bid, _) => format!("bids{amount}: {}", leading_bid(now)),
            (LotEvent::BidWithdrawn, _) => format!("has the bid withdrawn: {}", leading_bid(now)),
            (LotEvent::Doubled, _) => {
                format!("has the bid doubled, to{amount}: {}", leading_bid(now))
            }
            (LotEvent::EndedLate, _) => "could not be ended on time, and goes on".to_owned(),
            (LotEvent::Ended, LotState::Sold) => format!("the hammer falls: sold for {price}"),
            (LotEvent::Ended, _) if now.leader.is_none() => "ends unsold: no bids".to_owned(),
            (LotEvent::Ended, _) => "ends unsold: the reserve was not met".to_owned(),
            (LotEvent::HeldBack, _) => "is held back".to_owned(),
            (LotEvent::Released, _) => "takes bids again".to_owned(),
            (LotEvent::Withdrawn, _) => "is withdrawn by the auction house".to_owned(),
            (LotEvent::Unpaid, _) => "was not paid for".to_owned(),
            (LotEvent::SecondOffer, _) => format!("takes the second offer, for {price}"),
            (LotEvent::BuyerChanged, _) => format!("becomes its buyer, for {price}"),
            (LotEvent::SoldAfterwards, _) => format!("buys it after the bidding, for {price}"),
            (LotEvent::Called, _) => "is opened by the clerk".to_owned(),
            (LotEvent::Skipped, _) => "is skipped".to_owned(),
            (LotEvent::AskChanged, _) => format!("the clerk asks for {}", now.ask?),
            (LotEvent::FairWarning, _) => match now.live.and_then(|live| live.hammer_from) {
                Some(from) => format!(
                    "fair warning: no hammer before {}",
                    time_format::full(from.0)
                ),
                None => "fair warning".to_owned(),
            },
            (LotEvent::Paused, _) => "is paused".to_owned(),
            (LotEvent::Resumed, _) => "is resumed".to_owned(),
            (LotEvent::Undone, _) => format!("the clerk's undo: {}", leading_bid(now)),
            (LotEvent::Reopened, _) => format!("is reopened: {}", leading_bid(now)),
        };
        if now.live.is_some() {
            let _ = write!(what, "  [step {}]", now.step);
        } else if now.state == LotState::Open && before != Some(now.ends_at.0) {
            let _ = write!(what, "; it ends at {}", time_format::full(now.ends_at.0));
        }
        Some(what)
    }
}

/// Describes the leading paddle, the price, and the reason for that price.
fn leading_bid(now: &LotNow) -> String {
    let (Some(leader), Some(price), Some(why)) = (now.leader, now.price, now.why) else {
        return "no bidder leads".to_owned();
    };
    let why = match why {
        PriceReason::Agreed => "as agreed",
        PriceReason::Start => "the start",
        PriceReason::Bid | PriceReason::SecondOffer => "their own bid",
        PriceReason::AboveNext => "at most a step above the next bid",
        PriceReason::Earlier => "the earlier of equal bids",
        PriceReason::Reserve => "the reserve",
        PriceReason::Doubled => "with the promoter's part",
    };
    let reserve = match now.reserve_met {
        Some(false) => ", below the reserve",
        Some(true) | None => "",
    };
    format!("paddle {leader} leads at {price}, {why}{reserve}")
}

fn promoter_draw(draw: &PromoterDraw) -> String {
    let what = match draw.doubled {
        Some([lot, paddle]) => format!("that of paddle {paddle} for lot {lot}"),
        None => "none".to_owned(),
    };
    format!(
        "the promoter's draw {} doubles {what}; bids to choose from: {}",
        draw.draw, draw.bids
    )
}

fn settlement(settled: &Settlement) -> String {
    let (verb, way) = match settled.is_reversed {
        true => ("is reversed", "from"),
        false => ("is settled", "to"),
    };
    format!(
        "{verb}: {} {way} the seller, {} {way} the auction house, {} of tax",
        settled.proceeds, settled.fees, settled.tax
    )
}

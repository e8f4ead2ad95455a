//! Describes the change events that only live lots have: online bids, clerk actions, messages and recordings.

use std::fmt::Write as _;

use app_rules::auctions::saleroom::{
    ClerkActed, ClerkAction, LiveBidOutcome, LiveBidRecorded, Recording, RingChanged,
};
use cli_platform::common::time_format;
use grid_core::Timestamp;

pub(super) fn online_bid(bid: &LiveBidRecorded, is_private: bool) -> String {
    let outcome = match bid.outcome {
        LiveBidOutcome::Accepted => "accepted",
        LiveBidOutcome::BelowAsk => "rejected, below the ask",
        LiveBidOutcome::NotOpen => "rejected, the lot is not open",
        LiveBidOutcome::Paused => "rejected, the lot is paused",
        LiveBidOutcome::LeadingAlready => "rejected, already leading",
        LiveBidOutcome::OverLimit if is_private => "rejected, over the limit",
        LiveBidOutcome::OverLimit => "rejected",
    };
    format!(
        "offers {} online: {outcome}; received at {}, the bidder had seen step {}, the lot was at step {}",
        bid.amount,
        time_format::full(bid.received_at.0),
        bid.seen_step,
        bid.found_step
    )
}

pub(super) fn clerk_action(acted: &ClerkActed, is_private: bool) -> String {
    let action = match acted.request.action {
        ClerkAction::Open => "opened the lot",
        ClerkAction::Skip => "skipped the lot",
        ClerkAction::FloorBid => "entered a floor bid",
        ClerkAction::PhoneBid => "entered a phone bid",
        ClerkAction::SetAsk => "set an ask",
        ClerkAction::SetIncrement if acted.request.amount.is_none() => "reset the increment",
        ClerkAction::SetIncrement => "set an increment",
        ClerkAction::FairWarning => "gave fair warning",
        ClerkAction::Pause => "paused the lot",
        ClerkAction::Resume => "resumed the lot",
        ClerkAction::Sell => "sold the lot",
        ClerkAction::Pass => "passed the lot",
        ClerkAction::Undo => "used undo",
        ClerkAction::Reopen => "reopened the lot",
        ClerkAction::EndSale => "ended the sale",
        ClerkAction::KeepOpen => "kept the sale open",
    };
    let mut text = format!("the clerk of ring {} {action}", acted.request.ring);
    if let Some(amount) = acted.request.amount {
        let _ = write!(text, " of {amount}");
    }
    if is_private {
        let _ = write!(text, "  (clerk {})", acted.by);
    }
    text
}

/// `None` unless the message is new: the change event repeats it whenever another notice changes.
pub(super) fn message(changed: &RingChanged, at: Timestamp) -> Option<String> {
    let message = changed.notices.message.as_ref()?;
    let ring = changed.ring;
    (message.at.0 == at).then(|| format!("message in ring {ring}: {}", message.text))
}

pub(super) fn segment(segment: &Recording) -> String {
    format!(
        "ring {} was recorded from {} to {}: {}, SHA-256 {}",
        segment.ring,
        time_format::full(segment.started_at.0),
        time_format::full(segment.ended_at.0),
        segment.file,
        segment.sha256
    )
}

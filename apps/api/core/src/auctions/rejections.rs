//! Maps an auction's rejections to the protocol's error codes.

use app_rules::Currency;
use app_rules::auctions::auction;
use gateway::{Detail, ErrorCode, Failure};

use crate::convert::status;
use crate::protocol::codes;

/// Converts an auction's rejection. Without a currency, amounts are left out.
pub(crate) fn auction_rejection(
    rejection: &auction::Rejection,
    currency: Option<Currency>,
) -> Failure {
    use auction::Rejection;

    let code = match rejection {
        Rejection::AuctionNotFound | Rejection::ItemNotFound | Rejection::BidNotFound => {
            ErrorCode::NotFound
        }
        Rejection::IdInUse => ErrorCode::IdempotencyConflict,
        Rejection::ItemAlreadyOnAuction { .. } => codes::ITEM_ALREADY_ON_AUCTION,
        Rejection::NotOpen { .. } | Rejection::NotScheduled { .. } | Rejection::TooManyBids => {
            codes::AUCTION_NOT_OPEN
        }
        Rejection::BidTooLow { .. } => codes::BID_TOO_LOW,
        Rejection::OwnBidLeads => codes::OWN_BID_LEADS,
        Rejection::Forbidden | Rejection::HostMayNotBid | Rejection::WithdrawalForbidden => {
            ErrorCode::Forbidden
        }
        Rejection::Invalid(_) => ErrorCode::BadRequest,
        Rejection::Damaged { .. } => ErrorCode::Internal,
    };
    let mut failure = Failure::new(code, rejection.to_string());
    failure.detail = match rejection {
        Rejection::BidTooLow { minimum } => currency
            .map(|currency| Detail::Text("minimum", currency.format_amount(*minimum).into())),
        Rejection::NotOpen { status: now } | Rejection::NotScheduled { status: now } => {
            Some(Detail::Text("status", status(*now).into()))
        }
        Rejection::ItemAlreadyOnAuction { auction_id } => {
            Some(Detail::Text("auction_id", auction_id.0.to_string().into()))
        }
        _ => None,
    };
    failure
}

#[cfg(test)]
mod tests {
    use app_rules::AuctionId;
    use uuid::Uuid;

    use super::*;

    fn code_and_detail(rejection: &auction::Rejection) -> (ErrorCode, String) {
        let failure = auction_rejection(rejection, Currency::from_code("EUR"));
        let detail = serde_json::to_string(&failure.detail).expect("plain");
        (failure.code, detail)
    }

    #[test]
    fn rejections_keep_their_machine_readable_details() {
        let low = auction::Rejection::BidTooLow { minimum: 15_100 };
        let minimum = r#"{"minimum":"151.00"}"#.to_owned();
        assert_eq!(code_and_detail(&low), (codes::BID_TOO_LOW, minimum));
        let busy = auction::Rejection::ItemAlreadyOnAuction {
            auction_id: AuctionId(Uuid::nil()),
        };
        assert_eq!(code_and_detail(&busy).0, codes::ITEM_ALREADY_ON_AUCTION);
        let ended = auction::Rejection::NotOpen {
            status: auction::Status::Ended,
        };
        let status = r#"{"status":"ended"}"#.to_owned();
        assert_eq!(code_and_detail(&ended), (codes::AUCTION_NOT_OPEN, status));
    }
}

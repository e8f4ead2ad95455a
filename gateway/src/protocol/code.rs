//! The stable error codes, the same over HTTP and WebSocket.

/// Replaces `rate_limited` when a quota is used up. Client libraries treat it like a domain's code, and do not retry.
pub(crate) const QUOTA_EXCEEDED: &str = "quota_exceeded";

/// The codes that are not an [`ErrorCode`].
#[cfg(test)]
pub(crate) fn own_codes() -> Vec<&'static str> {
    [
        &[QUOTA_EXCEEDED][..],
        &app_rules::domains::REJECTION_CODES,
        &crate::api::units::CODES,
    ]
    .concat()
}

/// A machine-readable error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorCode {
    BadRequest,
    Unauthenticated,
    Forbidden,
    NotFound,
    BidTooLow,
    AuctionNotOpen,
    OwnBidLeads,
    ItemAlreadyOnAuction,
    SeatTaken,
    HoldExpired,
    HoldNotFound,
    TooManySeats,
    NotEnoughSeats,
    OnSaleClosed,
    WaitingRoomRequired,
    WaitingRoomFull,
    WaitingRoomState,
    SoldOut,
    IdempotencyConflict,
    MembershipRefused,
    WrongGateway,
    RateLimited,
    Overloaded,
    Unavailable,
    MessageTooLarge,
    Internal,
    MemoryFull,
    /// A rejection by a declared domain, which has its own codes.
    Refused,
}

impl ErrorCode {
    /// Every code, in the enum's order, with its name on the wire and the HTTP status that goes with it.
    pub(crate) const ALL: [(Self, &'static str, u16); 28] = [
        (Self::BadRequest, "bad_request", 400),
        (Self::Unauthenticated, "unauthenticated", 401),
        (Self::Forbidden, "forbidden", 403),
        (Self::NotFound, "not_found", 404),
        (Self::BidTooLow, "bid_too_low", 409),
        (Self::AuctionNotOpen, "auction_not_open", 409),
        (Self::OwnBidLeads, "own_bid_leads", 409),
        (Self::ItemAlreadyOnAuction, "item_already_on_auction", 409),
        (Self::SeatTaken, "seat_taken", 409),
        (Self::HoldExpired, "hold_expired", 410),
        (Self::HoldNotFound, "hold_not_found", 404),
        (Self::TooManySeats, "too_many_seats", 409),
        (Self::NotEnoughSeats, "not_enough_seats", 409),
        (Self::OnSaleClosed, "on_sale_closed", 409),
        (Self::WaitingRoomRequired, "waiting_room_required", 403),
        (Self::WaitingRoomFull, "waiting_room_full", 409),
        (Self::WaitingRoomState, "waiting_room_state", 409),
        (Self::SoldOut, "sold_out", 409),
        (Self::IdempotencyConflict, "idempotency_conflict", 409),
        (Self::MembershipRefused, "membership_refused", 409),
        (Self::WrongGateway, "wrong_gateway", 421),
        (Self::RateLimited, "rate_limited", 429),
        (Self::Overloaded, "overloaded", 503),
        (Self::Unavailable, "unavailable", 503),
        (Self::MessageTooLarge, "message_too_large", 413),
        (Self::Internal, "internal", 500),
        (Self::MemoryFull, "memory_full", 507),
        (Self::Refused, "refused", 409),
    ];

    /// The code's name on the wire.
    pub(crate) const fn as_str(self) -> &'static str {
        Self::ALL[self as usize].1
    }

    pub(crate) const fn http_status(self) -> u16 {
        Self::ALL[self as usize].2
    }

    /// Whether the code is a service failure, as opposed to a normal rejection of the request.
    pub(crate) const fn is_server_error(self) -> bool {
        matches!(
            self,
            Self::Overloaded | Self::Unavailable | Self::Internal | Self::MemoryFull
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_knows_every_code() {
        // The client maps the codes of declared domains to `Other`, with the code's name. So it does `memory_full`: its
        // released enum is exhaustive, and cannot gain a variant.
        for (place, (code, name, _)) in ErrorCode::ALL.into_iter().enumerate() {
            assert_eq!(code as usize, place, "{name} is looked up by its place");
            if !matches!(code, ErrorCode::Refused | ErrorCode::MemoryFull) {
                assert_eq!(spacegrid_client::Code::named(name).as_str(), name);
            }
        }
    }
}

//! The protocol's error codes and their classification.

pub(crate) const UNIT_REJECTED: &str = "unit_rejected";
pub(crate) const UNIT_FAILED: &str = "unit_failed";

/// The reason why a gateway rejected a request. `docs/reference/protocol.md` describes each code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "docs/reference/protocol.md has the table")]
pub enum Code {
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
    /// A code that this client does not know.
    Other,
}

impl Code {
    /// All codes, in declaration order.
    pub const ALL: [Self; 27] = [
        Self::BadRequest,
        Self::Unauthenticated,
        Self::Forbidden,
        Self::NotFound,
        Self::BidTooLow,
        Self::AuctionNotOpen,
        Self::OwnBidLeads,
        Self::ItemAlreadyOnAuction,
        Self::SeatTaken,
        Self::HoldExpired,
        Self::HoldNotFound,
        Self::TooManySeats,
        Self::NotEnoughSeats,
        Self::OnSaleClosed,
        Self::WaitingRoomRequired,
        Self::WaitingRoomFull,
        Self::WaitingRoomState,
        Self::SoldOut,
        Self::IdempotencyConflict,
        Self::MembershipRefused,
        Self::WrongGateway,
        Self::RateLimited,
        Self::Overloaded,
        Self::Unavailable,
        Self::MessageTooLarge,
        Self::Internal,
        Self::Other,
    ];

    /// The code's name in the protocol, such as `seat_taken`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::BadRequest => "bad_request",
            Self::Unauthenticated => "unauthenticated",
            Self::Forbidden => "forbidden",
            Self::NotFound => "not_found",
            Self::BidTooLow => "bid_too_low",
            Self::AuctionNotOpen => "auction_not_open",
            Self::OwnBidLeads => "own_bid_leads",
            Self::ItemAlreadyOnAuction => "item_already_on_auction",
            Self::SeatTaken => "seat_taken",
            Self::HoldExpired => "hold_expired",
            Self::HoldNotFound => "hold_not_found",
            Self::TooManySeats => "too_many_seats",
            Self::NotEnoughSeats => "not_enough_seats",
            Self::OnSaleClosed => "on_sale_closed",
            Self::WaitingRoomRequired => "waiting_room_required",
            Self::WaitingRoomFull => "waiting_room_full",
            Self::WaitingRoomState => "waiting_room_state",
            Self::SoldOut => "sold_out",
            Self::IdempotencyConflict => "idempotency_conflict",
            Self::MembershipRefused => "membership_refused",
            Self::WrongGateway => "wrong_gateway",
            Self::RateLimited => "rate_limited",
            Self::Overloaded => "overloaded",
            Self::Unavailable => "unavailable",
            Self::MessageTooLarge => "message_too_large",
            Self::Internal => "internal",
            Self::Other => "other",
        }
    }

    /// Parses a code's name. An unknown name gives [`Self::Other`].
    #[must_use]
    pub fn named(name: &str) -> Self {
        let mut all = Self::ALL.into_iter();
        all.find(|code| code.as_str() == name)
            .unwrap_or(Self::Other)
    }

    /// Whether the code reports a failure of the grid or of the calling program, as opposed to a business rejection
    /// such as a seat that is taken.
    #[must_use]
    pub const fn is_error(self) -> bool {
        matches!(
            self,
            Self::BadRequest
                | Self::Unauthenticated
                | Self::IdempotencyConflict
                | Self::WrongGateway
                | Self::RateLimited
                | Self::Overloaded
                | Self::Unavailable
                | Self::MessageTooLarge
                | Self::Internal
                | Self::Other
        )
    }

    /// Whether the request was shed because of load or a rate limit. It was not executed.
    #[must_use]
    pub const fn is_overload(self) -> bool {
        matches!(self, Self::RateLimited | Self::Overloaded)
    }

    /// Whether the same request, with the same idempotency key, may succeed shortly.
    #[must_use]
    pub const fn is_retryable(self) -> bool {
        self.is_overload() || matches!(self, Self::Unavailable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_its_index_and_its_name() {
        for (index, code) in Code::ALL.into_iter().enumerate() {
            assert_eq!(code as usize, index);
            assert_eq!(Code::named(code.as_str()), code);
        }
        assert_eq!(Code::named("an unknown code"), Code::Other);
    }
}

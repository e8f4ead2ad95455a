//! The protocol's error codes, and what they say to do.

macro_rules! codes {
    ($($(#[$doc:meta])* $Code:ident $name:literal,)*) => {
        /// Why a gateway refuses something.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[expect(missing_docs, reason = "docs/protocol.md has the table")]
        pub enum Code {
            $($(#[$doc])* $Code,)*
        }

        impl Code {
            /// Every code, in the order of the enum.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$Code),*];

            /// Its name on the wire.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$Code => $name,)*
                }
            }
        }
    };
}

codes! {
    BadRequest "bad_request",
    Unauthenticated "unauthenticated",
    Forbidden "forbidden",
    NotFound "not_found",
    BidTooLow "bid_too_low",
    AuctionNotOpen "auction_not_open",
    OwnBidLeads "own_bid_leads",
    ItemAlreadyOnAuction "item_already_on_auction",
    SeatTaken "seat_taken",
    HoldExpired "hold_expired",
    HoldNotFound "hold_not_found",
    TooManySeats "too_many_seats",
    NotEnoughSeats "not_enough_seats",
    OnSaleClosed "on_sale_closed",
    WaitingRoomRequired "waiting_room_required",
    WaitingRoomFull "waiting_room_full",
    WaitingRoomState "waiting_room_state",
    SoldOut "sold_out",
    IdempotencyConflict "idempotency_conflict",
    MembershipRefused "membership_refused",
    WrongGateway "wrong_gateway",
    RateLimited "rate_limited",
    Overloaded "overloaded",
    Unavailable "unavailable",
    MessageTooLarge "message_too_large",
    Internal "internal",
    /// One that this client does not know.
    Other "other",
}

impl Code {
    /// The code of that name.
    #[must_use]
    pub fn named(name: &str) -> Self {
        let mut all = Self::ALL.into_iter();
        all.find(|code| code.as_str() == name)
            .unwrap_or(Self::Other)
    }

    /// Whether it is the grid's failure, or the program's, rather than an answer.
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

    /// Whether there is too much to do; nothing was done.
    #[must_use]
    pub const fn is_overload(self) -> bool {
        matches!(self, Self::RateLimited | Self::Overloaded)
    }

    /// Whether the same request, under the same key, may succeed a moment later.
    #[must_use]
    pub const fn is_retryable(self) -> bool {
        self.is_overload() || matches!(self, Self::Unavailable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_its_place_and_its_name() {
        for (place, code) in Code::ALL.into_iter().enumerate() {
            assert_eq!(code as usize, place);
            assert_eq!(Code::named(code.as_str()), code);
        }
        assert_eq!(Code::named("never heard of"), Code::Other);
    }
}

//! The error codes of auctions and ticketing that have their own HTTP status and metrics.

use gateway::ErrorCode;
use gateway::protocol::code::ErrorCode::Application;

pub(crate) const BID_TOO_LOW: ErrorCode = Application(&(14, "bid_too_low", 409));
pub(crate) const AUCTION_NOT_OPEN: ErrorCode = Application(&(15, "auction_not_open", 409));
pub(crate) const OWN_BID_LEADS: ErrorCode = Application(&(16, "own_bid_leads", 409));
pub(crate) const ITEM_ALREADY_ON_AUCTION: ErrorCode =
    Application(&(17, "item_already_on_auction", 409));
pub(crate) const SEAT_TAKEN: ErrorCode = Application(&(18, "seat_taken", 409));
pub(crate) const HOLD_EXPIRED: ErrorCode = Application(&(19, "hold_expired", 410));
pub(crate) const HOLD_NOT_FOUND: ErrorCode = Application(&(20, "hold_not_found", 404));
pub(crate) const TOO_MANY_SEATS: ErrorCode = Application(&(21, "too_many_seats", 409));
pub(crate) const NOT_ENOUGH_SEATS: ErrorCode = Application(&(22, "not_enough_seats", 409));
pub(crate) const ON_SALE_CLOSED: ErrorCode = Application(&(23, "on_sale_closed", 409));
pub(crate) const WAITING_ROOM_REQUIRED: ErrorCode =
    Application(&(24, "waiting_room_required", 403));
pub(crate) const WAITING_ROOM_FULL: ErrorCode = Application(&(25, "waiting_room_full", 409));
pub(crate) const WAITING_ROOM_STATE: ErrorCode = Application(&(26, "waiting_room_state", 409));
pub(crate) const SOLD_OUT: ErrorCode = Application(&(27, "sold_out", 409));

pub const ERROR_CODES: [ErrorCode; 14] = [
    BID_TOO_LOW,
    AUCTION_NOT_OPEN,
    OWN_BID_LEADS,
    ITEM_ALREADY_ON_AUCTION,
    SEAT_TAKEN,
    HOLD_EXPIRED,
    HOLD_NOT_FOUND,
    TOO_MANY_SEATS,
    NOT_ENOUGH_SEATS,
    ON_SALE_CLOSED,
    WAITING_ROOM_REQUIRED,
    WAITING_ROOM_FULL,
    WAITING_ROOM_STATE,
    SOLD_OUT,
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_knows_every_code() {
        // The client maps the codes of declared domains to `Other`, with the code's name. So it does `memory_full`: its
        // released enum is exhaustive, and cannot gain a variant.
        for (place, code) in ErrorCode::PLATFORM
            .into_iter()
            .chain(ERROR_CODES)
            .enumerate()
        {
            let name = code.as_str();
            assert_eq!(code.spec().0, place, "{name} is looked up by its place");
            if !matches!(code, ErrorCode::Refused | ErrorCode::MemoryFull) {
                assert_eq!(spacegrid_client::Code::named(name).as_str(), name);
            }
        }
    }
}

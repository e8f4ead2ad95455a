//! Maps the box office's rejections to the protocol's error codes.

use app_rules::ticketing::box_office;
use gateway::convert::time;
use gateway::{Detail, ErrorCode, Failure};
use serde_json::{Value, json};

use crate::protocol::codes;

/// An unknown label is the caller's text, of any length.
const QUOTED_LABEL_BYTES_MAX: usize = 200;

pub(crate) fn box_office_rejection(rejection: box_office::Rejection) -> Failure {
    use box_office::Rejection;

    let text = rejection.to_string();
    let (code, detail) = match rejection {
        Rejection::EventNotFound | Rejection::SectionNotFound => (ErrorCode::NotFound, None),
        Rejection::SeatNotFound { mut seats } => {
            for label in &mut seats {
                label.truncate(label.floor_char_boundary(QUOTED_LABEL_BYTES_MAX));
            }
            (ErrorCode::NotFound, Some(Detail::List("seats", seats)))
        }
        Rejection::IdInUse => (ErrorCode::IdempotencyConflict, None),
        Rejection::SeatTaken { seats } => (codes::SEAT_TAKEN, Some(Detail::List("seats", seats))),
        Rejection::OnSaleClosed { on_sale_at } => {
            let detail = Detail::Text("on_sale_at", time(on_sale_at).into());
            (codes::ON_SALE_CLOSED, Some(detail))
        }
        Rejection::TooManySeats { limit, has } => {
            let detail = Detail::Limit { limit, has };
            (codes::TOO_MANY_SEATS, Some(detail))
        }
        Rejection::NotEnoughSeats { available } => {
            let detail = Detail::Count("available", available);
            (codes::NOT_ENOUGH_SEATS, Some(detail))
        }
        Rejection::HoldNotFound => (codes::HOLD_NOT_FOUND, None),
        Rejection::HoldExpired => (codes::HOLD_EXPIRED, None),
        Rejection::Invalid(_) => (ErrorCode::BadRequest, None),
        Rejection::OffSale { off_sale_at } => {
            let detail = Detail::DomainFields(json!({ "off_sale_at": time(off_sale_at) }));
            (codes::ON_SALE_CLOSED, Some(detail))
        }
        Rejection::PriceChanged { total } => {
            return rejected("price_changed", text, json!({ "total": total }));
        }
        Rejection::WholeTable { seats } => {
            return rejected("whole_table", text, json!({ "seats": seats }));
        }
        Rejection::CodeUsedUp { left } => {
            return rejected("code_used_up", text, json!({ "left": left }));
        }
        Rejection::CodeUnknown => return Failure::refused("code_unknown", text),
        Rejection::NotPublished => return Failure::refused("not_published", text),
        Rejection::PresaleCodeNeeded => return Failure::refused("presale_code_needed", text),
        Rejection::EventCancelled => return Failure::refused("event_cancelled", text),
        Rejection::EventOver => return Failure::refused("event_over", text),
        Rejection::WaitingRoomRequired => {
            let reason = "not_admitted";
            (
                codes::WAITING_ROOM_REQUIRED,
                Some(Detail::Reason { reason }),
            )
        }
    };
    Failure {
        detail,
        ..Failure::new(code, text)
    }
}

fn rejected(code: &'static str, text: String, detail: Value) -> Failure {
    Failure::refused(code, text).with(Detail::DomainFields(detail))
}

#[cfg(test)]
mod tests {
    use grid_core::Timestamp;

    use super::*;

    fn code_and_detail(rejection: box_office::Rejection) -> (ErrorCode, String) {
        let failure = box_office_rejection(rejection);
        let detail = serde_json::to_string(&failure.detail).expect("plain");
        (failure.code, detail)
    }

    #[test]
    fn rejections_keep_their_details() {
        let taken = box_office::Rejection::SeatTaken {
            seats: vec!["A-1-2".to_owned()],
        };
        let seats = r#"{"seats":["A-1-2"]}"#.to_owned();
        assert_eq!(code_and_detail(taken), (codes::SEAT_TAKEN, seats));
        let early = box_office::Rejection::OnSaleClosed {
            on_sale_at: Timestamp::from_millis(1_760_000_000_123),
        };
        let opens = r#"{"on_sale_at":"2025-10-09T08:53:20.123Z"}"#.to_owned();
        assert_eq!(code_and_detail(early), (codes::ON_SALE_CLOSED, opens));
    }
}

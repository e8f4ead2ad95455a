//! The calls whose author is recorded, and the IDs that name their targets.

use app_rules::accounts::person::ForgetPerson;
use app_rules::auctions::saleroom::CancelSale;
use app_rules::desk::RefundRequest;
use app_rules::ticketing::order::{CancelEvent, RefundOrder, ReturnTickets};
use app_rules::ticketing::origin::RemoveOrigin;
use app_rules::ticketing::show::DeleteEvent;
use gateway::calls::ReadTarget;

/// Decodes the request as its call does, so that no spelling of it can name another target.
macro_rules! target {
    ($Request:ty, |$request:ident| $ids:expr) => {
        |call, sent| {
            let ($request, _) = call.read_command::<$Request>(sent)?;
            Ok($ids.into_iter().collect())
        }
    };
}

/// `None` for a call that destroys nothing. An ID in the path is part of the target too.
pub(super) fn target_reader(standard_name: &str) -> Option<ReadTarget> {
    let reader: ReadTarget = match standard_name {
        "cancel_auction" => |_, _| Ok(Vec::new()),
        "cancel_event" => target!(CancelEvent, |it| [it.event_id.0]),
        "delete_event" => target!(DeleteEvent, |it| [it.event_id.0]),
        "cancel_sale" => target!(CancelSale, |it| [it.sale_id]),
        "forget_person" => target!(ForgetPerson, |it| it.user.map(|user| user.0)),
        "return_tickets" => target!(ReturnTickets, |it| [it.event_id.0, it.order_id.0]),
        "refund_order" => target!(RefundOrder, |it| [it.event_id.0, it.order_id.0]),
        "remove_origin" => target!(RemoveOrigin, |it| [it.event_id.0, it.origin_id]),
        "refund_request" => target!(RefundRequest, |it| [it.event_id.0, it.request_id]),
        _ => return None,
    };
    Some(reader)
}

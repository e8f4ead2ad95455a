//! The gateway's commands that share a code between the dates of a show. `shared_codes.rs` explains the protocol.

use super::commands::EditEvent;
use super::edits::{edit_event, event_not_found};
use super::messages::Rejection;
use super::model::PriceCode;
use super::shared_codes::{CodeOwner, CodeSeats, CopyCodes, TransferCodeSeats};
use super::views::Show;
use crate::ids::Actor;
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;

pub(super) fn copy_codes(
    context: Context,
    sales: &mut OnSales,
    by: Actor,
    CopyCodes { event_id, codes }: CopyCodes,
) -> Result<Show, Rejection> {
    if !by.is_manager {
        return Err(Rejection::Forbidden {});
    }
    let limited = codes.iter().filter_map(|(code, event_id)| {
        let (event_id, seats_max) = (*event_id, code.seats_max?);
        Some((
            PriceCode::normalize(&code.code),
            CodeOwner {
                event_id,
                seats_max,
            },
        ))
    });
    let owners: Vec<_> = limited.collect();
    let edit = EditEvent {
        codes: Some(codes.into_iter().map(|(code, _)| code).collect()),
        ..EditEvent::of(event_id)
    };
    let show = edit_event(context, sales, by, edit)?;
    sales
        .box_office
        .set_code_owners(event_id, &owners)
        .ok_or_else(event_not_found)?;
    Ok(show)
}

pub(super) fn transfer_code_seats(
    context: Context,
    sales: &mut OnSales,
    by: Actor,
    transfer: &TransferCodeSeats,
) -> Result<CodeSeats, Rejection> {
    match by.is_manager {
        true => Ok(sales.box_office.transfer_code_seats(context, transfer)?),
        false => Err(Rejection::Forbidden {}),
    }
}

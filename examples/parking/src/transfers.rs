//! Transfers a reservation to another garage, which may be in another partition. The first garage keeps the space until the second
//! has answered, so the driver never ends up without one.

use spacegrid_sdk::prelude::*;

use crate::Garage;
use crate::reservations::{Reservation, Status, free, own};

#[derive(Deserialize, JsonSchema)]
pub struct Transfer {
    reservation_id: String,
    /// The ID of the other garage.
    to: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Offer {
    reservation_id: String,
    reservation: Reservation,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Decision {
    reservation_id: String,
    is_accepted: bool,
}

/// A transfer from this garage has ended.
#[derive(Serialize, JsonSchema)]
pub struct TransferEnded {
    reservation_id: String,
    is_accepted: bool,
}

pub fn transfer(
    _: &mut Garage,
    context: &mut Context,
    Transfer { reservation_id, to }: Transfer,
) -> Result {
    let reservation = own(context, &reservation_id)?;
    if reservation.status != Status::Confirmed {
        return Err(Error::new(
            "not_confirmed",
            "only a confirmed reservation can be transferred",
        ));
    }
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-';
    if to == context.id() || !(1..=40).contains(&to.len()) || !to.chars().all(is_valid) {
        return Err(Error::bad_request("`to` must be the ID of another garage"));
    }
    let status = Status::Transferring;
    context.put(
        &reservation_id,
        &Reservation {
            status,
            ..reservation.clone()
        },
    );
    context.send(
        &to,
        &Offer {
            reservation_id,
            reservation,
        },
    );
    Ok(())
}

pub fn receive_offer(garage: &mut Garage, context: &mut Context, offer: Offer) -> Result {
    let Offer {
        reservation_id,
        reservation,
    } = offer;
    // A reservation that returns by way of a third garage can overtake the decision about its departure.
    let is_still_here = context.get::<Reservation>(&reservation_id).is_some();
    let is_accepted = !is_still_here && garage.check_room().is_ok();
    if is_accepted {
        context.put(&reservation_id, &reservation);
        garage.add(Status::Confirmed);
        garage.announce_taken(context);
    }
    let sender = context.sender().expect("a message has a sender");
    context.send(
        &sender,
        &Decision {
            reservation_id,
            is_accepted,
        },
    );
    Ok(())
}

pub fn receive_decision(garage: &mut Garage, context: &mut Context, decision: Decision) -> Result {
    let Decision {
        reservation_id,
        is_accepted,
    } = decision;
    if is_accepted {
        free(garage, context, &reservation_id);
    } else if let Some(reservation) = context.get::<Reservation>(&reservation_id) {
        let status = Status::Confirmed;
        context.put(
            &reservation_id,
            &Reservation {
                status,
                ..reservation
            },
        );
    }
    context.emit(&TransferEnded {
        reservation_id,
        is_accepted,
    });
    Ok(())
}

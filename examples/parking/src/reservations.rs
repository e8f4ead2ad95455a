//! Holding, confirming and releasing a space.

use std::time::Duration;

use spacegrid_sdk::prelude::*;

use crate::Garage;

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    Held,
    Confirmed,
    /// Another garage has been asked to take it over.
    Transferring,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Reservation {
    pub driver: String,
    pub plate: Personal<String>,
    pub status: Status,
    pub created_at: Time,
}

#[derive(Deserialize, JsonSchema)]
pub struct Hold {
    plate: Personal<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Held {
    reservation_id: String,
    expires_at: Time,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ById {
    pub reservation_id: String,
}

pub fn hold(garage: &mut Garage, context: &mut Context, Hold { plate }: Hold) -> Result<Held> {
    if plate.0.is_empty() || plate.0.len() > 20 {
        return Err(Error::bad_request("a number plate has 1 to 20 characters"));
    }
    garage.check_room()?;
    let reservation = Reservation {
        driver: context.caller()?,
        plate,
        status: Status::Held,
        created_at: context.now(),
    };
    let id = context.new_id();
    let expires_at = context.now() + Duration::from_secs(garage.hold_seconds.into());
    context.put(&id, &reservation);
    context.set_timer(
        &id,
        expires_at,
        &ById {
            reservation_id: id.clone(),
        },
    );
    garage.add(Status::Held);
    garage.announce_taken(context);
    Ok(Held {
        reservation_id: id,
        expires_at,
    })
}

/// The caller's own reservation.
pub fn own(context: &Context, id: &str) -> Result<Reservation> {
    let caller = context.caller()?;
    let found = context
        .get(id)
        .filter(|found: &Reservation| found.driver == caller);
    found.ok_or_else(|| {
        Error::not_found("you have no such reservation here; a hold may have expired")
    })
}

pub fn find(_: &Garage, context: &Context, input: ById) -> Result<Reservation> {
    own(context, &input.reservation_id)
}

pub fn confirm(garage: &mut Garage, context: &mut Context, input: ById) -> Result<Reservation> {
    let mut reservation = own(context, &input.reservation_id)?;
    if reservation.status == Status::Held {
        reservation.status = Status::Confirmed;
        context.put(&input.reservation_id, &reservation);
        context.cancel_timer::<ById>(&input.reservation_id);
        garage.subtract(Status::Held);
        garage.add(Status::Confirmed);
    }
    Ok(reservation)
}

pub fn release(garage: &mut Garage, context: &mut Context, input: ById) -> Result {
    if own(context, &input.reservation_id)?.status == Status::Transferring {
        return Err(Error::new(
            "transferring",
            "wait until the transfer has ended",
        ));
    }
    context.cancel_timer::<ById>(&input.reservation_id);
    free(garage, context, &input.reservation_id);
    Ok(())
}

pub fn expire(garage: &mut Garage, context: &mut Context, input: ById) -> Result {
    free(garage, context, &input.reservation_id);
    Ok(())
}

pub fn free(garage: &mut Garage, context: &mut Context, id: &str) {
    if let Some(reservation) = context.remove::<Reservation>(id) {
        garage.subtract(reservation.status);
        context.emit(&garage.overview());
    }
}

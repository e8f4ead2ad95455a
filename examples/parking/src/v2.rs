//! The second version: a garage counts held and confirmed spaces apart, for reports. It migrates the state in both directions.

use spacegrid_sdk::prelude::*;

use crate::reservations::{ById, Reservation, Status, confirm, expire, find, hold, release};
use crate::transfers::{Decision, Offer, TransferEnded, receive_decision, receive_offer, transfer};
use crate::{Full, Overview, open, overview};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Garage {
    pub name: String,
    pub spaces: u32,
    pub hold_seconds: u32,
    held: u32,
    confirmed: u32,
}

impl Garage {
    pub fn taken(&self) -> u32 {
        self.held + self.confirmed
    }

    pub fn add(&mut self, status: Status) {
        *self.count(status) += 1;
    }

    pub fn subtract(&mut self, status: Status) {
        *self.count(status) -= 1;
    }

    fn count(&mut self, status: Status) -> &mut u32 {
        match status {
            Status::Held => &mut self.held,
            Status::Confirmed | Status::Transferring => &mut self.confirmed,
        }
    }
}

#[derive(Serialize, Deserialize)]
struct GarageV1 {
    name: String,
    spaces: u32,
    hold_seconds: u32,
    taken: u32,
}

fn split_count(old: GarageV1, context: &mut Context) -> Result<Garage> {
    let mut garage = Garage {
        name: old.name,
        spaces: old.spaces,
        hold_seconds: old.hold_seconds,
        ..Garage::default()
    };
    for (_, reservation) in context.rows::<Reservation>("") {
        garage.add(reservation.status);
    }
    Ok(garage)
}

/// Without this, the grid would refuse a rollback.
fn join_count(garage: Garage, _: &mut Context) -> Result<GarageV1> {
    Ok(GarageV1 {
        taken: garage.taken(),
        name: garage.name,
        spaces: garage.spaces,
        hold_seconds: garage.hold_seconds,
    })
}

unit! {
    name = "parking";
    entity garage(Garage) version 2 {
        migration split_count from 1 to 2;
        migration join_count from 2 to 1;
        collection reservations(Reservation);

        /// Opens a garage, or changes it.
        command open for Manager;
        /// Holds a space for a limited time.
        command hold for User;
        /// Turns a hold into a lasting reservation.
        command confirm for User;
        /// Frees a held or confirmed space.
        command release for User;
        /// Asks another garage to take a reservation over. The event `transfer_ended` has the result.
        command transfer for User;
        /// Gets one of the caller's reservations.
        query find for User;
        watch overview for Anyone;

        timer expire(ById);
        message receive_offer(Offer);
        message receive_decision(Decision);

        event occupancy_changed(Overview) as exported;
        event transfer_ended(TransferEnded);
        webhook full(Full);
    }
}

//! The first version: a garage counts its taken spaces.

use spacegrid_sdk::prelude::*;

use crate::reservations::{ById, Reservation, Status, confirm, expire, find, hold, release};
use crate::transfers::{Decision, Offer, TransferEnded, receive_decision, receive_offer, transfer};
use crate::{Full, Overview, open, overview};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Garage {
    pub name: String,
    pub spaces: u32,
    pub hold_seconds: u32,
    taken: u32,
}

impl Garage {
    pub fn taken(&self) -> u32 {
        self.taken
    }

    pub fn add(&mut self, _: Status) {
        self.taken += 1;
    }

    pub fn subtract(&mut self, _: Status) {
        self.taken -= 1;
    }
}

unit! {
    name = "parking";
    entity garage(Garage) {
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

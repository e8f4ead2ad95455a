//! Parking reservations. A driver holds a space, and confirms it before the hold expires. A confirmed reservation can be
//! transferred to another garage. The feature `v2` builds the second version, which has a migration.

mod reservations;
#[cfg(test)]
mod tests;
mod transfers;
#[cfg(not(feature = "v2"))]
mod v1;
#[cfg(feature = "v2")]
mod v2;

use spacegrid_sdk::prelude::*;

#[cfg(not(feature = "v2"))]
pub use v1::{Garage, UNIT};
#[cfg(feature = "v2")]
pub use v2::{Garage, UNIT};

/// The garage's occupancy.
#[derive(Serialize, JsonSchema)]
struct Overview {
    name: String,
    spaces: u32,
    free: u32,
}

#[derive(Deserialize, JsonSchema)]
struct Open {
    name: String,
    spaces: u32,
    /// The time that a driver has to confirm a hold.
    hold_seconds: u32,
}

/// The last free space was taken.
#[derive(Serialize, JsonSchema)]
struct Full {
    spaces: u32,
}

impl Garage {
    fn overview(&self) -> Overview {
        Overview {
            name: self.name.clone(),
            spaces: self.spaces,
            free: self.spaces - self.taken(),
        }
    }

    /// Rejects the call unless a space is free.
    fn check_room(&self) -> Result {
        match (self.spaces, self.taken()) {
            (0, _) => Err(Error::not_found("this garage is not open")),
            (spaces, taken) if taken == spaces => Err(Error::new("full", "no space is free")),
            _ => Ok(()),
        }
    }

    /// Call this after taking a space.
    fn announce_taken(&self, context: &mut Context) {
        context.emit(&self.overview());
        if self.taken() == self.spaces {
            context.webhook(&Full {
                spaces: self.spaces,
            });
        }
    }
}

fn open(garage: &mut Garage, context: &mut Context, input: Open) -> Result<Overview> {
    if input.spaces < garage.taken().max(1) || input.spaces > 500 {
        return Err(Error::bad_request(
            "a garage has 1 to 500 spaces, and at least as many as are taken",
        ));
    }
    garage.name = input.name;
    garage.spaces = input.spaces;
    garage.hold_seconds = input.hold_seconds;
    context.emit(&garage.overview());
    Ok(garage.overview())
}

fn overview(garage: &Garage, _: &Context, (): ()) -> Result<Overview> {
    Ok(garage.overview())
}

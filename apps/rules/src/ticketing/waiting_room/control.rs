//! The fields that a room has gained since its encoding by position was released.
//!
//! They are stored in the place of the flag `is_paused`. A boolean has the same byte as the first two variants of an enum, so a room
//! without the newer fields keeps its released encoding.

use grid_core::{CowVec, Timestamp};
use serde::{Deserialize, Serialize};

use crate::common::named::{Named, is_default};
use crate::ids::UserId;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub(super) struct Control {
    /// By the host.
    pub(super) is_paused: bool,
    pub(super) extras: Extras,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Extras {
    /// When the room last found that no seat is on sale. `None` while seats are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) halted_at: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_cancelled: bool,
    /// In the order in which they happened.
    #[serde(default, skip_serializing_if = "CowVec::is_empty")]
    pub(super) transfers: CowVec<Transfer>,
}

/// A place got another holder.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Transfer {
    /// How many entries the room had then, which orders the transfer among the joins.
    pub(super) entries: u32,
    pub(super) number: u32,
    pub(super) from: UserId,
    pub(super) to: UserId,
}

#[derive(Serialize, Deserialize)]
enum Stored {
    Running,
    Paused,
    WithExtras(bool, Named<Extras>),
}

impl From<Stored> for Control {
    fn from(stored: Stored) -> Self {
        let (is_paused, extras) = match stored {
            Stored::Running => (false, Extras::default()),
            Stored::Paused => (true, Extras::default()),
            Stored::WithExtras(is_paused, Named(extras)) => (is_paused, extras),
        };
        Self { is_paused, extras }
    }
}

impl From<Control> for Stored {
    fn from(Control { is_paused, extras }: Control) -> Self {
        if extras.halted_at.is_some() || extras.is_cancelled || !extras.transfers.is_empty() {
            return Self::WithExtras(is_paused, Named(extras));
        }
        if is_paused {
            Self::Paused
        } else {
            Self::Running
        }
    }
}

//! The command, the change event and the rejections of a change of host.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, ChangeKind, rejections};
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::ids::{ItemId, UserId};

/// The kinds of entity that have a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HostedKind {
    /// An event with its orders and its waiting room.
    Event,
    /// A single auction with its item.
    Auction,
    /// A sale with lots.
    Sale,
    /// An artist's page.
    Artist,
}

/// Transfers an entity to another host. Clients name the host in other ways too, so this has no schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetHost {
    /// The entity's kind.
    pub kind: HostedKind,
    /// The entity's ID.
    pub id: Uuid,
    /// The new host.
    pub host: UserId,
}

impl message::Command for SetHost {
    fn entity(&self, _: UserId) -> Uuid {
        self.id
    }

    fn since(&self) -> u16 {
        LEVEL_ACCESS_CONTROL
    }

    fn adds_data(&self) -> bool {
        // A sale remembers each former host, up to a fixed number.
        false
    }
}

/// The result of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostSet {
    /// The host from now on.
    pub host: UserId,
    /// The host until now; equal to `host` if nothing changed.
    pub previous_host: UserId,
}

/// A manager has transferred an entity to another host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostChanged {
    /// The entity's kind.
    pub kind: HostedKind,
    /// The entity's ID.
    pub id: Uuid,
    /// The host from now on.
    pub host: UserId,
    /// The host until now.
    pub previous_host: UserId,
    /// An auction's item, which belongs to the new host too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_id: Option<ItemId>,
    /// The manager.
    pub by: UserId,
}

impl message::ChangeEvent for HostChanged {
    fn kind(&self) -> ChangeKind {
        ChangeKind::logged("host_changed", self.id)
    }
}

rejections! {
    /// The caller is not a manager.
    #[error("only managers may change a host")]
    Forbidden {} => shared_code "forbidden",
    /// The caller is a manager who bids in the sale.
    #[error("you have a paddle in this sale: ask another manager")]
    CallerBids {} => shared_code "forbidden",
    /// No entity of that kind has the ID.
    #[error("there is no such event, auction, sale or artist: check `kind` and `id`")]
    NotFound {} => shared_code "not_found",
    /// The new host has a paddle or a bid.
    #[error("who: this user is a bidder here; choose another host")]
    HostBids {} => shared_code "bad_request",
    /// The new host is the nil ID, which stands for anonymous callers.
    #[error("who: the ID of a user")]
    NoHost {} => shared_code "bad_request",
    /// The sale cannot remember another former host.
    #[error("this sale has had too many hosts and staff: a manager can run it without a transfer")]
    TooManyHosts {} => shared_code "bad_request",
}

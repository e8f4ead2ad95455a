//! The authors of destructive acts. A record passes through the log into SQL and the audit trail, and leaves no state behind.

use std::convert::Infallible;

use grid_core::{ApplyContext, CodecError, Slot, SlotMap};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::slots::{Entities, SlotsView};
use crate::domain::Domain;
use crate::domain::message::{self, ChangeKind};
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{Actor, UserId};

/// One destructive request. It cannot be erased, so it has identifiers only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Act {
    /// The same in all records of one request.
    pub id: Uuid,
    /// Such as `cancel_event`.
    pub name: String,
    pub target: String,
    /// The owner of the token, for an admin route.
    pub operator: Option<String>,
    pub user: Option<UserId>,
    /// `ok` or an error code; `None` while it is unknown.
    pub outcome: Option<String>,
}

/// Both the command and its change event. Only gateways create it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActRecord {
    /// The routing key. Any partition can take a record.
    pub home: Uuid,
    pub act: Box<Act>,
}

impl message::Command for ActRecord {
    fn entity(&self, _: UserId) -> Uuid {
        self.home
    }

    fn since(&self) -> u16 {
        LEVEL_RECOVERY
    }

    fn adds_data(&self) -> bool {
        false
    }
}

impl message::ChangeEvent for ActRecord {
    fn kind(&self) -> ChangeKind {
        ChangeKind::logged("destructive_act", self.home)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {}

#[derive(Debug, Default)]
pub struct ActDomain;

impl ActDomain {
    pub fn apply<C: From<ActRecord>>(
        &self,
        context: &mut ApplyContext<C>,
        _: Actor,
        record: ActRecord,
    ) -> Result<Recorded, Infallible> {
        context.emit(record);
        Ok(Recorded {})
    }
}

impl Domain for ActDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(SlotMap::<Entities<Uuid, u64>>::default())
    }

    fn restore_slot<'a>(&mut self, _: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        Ok(bytes)
    }

    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}

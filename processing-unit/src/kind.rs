//! The type-erased interface between the platform and the space that a grid runs, whose types only its own crate can name.
//!
//! A space is the state machine of a partition: the platform alone, or the platform with applications.

use std::any::Any;
use std::fmt::Debug;

use grid_core::erased::{Batch, Partition};
use grid_core::{ChangeBatch, PartitionState, Space as _, SpaceKind};

use crate::common::named::Named;
use crate::domain::message::{ChangeEvent, JobKind, Task as _};
use crate::envelope::Change;
use crate::messages::{DomainChange, Task, decode_task};
use crate::platform::Platform;
use crate::units::{self, UnitsDomain};

/// A space that contains the platform's domains, and encodes their messages as [`Platform`] does.
pub trait UnitKind: Debug + Send + Sync {
    fn space(&self) -> &'static dyn SpaceKind;

    /// The change event at `index` of a batch. Implement it with [`change_at`].
    fn change<'a>(&self, batch: &'a dyn Batch, index: usize) -> &'a dyn AnyChange;

    /// `None` if the state belongs to another space.
    fn units<'a>(&self, state: &'a dyn Partition) -> Option<&'a UnitsDomain>;

    /// The kind of the outbox job with this body.
    fn job_kind(&self, body: &[u8]) -> JobKind;

    /// Every kind that [`Self::job_kind`] can return.
    fn job_kinds(&self) -> &'static [JobKind] {
        &[JobKind::WEBHOOK, JobKind::UNKNOWN, JobKind::REQUEST]
    }

    /// The money that a job would send, as in "refunds 20.00 EUR".
    fn job_effect(&self, _body: &[u8]) -> Option<String> {
        None
    }
}

impl dyn UnitKind {
    pub fn changes<'a>(&self, batch: &'a dyn Batch) -> impl Iterator<Item = &'a dyn AnyChange> {
        (0..batch.count()).map(move |index| self.change(batch, index))
    }
}

/// A change event of any [`UnitKind`].
pub trait AnyChange: Any + Debug + Send + Sync {
    /// `None` for an event that declares no name and audience, and that only its application can handle.
    fn as_domain_event(&self) -> Option<&dyn ChangeEvent>;

    fn as_unit_change(&self) -> Option<&units::Change>;
}

impl dyn AnyChange {
    pub fn downcast<C: AnyChange>(&self) -> Option<&C> {
        (self as &dyn Any).downcast_ref()
    }
}

/// # Panics
/// If the batch belongs to another space. A process runs only one, and skipping the batch would lose its events.
pub fn change_at<C: AnyChange>(batch: &dyn Batch, index: usize) -> &dyn AnyChange {
    let batch = (batch as &dyn Any).downcast_ref::<ChangeBatch<C>>();
    &batch.expect("a batch of the grid's own space").changes[index]
}

/// The [`UnitKind`] of a grid that runs [`Platform`] alone.
#[derive(Debug)]
pub struct NoApps;

impl UnitKind for NoApps {
    fn space(&self) -> &'static dyn SpaceKind {
        Platform::kind()
    }

    fn change<'a>(&self, batch: &'a dyn Batch, index: usize) -> &'a dyn AnyChange {
        change_at::<Change>(batch, index)
    }

    fn units<'a>(&self, state: &'a dyn Partition) -> Option<&'a UnitsDomain> {
        let state: &PartitionState<Platform> = (state as &dyn Any).downcast_ref()?;
        Some(&state.space().units)
    }

    fn job_kind(&self, body: &[u8]) -> JobKind {
        match decode_task(body) {
            Some(Task::UnitWebhook(task)) => task.kind(),
            Some(Task::UnitRequest(task)) => task.kind(),
            None => JobKind::UNKNOWN,
        }
    }
}

impl AnyChange for Change {
    fn as_domain_event(&self) -> Option<&dyn ChangeEvent> {
        let Self::Domain(Named(change)) = self;
        Some(&***change)
    }

    fn as_unit_change(&self) -> Option<&units::Change> {
        let Self::Domain(Named(change)) = self;
        match &**change {
            DomainChange::Units(change) => Some(change),
            DomainChange::Suspension(_) | DomainChange::Acts(_) => None,
        }
    }
}

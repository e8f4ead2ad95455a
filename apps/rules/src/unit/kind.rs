//! Gives the platform access to the parts of the applications' unit that it knows.

use std::any::Any;

use grid_core::erased::{Batch, Partition};
use grid_core::{PartitionState, Space as _, SpaceKind};
use processing_unit::{AnyChange, UnitKind, change_at};

use super::Unit;
use crate::common::named::Named;
use crate::domain::message::{ChangeEvent, JobKind};
use crate::messages::{Change, DomainChange, Task, decode_task, job_kind};
use crate::payments::payment;
use crate::units::{self, UnitsDomain};

/// The [`UnitKind`] of a grid with the applications.
#[derive(Debug)]
pub struct WithApps;

impl UnitKind for WithApps {
    fn space(&self) -> &'static dyn SpaceKind {
        Unit::kind()
    }

    fn change<'a>(&self, batch: &'a dyn Batch, index: usize) -> &'a dyn AnyChange {
        change_at::<Change>(batch, index)
    }

    fn units<'a>(&self, state: &'a dyn Partition) -> Option<&'a UnitsDomain> {
        let state: &PartitionState<Unit> = (state as &dyn Any).downcast_ref()?;
        Some(&state.space().domains.units)
    }

    fn job_kind(&self, body: &[u8]) -> JobKind {
        job_kind(body)
    }

    fn job_kinds(&self) -> &'static [JobKind] {
        crate::job_kinds::ALL
    }

    fn job_effect(&self, body: &[u8]) -> Option<String> {
        let Some(Task::Order(task) | Task::Wallet(task) | Task::Saleroom(task)) = decode_task(body)
        else {
            return None;
        };
        match task {
            payment::Task::Refund { money, .. } => Some(format!("refunds {money}")),
            payment::Task::PayOut { money, .. } => Some(format!("pays out {money}")),
            payment::Task::Open { money, .. } => Some(format!("asks for {money}")),
            _ => None,
        }
    }
}

impl AnyChange for Change {
    fn as_domain_event(&self) -> Option<&dyn ChangeEvent> {
        match self {
            Self::Domain(Named(change)) => Some(&***change),
            _ => None,
        }
    }

    fn as_unit_change(&self) -> Option<&units::Change> {
        match self {
            Self::Domain(Named(change)) if let DomainChange::Units(change) = &**change => {
                Some(change)
            }
            _ => None,
        }
    }
}

//! The invariants that the simulation checks, one per file.
//!
//! Each invariant receives every [`RunEvent`] as it happens, together with the [`History`] so far, and reports violations.
//! Invariants are independent of each other and do not know which faults are active.

mod bank;
mod change_feed;
mod check;
mod domain_state;
mod durability;
mod linearizable;
mod live_lots;
mod money;
mod node_failures;
mod once;
mod one_leader;
mod one_owner;
mod parking;
mod prices;
mod redundancy;
mod rejected_commands;
mod replicas_agree;
mod seats_and_bids;
mod state_time;
mod tickets;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use grid_core::SlotLayout;

use crate::history::History;
use crate::provider::Provider;
use check::Invariant;
pub use check::Violation;
pub(crate) use check::{ReplicaState, RunEvent};
pub use parking::UnitCounts;

/// All invariants of a run.
pub(crate) struct Invariants(Vec<Box<dyn Invariant>>);

impl Invariants {
    /// `provider` holds the simulated payment provider's records. `unit_counts` receives the figures of the deployed unit.
    pub(crate) fn new(
        layout: SlotLayout,
        provider: Rc<RefCell<Provider>>,
        unit_counts: Rc<Cell<UnitCounts>>,
    ) -> Self {
        Self(vec![
            Box::new(replicas_agree::ReplicasAgree::default()),
            Box::new(durability::Durability),
            Box::new(rejected_commands::RejectedCommands::default()),
            Box::new(once::ExactlyOnce),
            Box::new(seats_and_bids::SeatsAndBids::default()),
            Box::new(live_lots::LiveLots::default()),
            Box::new(prices::Prices::default()),
            Box::new(linearizable::Linearizable::default()),
            Box::new(change_feed::ChangeFeed::default()),
            Box::new(one_leader::OneLeader::default()),
            Box::new(one_owner::OneOwner::default()),
            Box::new(money::Money { layout }),
            Box::new(bank::Bank::new(
                Rc::clone(&provider),
                Rc::clone(&unit_counts),
            )),
            Box::new(tickets::Tickets { layout, provider }),
            Box::new(parking::Parking::new(unit_counts)),
            Box::new(domain_state::DomainState),
            Box::new(state_time::StateTime::default()),
            Box::new(node_failures::NodeFailures),
        ])
    }

    /// Adds the invariant that holds only while no operator changes the membership and no disk is lost.
    pub(crate) fn require_redundancy(&mut self) {
        self.0.push(Box::new(redundancy::Redundancy::default()));
    }

    /// Passes a run event to each invariant, and returns the first violation.
    pub(crate) fn check(
        &mut self,
        history: &History,
        run_event: &RunEvent<'_>,
    ) -> Result<(), Violation> {
        for invariant in &mut self.0 {
            invariant
                .check(history, run_event)
                .map_err(|detail| Violation {
                    invariant: invariant.name(),
                    detail,
                })?;
        }
        Ok(())
    }
}

//! Stores the marks in bidders' reputations, and handles their expiry and objections to them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use grid_core::{CodecError, PartitionMessage, Slot, Timestamp};
use uuid::Uuid;

use super::messages::{
    BidderActivity, CarriedMark, CarryMarks, Command, MARK_LIFETIME_MS, MARKS_LISTED_MAX, Mark,
    MarkKind, OBJECTION_TIMEOUT_MS, Objection, ObjectionState, Query, Rejection, Reputation,
    ReputationCounts,
};
use crate::common::deadlines::scheduled_by;
use crate::common::slots::SlotsView;
use crate::common::timed::{DeadlineMap, HasDeadline, Key};
use crate::domain::Domain;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, write};
use crate::moment::Moment;

impl Mark {
    const fn key(&self) -> Key {
        (self.user.0, self.mark_id)
    }

    fn objection_in(&self, state: ObjectionState) -> Option<Objection> {
        self.objection.filter(|objection| objection.state == state)
    }

    /// The mark's key in the queue of open objections, if it has such an objection.
    fn objection_key(&self) -> Option<(Moment, Key)> {
        Some((self.objection_in(ObjectionState::Open)?.at, self.key()))
    }
}

impl HasDeadline for Mark {
    fn due(&self) -> Option<Timestamp> {
        let strike_at = self
            .objection_key()
            .map(|(at, _)| at.0 + OBJECTION_TIMEOUT_MS);
        strike_at.into_iter().chain([self.until.0]).min()
    }
}

/// All marks of a partition.
#[derive(Debug, Default)]
pub struct ReputationDomain {
    marks: DeadlineMap<Mark>,
    /// Derived: see [`Mark::objection_key`].
    open_objections: BTreeSet<(Moment, Key)>,
}

scheduled_by!(ReputationDomain.marks.due);

impl ReputationDomain {
    /// Records an objection or its decision, and returns the mark.
    ///
    /// # Errors
    /// A rejection, which changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<Option<Mark>, Rejection> {
        let (mark, objection) = match command {
            Command::Carry(carry) => return self.transfer_marks(context, carry).map(|()| None),
            Command::Object(request) => {
                let mark = self.marks.get((by.user.0, request.mark_id));
                let mark = mark.filter(|mark| mark.deed.kind != MarkKind::Paid);
                let mark = mark.ok_or(Rejection::NotFound {})?;
                if mark.objection.is_some() {
                    return Err(Rejection::Objected {});
                }
                let objection = Objection {
                    ground: request.ground,
                    at: context.now().into(),
                    state: ObjectionState::Open,
                    decided_by: None,
                };
                (mark, objection)
            }
            Command::Decide(decision) => {
                if !by.is_manager || by.user == decision.user {
                    return Err(Rejection::Forbidden {});
                }
                let mark = self.marks.get((decision.user.0, decision.mark_id));
                let mark = mark.ok_or(Rejection::NotFound {})?;
                let open = mark.objection_in(ObjectionState::Open);
                let objection = Objection {
                    state: match decision.is_struck {
                        true => ObjectionState::Struck,
                        false => ObjectionState::Stands,
                    },
                    decided_by: Some(by.user),
                    ..open.ok_or(Rejection::NotFound {})?
                };
                (mark, objection)
            }
        };
        let mark = Mark {
            objection: Some(objection),
            ..mark.clone()
        };
        self.store(context, mark.clone());
        Ok(Some(mark))
    }

    fn transfer_marks(&mut self, context: Context, carry: CarryMarks) -> Result<(), Rejection> {
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let (from, to) = match carry.is_erased {
            true => (carry.user.0, carry.handle),
            false => (carry.handle, carry.user.0),
        };
        let marks = self.marks.of(from).map(|(_, mark)| mark);
        let negative = marks.filter(|mark| mark.deed.kind != MarkKind::Paid && !mark.is_struck());
        for mark in negative.take(MARKS_LISTED_MAX).cloned().collect::<Vec<_>>() {
            if !carry.is_erased {
                self.remove(mark.key());
            }
            let is_for_handle = carry.is_erased;
            write(
                context,
                (from, to),
                CarriedMark {
                    mark,
                    is_for_handle,
                },
            );
        }
        Ok(())
    }

    /// Stores a mark of an erased user. It keeps its ID and its expiry.
    pub(crate) fn receive_mark(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        carried: CarriedMark,
    ) {
        let mark = Mark {
            user: UserId(message.to),
            // The new owner can object again if no manager has decided.
            objection: carried.mark.objection_in(ObjectionState::Stands),
            ..carried.mark
        };
        if carried.is_for_handle {
            self.marks.put(mark.key(), mark);
        } else if self.marks.get(mark.key()).is_none() {
            self.store(context, mark);
        }
    }

    /// Adds the mark that a sale reports.
    pub(crate) fn deliver(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        activity: BidderActivity,
    ) {
        if activity.is_retraction {
            return self.retract(context, UserId(message.to), &activity);
        }
        let mark = Mark {
            user: UserId(message.to),
            mark_id: context.mint_id(),
            deed: activity,
            at: context.now().into(),
            until: (context.now() + MARK_LIFETIME_MS).into(),
            objection: None,
        };
        self.store(context, mark);
    }

    /// Lets a mark expire now. If its invoice was replaced since, the mark has an earlier number.
    fn retract(&mut self, context: Context, user: UserId, activity: &BidderActivity) {
        let marks =
            self.marks
                .of(user.0)
                .map(|(_, mark)| mark)
                .filter(|Mark { deed: marked, .. }| {
                    (marked.sale_id, marked.kind) == (activity.sale_id, activity.kind)
                        && marked.number <= activity.number
                });
        if let Some(mut mark) = marks.max_by_key(|mark| mark.deed.number).cloned() {
            mark.until = context.now().into();
            self.remove(mark.key());
            context.emit(mark);
        }
    }

    fn store(&mut self, context: Context, mark: Mark) {
        self.remove(mark.key());
        self.open_objections.extend(mark.objection_key());
        self.marks.put(mark.key(), mark.clone());
        context.emit(mark);
    }

    fn remove(&mut self, key: Key) {
        if let Some(entry) = self.marks.get(key).and_then(Mark::objection_key) {
            self.open_objections.remove(&entry);
        }
        self.marks.remove(key);
    }

    /// Fires the earliest deadline: removes an expired mark, or upholds an objection that was not decided in time.
    pub(crate) fn fire_next(&mut self, context: Context) {
        let Some((key, mut mark)) = self.marks.first_due() else {
            return;
        };
        match &mut mark.objection {
            Some(objection) if context.now() < mark.until.0 => {
                objection.state = ObjectionState::Struck;
                self.store(context, mark);
            }
            _ => self.remove(key),
        }
    }

    /// Answers a query.
    #[must_use]
    pub fn query(&self, query: &Query) -> Reputation {
        let mut marks: Vec<&Mark> = match query {
            Query::Of { user } => self.marks.of(user.0).map(|(_, mark)| mark).collect(),
            Query::Objections {} => {
                let open_objections = self.open_objections.iter().take(MARKS_LISTED_MAX);
                open_objections
                    .filter_map(|(_, key)| self.marks.get(*key))
                    .collect()
            }
        };
        if matches!(query, Query::Of { .. }) {
            marks.sort_by_key(|mark| (mark.deed.kind == MarkKind::Paid, Reverse(mark.at)));
        }
        let mut counts = ReputationCounts::default();
        marks.iter().for_each(|mark| counts.add(mark));
        let marks = marks.into_iter().take(MARKS_LISTED_MAX).cloned().collect();
        Reputation {
            counts,
            index: Some(counts.index()),
            marks,
        }
    }
}

impl Domain for ReputationDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        self.marks.view()
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = self.marks.restore_slot(slot, bytes)?;
        let marks = self.marks.in_slot(slot);
        self.open_objections
            .extend(marks.filter_map(Mark::objection_key));
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        self.marks.bytes_of(slot, entity)
    }
}

//! The purchase log: the user, operation, address and outcome of each purchase attempt.
//!
//! Nothing is recorded until a consumer is attached. Notes are buffered in memory for about a second. Repeats of a rejection
//! within a minute are counted, and emitted as one note when that minute ends. Rejections that concern no existing event, hold or
//! ticket are aggregated per address, so invalid requests cannot fill the archive. When the buffer is full, new notes are dropped
//! and counted in a metric.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use gateway::Failure;
use gateway::auth::Caller;
use gateway::auth::authorisation::Action;
use gateway::calls::RawRequest;
use gateway::shards::Shards;
use parking_lot::Mutex;
use serde::Deserialize;
use uuid::Uuid;

use crate::roles::{BUYERS, PAYERS};

/// The capacity of the buffer, over all shards. Concurrent requests can exceed it by two notes a shard.
const NOTES_MAX: usize = 200_000;
/// The window in which repeats of a rejection are aggregated.
const REJECTIONS_MS: i64 = 60_000;
/// Error codes of requests that are invalid or name nothing that exists, and so concern no real purchase.
const INVALID_REQUEST_CODES: [&str; 4] = [
    "bad_request",
    "hold_not_found",
    "message_too_large",
    "not_found",
];

/// One attempt to buy, or to return or transfer a purchase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PurchaseAttempt {
    /// The time of the attempt, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The requested operation, such as `check_out`.
    pub operation: &'static str,
    /// The caller's user ID.
    pub person: Uuid,
    /// The caller's IP address, taken from forwarding headers only if a trusted proxy set them.
    pub address: IpAddr,
    /// The event that the attempt concerns.
    pub event_id: Uuid,
    /// The ID of the hold, order or ticket.
    pub subject: Uuid,
    /// `ok`, or the error code of the rejection.
    pub outcome: &'static str,
    /// The number of attempts in this note. Only repeated rejections have more than one.
    pub times: u32,
}

/// Groups equal rejections: operation, outcome, address, user and event. The last two are nil for the codes in [`INVALID_REQUEST_CODES`].
type RejectionKey = (&'static str, &'static str, IpAddr, Uuid, Uuid);

#[derive(Debug, Default)]
struct Notes {
    /// Notes for the next drain.
    new: Vec<PurchaseAttempt>,
    /// Recent rejections, with the number of their repeats.
    rejections: BTreeMap<RejectionKey, PurchaseAttempt>,
}

impl Notes {
    fn count(&self) -> usize {
        self.new.len() + self.rejections.len()
    }

    /// Returns `false` if the buffer is full and the note was dropped.
    fn add(&mut self, note: PurchaseAttempt, is_full: bool) -> bool {
        if note.outcome == "ok" {
            if !is_full {
                self.new.push(note);
            }
            return !is_full;
        }
        let (person, event) = match INVALID_REQUEST_CODES.contains(&note.outcome) {
            true => (Uuid::nil(), Uuid::nil()),
            false => (note.person, note.event_id),
        };
        let key = (note.operation, note.outcome, note.address, person, event);
        if let Some(known) = self.rejections.get_mut(&key) {
            known.times = known.times.saturating_add(1);
            return true;
        }
        if !is_full {
            self.new.push(note);
            self.rejections
                .insert(key, PurchaseAttempt { times: 0, ..note });
        }
        !is_full
    }

    /// Drains the new notes, and the repeat counts whose window has ended by `now_ms`.
    fn take(&mut self, now_ms: i64) -> Vec<PurchaseAttempt> {
        let mut taken = std::mem::take(&mut self.new);
        let is_in_window = |note: &PurchaseAttempt| note.at_ms + REJECTIONS_MS > now_ms;
        self.rejections.retain(|_, note| {
            let stays = is_in_window(note);
            if !stays && note.times > 0 {
                taken.push(*note);
            }
            stays
        });
        taken
    }
}

#[derive(Debug, Default)]
pub struct PurchaseLog {
    is_enabled: AtomicBool,
    shards: Shards<Mutex<Notes>>,
    /// The notes in all shards. It changes only under the lock of the shard that changes.
    count: AtomicUsize,
}

impl PurchaseLog {
    pub(crate) fn note(
        &self,
        caller: &Caller,
        operation: &'static str,
        (event_id, subject): (Uuid, Uuid),
        failure: Option<&Failure>,
    ) {
        if !self.is_enabled.load(Ordering::Relaxed) {
            return;
        }
        let note = PurchaseAttempt {
            at_ms: grid::time::now_utc().as_millisecond(),
            operation,
            person: caller.user.0,
            address: caller.address,
            event_id,
            subject,
            outcome: failure.map_or("ok", Failure::name),
            times: 1,
        };
        if !self.add(note) {
            metrics::counter!("gateway_purchase_notes_lost_total").increment(1);
        }
    }

    /// Returns `false` if the note was dropped.
    fn add(&self, note: PurchaseAttempt) -> bool {
        // Equal rejections must meet in one shard.
        let shard = match INVALID_REQUEST_CODES.contains(&note.outcome) {
            true => self.shards.of_key(&note.address),
            false => self.shards.of_key(&note.person),
        };
        let mut notes = shard.lock();
        let before = notes.count();
        let is_kept = notes.add(note, self.count.load(Ordering::Relaxed) >= NOTES_MAX);
        self.count
            .fetch_add(notes.count() - before, Ordering::Relaxed);
        is_kept
    }

    /// Records a purchase attempt that was rejected because the caller lacks the role.
    pub fn note_denial(
        &self,
        caller: Option<&Caller>,
        action: Action,
        request: RawRequest<'_>,
        failure: &Failure,
    ) {
        let known = caller.filter(|caller| !caller.is_anonymous);
        if let Some(caller) = known.filter(|_| is_about_buying(action)) {
            let what = (event_in(request).unwrap_or_default(), Uuid::nil());
            self.note(caller, action.name, what, Some(failure));
        }
    }

    /// Enables recording, once a consumer is attached.
    pub fn enable(&self) {
        self.is_enabled.store(true, Ordering::Relaxed);
    }

    /// Drains the notes. The last drain also flushes the repeat counts whose window is still open.
    pub fn take(&self, is_last: bool) -> Vec<PurchaseAttempt> {
        let now_ms = match is_last {
            true => i64::MAX,
            false => grid::time::now_utc().as_millisecond(),
        };
        self.take_at(now_ms)
    }

    fn take_at(&self, now_ms: i64) -> Vec<PurchaseAttempt> {
        let mut taken = Vec::new();
        for shard in self.shards.each() {
            let mut notes = shard.lock();
            let before = notes.count();
            taken.extend(notes.take(now_ms));
            self.count
                .fetch_sub(before - notes.count(), Ordering::Relaxed);
        }
        taken.sort_by_key(|note| note.at_ms);
        taken
    }
}

/// The event that a request names: in its path over HTTP, or in `event_id` of a message.
pub(crate) fn event_in(request: RawRequest<'_>) -> Option<Uuid> {
    #[derive(Deserialize)]
    struct About {
        event_id: Uuid,
    }

    let RawRequest::Query(uri) = request else {
        return Some(request.read::<About>().ok()?.event_id);
    };
    let rest = uri.path().strip_prefix("/v1/events/")?;
    Uuid::try_parse(rest.split('/').next()?).ok()
}

/// Whether the action buys, returns or transfers a purchase.
fn is_about_buying(action: Action) -> bool {
    matches!(action.who, BUYERS | PAYERS)
        || matches!(
            action.name,
            "check_out" | "leave_seats" | "give_back" | "pass_on"
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(at_ms: i64, person: u128, outcome: &'static str) -> PurchaseAttempt {
        PurchaseAttempt {
            at_ms,
            operation: "hold_seats",
            person: Uuid::from_u128(person),
            address: IpAddr::from([127, 0, 0, 1]),
            event_id: Uuid::from_u128(7),
            subject: Uuid::nil(),
            outcome,
            times: 1,
        }
    }

    #[test]
    fn a_new_outcome_is_reported_at_once_and_repeated_rejections_are_counted() {
        let notes = PurchaseLog::default();
        for person in [1, 1, 2] {
            notes.add(note(0, person, "ok"));
            notes.add(note(0, person, "sold_out"));
            notes.add(note(0, person, "not_found"));
        }
        let reported = |now_ms| {
            let reported = notes.take_at(now_ms).into_iter();
            let mut reported: Vec<_> = reported.map(|note| (note.outcome, note.times)).collect();
            reported.sort_unstable();
            reported
        };
        // One note per user who requested seats, and one for all requests for unknown events.
        let rejections = [("not_found", 1), ("sold_out", 1), ("sold_out", 1)];
        assert_eq!(
            reported(REJECTIONS_MS - 1),
            [&rejections[..1], &[("ok", 1); 3], &rejections[1..]].concat()
        );
        assert_eq!(reported(REJECTIONS_MS), [("not_found", 2), ("sold_out", 1)]);
        assert_eq!(notes.take(true), []);
        assert_eq!(notes.count.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_flood_of_invalid_requests_is_one_note_a_minute() {
        let notes = PurchaseLog::default();
        for person in 0..100_000 {
            assert!(notes.add(note(0, person, "hold_not_found")));
        }
        let reported = notes.take(true);
        assert_eq!(
            reported.iter().map(|note| note.times).collect::<Vec<_>>(),
            [1, 99_999]
        );
    }
}

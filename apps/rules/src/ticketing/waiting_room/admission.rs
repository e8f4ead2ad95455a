//! Opens a room, and runs its timers: sealing the list, admitting by rate and by seats, and expiring unused passes.

use grid_core::{CowVec, Timestamp};

use super::index::RoomIndex;
use super::lottery::{self, Secret};
use super::messages::{ADMISSION_INTERVAL_MS, BATCH_MAX, Change, Phase, Rejection, Reply};
use super::space::{RoomWriter, WaitingRoomDomain, check_rate};
use super::state::{Batch, CREDIT_PER_PASS, Room, Stage};
use crate::feature_level::{LEVEL_FAIR_ON_SALE, LEVEL_PACED_ADMISSION};
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::OnSaleStatus;

/// By how much a batch may exceed the rate while the room catches up, in percent.
const CATCH_UP_PERCENT: u64 = 25;

/// While memory is full, a room checks this often whether it can admit users again.
const MEMORY_PAUSE_MS: u64 = 1_000;
/// The same while every unsold seat is on hold. That can last for days, if the seats await bank transfers.
const NO_FREE_SEAT_PAUSE_MS: u64 = 5_000;

impl WaitingRoomDomain {
    pub(super) fn open_now(
        &mut self,
        context: Context,
        sale: &OnSaleStatus,
        event_id: EventId,
        secret: Option<Secret>,
    ) -> Result<Reply, Rejection> {
        if context.now() < sale.on_sale_at {
            let rule = "a room opens when the sale has begun, not before".to_owned();
            return Err(Rejection::Invalid(rule));
        }
        let mut writer = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        let lottery = &writer.room.lottery;
        match (writer.room.phase, secret) {
            (Phase::Open, _) => return Err(Rejection::AlreadyOpen),
            (Phase::Gathering, Some(_)) => return Err(Rejection::NotSealed),
            (Phase::Gathering, None) => writer.seal(context, event_id),
            // The leader could see the secret when it drew this log entry's entropy.
            (Phase::Sealed, Some(_)) if lottery.sealed_index == context.index() => {
                return Err(Rejection::NotSealed);
            }
            (Phase::Sealed, Some(secret)) if lottery::commitment(&secret) == lottery.commitment => {
                writer.open(context, event_id, secret);
            }
            (Phase::Sealed, Some(_)) => return Err(Rejection::WrongSecret),
            (Phase::Sealed, None) => {
                let missing = "secret: the list is sealed, and the secret is awaited".to_owned();
                return Err(Rejection::Invalid(missing));
            }
        }
        Ok(writer.room.status_reply())
    }

    pub(super) fn set_paused(
        &mut self,
        context: Context,
        event_id: EventId,
        by: UserId,
        is_paused: bool,
    ) -> Result<Reply, Rejection> {
        let writer = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        let room = writer.room;
        if room.control.is_paused != is_paused {
            room.control.is_paused = is_paused;
            context.emit(if is_paused {
                Change::Paused { event_id, by }
            } else {
                // No admission credit accumulates during a pause.
                room.credit = 0;
                room.credited_at = context.now();
                Change::Resumed { event_id, by }
            });
        }
        Ok(room.status_reply())
    }

    pub(super) fn set_rate(
        &mut self,
        context: Context,
        event_id: EventId,
        by: UserId,
        rate_per_minute: u32,
    ) -> Result<Reply, Rejection> {
        check_rate(rate_per_minute)?;
        let writer = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        let room = writer.room;
        if room.rate_per_minute != rate_per_minute {
            room.credit = room.credit_at(context.now(), room.rate(writer.index));
            room.credited_at = context.now();
            room.rate_per_minute = rate_per_minute;
            context.emit(Change::RateChanged {
                event_id,
                by,
                rate_per_minute,
            });
        }
        Ok(room.status_reply())
    }

    /// Runs the room's next due action: sealing, expiring a batch, or admitting one.
    pub(super) fn step(&mut self, context: Context, sale: &OnSaleStatus, event_id: EventId) {
        let Some(mut writer) = self.writer(event_id) else {
            return;
        };
        let now = context.now();
        let follows_sale = context.feature_level() >= LEVEL_FAIR_ON_SALE;
        if follows_sale {
            writer.follow_sale(context, sale, event_id);
        }
        if writer.room.phase == Phase::Gathering {
            if writer.room.opens_at <= now && !writer.room.is_halted() {
                writer.seal(context, event_id);
            }
        } else if writer.room.next_expiry().is_some_and(|at| at <= now) {
            match follows_sale && writer.room.passes_must_wait(sale, now) {
                true => writer.renew_passes(context, event_id),
                false => writer.expire_batch(context, event_id),
            }
        } else if context.is_memory_full() {
            // Holds are rejected, so an admitted user would lose their turn.
            (writer.room.credit, writer.room.credited_at) = (0, now + MEMORY_PAUSE_MS);
        } else if follows_sale && sale.free == 0 {
            (writer.room.credit, writer.room.credited_at) = (0, now + NO_FREE_SEAT_PAUSE_MS);
        } else {
            writer.admit(context, sale, event_id);
        }
    }
}

impl RoomWriter<'_> {
    /// Closes the list of the early entries, and runs the lottery if the secret is known.
    fn seal(&mut self, context: Context, event_id: EventId) {
        let lottery = &mut self.room.lottery;
        let entropy = context.draw().to_be_bytes();
        lottery.early = self.room.entries.len() as u32;
        lottery.entropy = Some(entropy);
        lottery.sealed_index = context.index();
        self.room.phase = Phase::Sealed;
        let secret = lottery.secret;
        context.emit(Change::Sealed {
            event_id,
            early: lottery.early,
            list_digest: lottery.list_digest,
            entropy,
        });
        if let Some(secret) = secret {
            self.open(context, event_id, secret);
        }
    }

    /// Draws the order of the early entries.
    fn open(&mut self, context: Context, event_id: EventId, secret: Secret) {
        let lottery = &mut self.room.lottery;
        let Some(entropy) = lottery.entropy else {
            return;
        };
        let seed = lottery::seed(&secret, &entropy, &lottery.list_digest, event_id.0);
        lottery.secret = Some(secret);
        lottery.seed = Some(seed);
        lottery.order = CowVec::from_iter(lottery::order(&seed, lottery.early));
        self.room.phase = Phase::Open;
        self.room.credit = 0;
        self.room.credited_at = context.now();
        self.index.open(self.room);
        context.emit(Change::Opened {
            event_id,
            secret,
            seed,
        });
    }

    fn expire_batch(&mut self, context: Context, event_id: EventId) {
        let room = &mut *self.room;
        let Some(batch) = room.batches.get(room.batches_expired as usize).copied() else {
            return;
        };
        room.batches_expired += 1;
        let mut numbers = Vec::new();
        for rank in batch.first_rank..batch.end_rank {
            let number = room.number_of(rank);
            if room.entry(number).map(|entry| entry.stage) == Some(Stage::Admitted) {
                room.set_stage(number, Stage::Expired);
                numbers.push(number);
            }
        }
        room.passes_open -= numbers.len() as u32;
        room.counts.expired += numbers.len() as u32;
        if !numbers.is_empty() {
            context.emit(Change::PassesExpired {
                event_id,
                numbers: numbers.into(),
            });
        }
    }

    /// Admits the next waiting users, as many as the rate and the unsold seats allow.
    fn admit(&mut self, context: Context, sale: &OnSaleStatus, event_id: EventId) {
        let room = &mut *self.room;
        let now = context.now();
        let rate = room.rate(self.index);
        let credit = room.credit_at(now, rate);
        let passes = room
            .available_passes(self.index.waiting, sale)
            .min(Room::batch_max(rate, context.feature_level()))
            .min(u32::try_from(credit / CREDIT_PER_PASS).unwrap_or(u32::MAX));
        if !room.is_admitting() || passes == 0 {
            return;
        }
        room.credit = credit - u64::from(passes) * CREDIT_PER_PASS;
        room.credited_at = now;
        let first_rank = room.next_rank;
        let mut issued = 0;
        while issued < passes && (room.next_rank as usize) < room.entries.len() {
            let number = room.number_of(room.next_rank);
            if room.entry(number).map(|entry| entry.stage) == Some(Stage::Waiting) {
                room.set_stage(number, Stage::Admitted);
                issued += 1;
            }
            room.next_rank += 1;
        }
        self.index.waiting -= issued;
        room.passes_open += issued;
        room.counts.admitted += issued;
        let batch = Batch {
            first_rank,
            end_rank: room.next_rank,
            passes: issued,
            expires_at: now + room.pass_ms,
        };
        room.batches.push(batch);
        context.emit(Change::Admitted {
            event_id,
            first_rank,
            end_rank: batch.end_rank,
            passes: issued,
            expires_at: batch.expires_at,
        });
    }
}

impl Room {
    fn status_reply(&self) -> Reply {
        Reply::Changed {
            phase: self.phase,
            is_paused: self.control.is_paused,
        }
    }

    /// When the oldest unexpired batch expires.
    pub(super) fn next_expiry(&self) -> Option<Timestamp> {
        let batch = self.batches.get(self.batches_expired as usize)?;
        Some(batch.expires_at)
    }

    /// The largest batch. Saved credit is spent over several batches: a second's worth of buyers would all request their seats at once,
    /// and queue behind each other.
    fn batch_max(rate_per_minute: u32, level: u16) -> u32 {
        if level < LEVEL_PACED_ADMISSION {
            return BATCH_MAX;
        }
        let rate = u64::from(rate_per_minute);
        let usual = rate * ADMISSION_INTERVAL_MS * (100 + CATCH_UP_PERCENT) / 100;
        let batch = usual.div_ceil(CREDIT_PER_PASS);
        u32::try_from(batch).map_or(BATCH_MAX, |batch| batch.clamp(1, BATCH_MAX))
    }

    /// How many users could get passes if only the unsold seats limited them.
    pub(super) fn available_passes(&self, waiting: u32, sale: &OnSaleStatus) -> u32 {
        self.passes_open_max(sale.unsold, sale.seats_per_buyer)
            .saturating_sub(self.passes_open)
            .min(waiting)
    }

    /// The room's next deadline.
    pub(super) fn next_due(&self, index: &RoomIndex, sale: &OnSaleStatus) -> Option<Timestamp> {
        let admission = || {
            let rate = self.rate(index);
            if !self.is_admitting() || rate == 0 || self.available_passes(index.waiting, sale) == 0
            {
                return None;
            }
            let missing = CREDIT_PER_PASS.saturating_sub(self.credit);
            let wait_ms = missing.div_ceil(u64::from(rate));
            let last = self.batches.last();
            let last_at = last.map(|batch| batch.expires_at.as_millis() - self.pass_ms);
            let spaced_ms = last_at.map_or(0, |at| at + ADMISSION_INTERVAL_MS);
            let credited_ms = self.credited_at.as_millis() + wait_ms;
            Some(Timestamp::from_millis(credited_ms.max(spaced_ms)))
        };
        let own = match self.phase {
            Phase::Gathering => (!self.is_halted()).then_some(self.opens_at),
            Phase::Sealed => None,
            Phase::Open => admission(),
        };
        let due = [own, self.next_expiry(), self.continues_at(sale)];
        due.into_iter().flatten().min()
    }
}

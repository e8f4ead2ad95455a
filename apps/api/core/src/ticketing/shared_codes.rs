//! Moves the unused seats of a shared code to the date on which a buyer needs them. `show/shared_codes.rs` of `app-rules`
//! has the protocol.
//!
//! A request first goes to its event as usual, so codes cost nothing extra until one runs out there.

use app_rules::EventId;
use app_rules::domains::{Answer, Done};
use app_rules::ids::Actor;
use app_rules::ticketing::show::{self, CodeSeats, QueryKind, TransferCodeSeats};
use gateway::Failure;
use gateway::calls::{CallContext, Requester};

use crate::calls::context::{ContextExt, supports_schedules};
use crate::calls::{execute, query_entity};

/// Other buyers can take the seats that were fetched for a request, so it is retried this often.
const RETRIES_MAX: u8 = 3;
/// The most seats that a date fetches beyond those of the request, so that its next buyers need no transfer.
const EXTRA_SEATS_MAX: u32 = 100;

pub fn is_used_up<T>(result: &Result<T, Failure>) -> bool {
    matches!(result, Err(failure) if failure.name() == "code_used_up")
}

/// The retries of a request that was rejected with `code_used_up`.
#[derive(Debug)]
pub struct Retries {
    event_id: EventId,
    code: String,
    seats: u32,
    count: u8,
    key: String,
}

impl Retries {
    pub const fn new(event_id: EventId, code: String, seats: u32) -> Self {
        Self {
            event_id,
            code,
            seats,
            count: 0,
            key: String::new(),
        }
    }

    /// Fetches seats from the show's other dates, and returns the context for the next retry; `None` if the rejection is final.
    ///
    /// The grid remembers each rejection, so each retry has its own idempotency key, derived from the client's. A retry is made even
    /// if no seats were found: when a client repeats a request that succeeded, it must reach the reply that was stored for it.
    pub async fn next<'a>(
        &'a mut self,
        context: CallContext<'a>,
    ) -> Result<Option<CallContext<'a>>, Failure> {
        if self.count == RETRIES_MAX || !supports_schedules(context) {
            return Ok(None);
        }
        let here = self.read(context, self.event_id).await?;
        let is_shared =
            |here: &CodeSeats| here.shared.owner.is_some() || !here.shared.transfers.is_empty();
        let Some(here) = here.filter(is_shared) else {
            return Ok(None);
        };
        // At first, another request may have fetched enough already. If that was used up as well, there is a rush.
        if here.left < self.seats || self.count > 0 {
            self.fetch(context, here).await?;
        }
        self.count += 1;
        let key = context.by.key(context.grid())?;
        self.key = format!("{:032x}", key.subkey(&[b'c', self.count]).key.0);
        let by = Requester {
            key: Some(&self.key),
            ..context.by
        };
        Ok(Some(CallContext { by, ..context }))
    }

    async fn fetch(&self, context: CallContext<'_>, here: CodeSeats) -> Result<(), Failure> {
        let Some(owner_id) = here.shared.owner.map(|owner| owner.event_id) else {
            return self
                .reclaim(context, (self.event_id, here), self.seats)
                .await
                .map(drop);
        };
        let Some(owner) = self.read(context, owner_id).await? else {
            return Ok(());
        };
        let missing = match self.seats.saturating_sub(here.left) {
            0 => self.seats,
            missing => missing,
        };
        let owner = self.reclaim(context, (owner_id, owner), missing).await?;
        let give = missing + (owner.left / 8).min(EXTRA_SEATS_MAX);
        self.transfer(context, (owner_id, &owner), (self.event_id, &here), give)
            .await
            .map(drop)
    }

    /// Takes unused seats back from other dates until the owning date has `wanted`. Returns its new state.
    async fn reclaim(
        &self,
        context: CallContext<'_>,
        (owner_id, mut owner): (EventId, CodeSeats),
        wanted: u32,
    ) -> Result<CodeSeats, Failure> {
        let transfers = owner.shared.transfers.iter();
        let borrowers = transfers
            .filter(|(id, totals)| totals.given > totals.received && **id != self.event_id);
        let borrowers: Vec<EventId> = borrowers.map(|(id, _)| *id).collect();
        for date_id in borrowers {
            if owner.left >= wanted {
                break;
            }
            if let Some(date) = self.read(context, date_id).await? {
                let give = (wanted - owner.left).max(date.left / 2);
                owner = self
                    .transfer(context, (date_id, &date), (owner_id, &owner), give)
                    .await?;
            }
        }
        Ok(owner)
    }

    /// Moves up to `give` seats, and completes earlier transfers between the two dates that were interrupted. Returns the
    /// receiver's new state.
    async fn transfer(
        &self,
        context: CallContext<'_>,
        (from_id, from): (EventId, &CodeSeats),
        (to_id, to): (EventId, &CodeSeats),
        give: u32,
    ) -> Result<CodeSeats, Failure> {
        let (at_giver, at_receiver) = (from.shared.with(to_id), to.shared.with(from_id));
        let mut given = at_giver.given;
        if (from.left > 0 || at_receiver.given > at_giver.received)
            && let Some(from) = self
                .record(context, (from_id, to_id), at_receiver.given, give)
                .await?
        {
            given = from.shared.with(to_id).given;
        }
        let received = match given > at_receiver.received {
            true => self.record(context, (to_id, from_id), given, 0).await?,
            false => None,
        };
        Ok(received.unwrap_or_else(|| to.clone()))
    }

    async fn record(
        &self,
        context: CallContext<'_>,
        (event_id, other): (EventId, EventId),
        received: u64,
        give: u32,
    ) -> Result<Option<CodeSeats>, Failure> {
        let (grid, caller) = (context.grid(), context.by.caller);
        let transfer = TransferCodeSeats {
            event_id,
            code: self.code.clone(),
            other,
            received,
            give,
        };
        // A fresh key, because a repeated request needs the current totals.
        let key = (grid.command_key(caller.user, None)?, "transfer_code_seats");
        match execute(grid, key, Actor::new(caller.user, true), transfer.into()).await {
            Ok(Done::Show(show::Done::CodeSeats(seats))) => Ok(Some(seats)),
            Ok(_) => Err(Failure::unexpected(
                "expected the reply to transferring a code's seats",
            )),
            Err(failure) => unless_unavailable(failure),
        }
    }

    async fn read(
        &self,
        context: CallContext<'_>,
        event_id: EventId,
    ) -> Result<Option<CodeSeats>, Failure> {
        let query = show::Query::from(QueryKind::CodeSeats {
            event_id,
            code: self.code.clone(),
        });
        match query_entity(context, event_id.0, query.into()).await {
            Ok(Answer::Show(show::Answer::CodeSeats(seats))) => Ok(Some(seats)),
            Ok(_) => Err(Failure::unexpected("expected a code's seats")),
            Err(failure) => unless_unavailable(failure),
        }
    }
}

/// A date that lacks the code, or no longer exists, has no seats to give. A date that cannot be reached may have some, so the buyer
/// gets that error instead of `code_used_up`.
fn unless_unavailable(failure: Failure) -> Result<Option<CodeSeats>, Failure> {
    match failure.name() {
        "not_found" | "code_unknown" | "code_used_up" => Ok(None),
        _ => Err(failure),
    }
}

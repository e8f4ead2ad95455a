//! The path of a large body, over HTTP or a WebSocket: authorise by its start, reserve memory, and only then read, parse and
//! run it on a thread that serves no other request.

use std::sync::Arc;

use grid::Read;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};

use super::call::{BodyGuard, Call};
use super::context::CallContext;
use super::guard::entity_in;
use super::operation::Requester;
use super::raw_request::{PathValues, RawRequest};
use super::response::CallResult;
use crate::auth::Caller;
use crate::body_budget::{Reservation, Tier, parsing_bytes};
use crate::effects;
use crate::failure::Failure;
use crate::protocol::shape;
use crate::protocol::text::Text;
use crate::quotas;
use crate::shared::Shared;

/// A request whose large body may be read.
#[derive(Debug)]
pub(crate) struct LargeRequest {
    shared: Arc<Shared>,
    call: &'static Call,
    caller: Caller,
    key: Option<String>,
    path_values: [Option<String>; 2],
    /// The guard, if the start of the body did not name the entity.
    pending_guard: Option<&'static dyn BodyGuard>,
    tier: Tier,
    _received: Reservation,
}

impl LargeRequest {
    /// Authorises a request by the `start` of its body, and reserves memory for a body of `length` bytes.
    pub(crate) async fn admit(
        (shared, by): (&Arc<Shared>, Requester<'_>),
        (call, path_values): (&'static Call, &PathValues<'_>),
        (start, length): (&[u8], usize),
    ) -> Result<Self, Failure> {
        let entity = call
            .guard
            .and_then(|guard| entity_in(guard.entity_field()?, start));
        if let Some(guard) = call.guard {
            guard
                .authorise(context_for(shared, by, call), entity)
                .await?;
        }
        let is_authorised = call.guard.is_some()
            || call.permission().needs_staff_role()
            || quotas::has_staff_role(shared, by.caller);
        let tier = match is_authorised {
            true => Tier::Staff,
            false => Tier::Public,
        };
        Ok(Self {
            _received: shared.body_budget.reserve_receive(tier, length).await?,
            shared: Arc::clone(shared),
            call,
            caller: by.caller,
            key: by.key.map(str::to_owned),
            path_values: path_values.clone().map(|part| part.map(Text::into_string)),
            pending_guard: call.guard.filter(|_| entity.is_none()),
            tier,
        })
    }

    /// Parses the whole body and runs the call. `form` says where in a request the JSON came from.
    pub(crate) async fn run(
        self,
        body: Vec<u8>,
        form: fn(&str) -> RawRequest<'_>,
    ) -> Result<CallResult, Failure> {
        let tier = self.tier;
        let scan = move || {
            let json = shape::checked_text(body)?;
            let entity = self
                .pending_guard
                .and_then(|guard| entity_in(guard.entity_field()?, json.as_bytes()));
            let per_byte = self.call.guard.map_or(0, BodyGuard::memory_per_byte);
            let bytes = parsing_bytes(&json).max(json.len() * per_byte);
            Ok::<_, Failure>((json, entity, bytes, self))
        };
        let (json, entity, bytes, this) = match tier {
            // Such a body has at most 256 KiB, and each further thread would keep memory of its own.
            Tier::Public => scan()?,
            Tier::Staff => spawn_blocking(scan).await.map_err(|_| interrupted())??,
        };
        if let Some(guard) = this.pending_guard.filter(|_| entity.is_some()) {
            let context = context_for(&this.shared, this.requester(), this.call);
            guard.authorise(context, entity).await?;
        }
        let parsed = this
            .shared
            .body_budget
            .reserve_parse(this.tier, bytes)
            .await?;
        // The handler converts and encodes the body between its awaits, so all of it runs on that thread. Like any other
        // request, it ends at its next await when the client goes away.
        let client_left = CancellationToken::new();
        let _on_drop = client_left.clone().drop_guard();
        let span = Span::current();
        let work = spawn_blocking(move || {
            let _parsed = parsed;
            let work = this.work(form(&json)).instrument(span);
            Handle::current().block_on(client_left.run_until_cancelled(work))
        });
        work.await.ok().flatten().ok_or_else(interrupted)?
    }

    async fn work(&self, raw: RawRequest<'_>) -> Result<CallResult, Failure> {
        let path_values = self.path_values.each_ref();
        let path_values = path_values.map(|part| part.as_deref().map(|part| Text(part.into())));
        let by = (&*self.shared, self.requester());
        let work = self.call.begin(by, (&path_values, raw), Read::Linearizable);
        effects::track(work?).await
    }

    fn requester(&self) -> Requester<'_> {
        Requester {
            caller: self.caller,
            key: self.key.as_deref(),
        }
    }
}

fn context_for<'a>(shared: &'a Shared, by: Requester<'a>, call: &Call) -> CallContext<'a> {
    CallContext {
        name: call.name,
        ..CallContext::internal(shared, by)
    }
}

fn interrupted() -> Failure {
    let text = "the request was interrupted: send it again with the same key";
    Failure::outcome_unknown(text)
}

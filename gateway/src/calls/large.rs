//! The path of a large body, over HTTP or a WebSocket: authorise by its start, reserve memory, and only then read, parse and
//! run it on a thread that serves no other request.

use std::sync::Arc;

use app_rules::EventId;
use app_rules::auctions::saleroom::PaddlesQuery;
use grid::Read;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use super::call::Call;
use super::context::{CallContext, CallResult};
use super::guard::Guard;
use super::operation::Requester;
use super::queries::query_partition;
use super::sent::{Parts, Sent};
use crate::api::ticketing;
use crate::api::ticketing::ownership::office;
use crate::body_budget::{Lane, Reservation, parsing_bytes};
use crate::failure::Failure;
use crate::people::{Caller, Role};
use crate::protocol::code::ErrorCode;
use crate::protocol::shape;
use crate::protocol::text::Text;
use crate::quotas;
use crate::shared::Shared;

/// A seating plan is one base64 string, whose shape says nothing about the memory of the document inside.
const PLAN_BYTES_PER_BYTE: usize = 32;

/// A request whose large body may be read.
#[derive(Debug)]
pub(crate) struct LargeRequest {
    shared: Arc<Shared>,
    call: &'static Call,
    caller: Caller,
    key: Option<String>,
    address: [Option<String>; 2],
    /// The guard, if the start of the body did not name the entity.
    unchecked: Option<Guard>,
    lane: Lane,
    _received: Reservation,
}

impl LargeRequest {
    /// Authorises a request by the `start` of its body, and reserves memory for a body of `length` bytes.
    pub(crate) async fn admit(
        (shared, by): (&Arc<Shared>, Requester<'_>),
        (call, address): (&'static Call, &Parts<'_>),
        (start, length): (&[u8], usize),
    ) -> Result<Self, Failure> {
        let entity = call.guard.and_then(|guard| guard.entity_in(start));
        if let Some(guard) = call.guard {
            authorise(guard, context_for(shared, by, call), entity).await?;
        }
        let is_authorised = call.guard.is_some()
            || call.who().needs_staff_role()
            || quotas::has_staff_role(shared, by.caller);
        let lane = match is_authorised {
            true => Lane::Staff,
            false => Lane::Public,
        };
        Ok(Self {
            _received: shared.body_budget.to_receive(lane, length).await?,
            shared: Arc::clone(shared),
            call,
            caller: by.caller,
            key: by.key.map(str::to_owned),
            address: address.clone().map(|part| part.map(Text::into_string)),
            unchecked: call.guard.filter(|_| entity.is_none()),
            lane,
        })
    }

    /// Parses the whole body and runs the call. `form` says where in a request the JSON came from.
    pub(crate) async fn run(
        self,
        body: Vec<u8>,
        form: fn(&str) -> Sent<'_>,
    ) -> Result<CallResult, Failure> {
        let lane = self.lane;
        let scan = move || {
            let json = shape::checked_text(body)?;
            let entity = self
                .unchecked
                .and_then(|guard| guard.entity_in(json.as_bytes()));
            let bytes = match self.call.guard {
                Some(Guard::Editor) => parsing_bytes(&json).max(json.len() * PLAN_BYTES_PER_BYTE),
                _ => parsing_bytes(&json),
            };
            Ok::<_, Failure>((json, entity, bytes, self))
        };
        let (json, entity, bytes, this) = match lane {
            // Such a body has at most 256 KiB, and each further thread would keep memory of its own.
            Lane::Public => scan()?,
            Lane::Staff => spawn_blocking(scan).await.map_err(|_| stopped())??,
        };
        if let Some(guard) = this.unchecked.filter(|_| entity.is_some()) {
            let context = context_for(&this.shared, this.requester(), this.call);
            authorise(guard, context, entity).await?;
        }
        let parsed = this.shared.body_budget.to_parse(this.lane, bytes).await?;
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
        work.await.ok().flatten().ok_or_else(stopped)?
    }

    async fn work(&self, sent: Sent<'_>) -> Result<CallResult, Failure> {
        let address = self.address.each_ref();
        let address = address.map(|part| part.as_deref().map(|part| Text(part.into())));
        let by = (&*self.shared, self.requester());
        let work = self.call.begin(by, (&address, sent), Read::Linearizable);
        work?.await
    }

    fn requester(&self) -> Requester<'_> {
        Requester {
            caller: self.caller,
            key: self.key.as_deref(),
        }
    }
}

/// Checks the right to `entity`. While that is not known, the caller must at least be staff of some event or sale.
async fn authorise(
    guard: Guard,
    context: CallContext<'_>,
    entity: Option<Uuid>,
) -> Result<(), Failure> {
    let caller = context.by.caller;
    match (guard, entity) {
        _ if caller.is_manager => Ok(()),
        (Guard::Editor, _) => ticketing::plans::check_allowed(context).await,
        (Guard::Event(right), Some(id)) => office(context, EventId(id), right).await.map(drop),
        (Guard::Sale, Some(sale_id)) => {
            // Only staff get a page of paddles, and this page is empty.
            let after = u32::MAX;
            let partition = context.grid().layout.partition_of(sale_id);
            let page = query_partition(context, partition, PaddlesQuery { sale_id, after }.into());
            page.await.map(drop)
        }
        (_, None) if caller.roles.has(Role::Host) => Ok(()),
        (_, None) => match quotas::status_of(context.shared, caller, None).await? {
            status if status.is_organiser => Ok(()),
            status if status.is_partial => Err(grid::GridError::Unavailable.into()),
            _ => Err(Failure::new(
                ErrorCode::Forbidden,
                "only staff may send a body of this size; if you are staff, put `event_id` or `sale_id` first in it",
            )),
        },
    }
}

fn context_for<'a>(shared: &'a Shared, by: Requester<'a>, call: &Call) -> CallContext<'a> {
    CallContext {
        name: call.name,
        ..CallContext::internal(shared, by)
    }
}

fn stopped() -> Failure {
    let text = "the request was interrupted: send it again with the same key";
    Failure::new(ErrorCode::Unavailable, text)
}

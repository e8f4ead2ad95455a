//! Finds the origin by which an event limits a buyer: their network address, or their confirmed mailbox. `ticketing/origin` of
//! `app-rules` has the limits.
//!
//! A request first goes to its event with what the caller's token and connection show. Only if the event wants a mailbox does the
//! gateway read the buyer's profile and send the request again, so most buyers cost no further query.

use app_rules::accounts::person;
use app_rules::domains::{Answer, DomainQuery};
use app_rules::ticketing::origin::{BuyerRequest, Origin, Rejection, Wanted};
use app_rules::{Command, EventId, LEVEL_FAIR_ON_SALE};
use credentials::address::mailbox_name;
use gateway::Failure;
use gateway::calls::{CallContext, Requester};
use gateway::quotas::{is_subject_to_quotas, network_of};
use processing_unit::domain::message::Rejection as _;
use uuid::Uuid;

use crate::calls::context::ContextExt;
use crate::calls::{self, on_own_behalf};
use crate::state::CoreExt;

/// The origin for a request's first attempt. `None` sends the released command, which counts against no address.
pub(crate) fn first_origin(context: CallContext<'_>, event_id: EventId) -> Option<Origin> {
    let (caller, origins) = (&context.by.caller, &context.shared.core().origins);
    let is_upgraded = context.grid().client.feature_level() >= LEVEL_FAIR_ON_SALE;
    if !is_upgraded || !is_subject_to_quotas(context.shared, caller) {
        return None;
    }
    if !caller.roles.is_guest() {
        return Some(Origin::Registered);
    }
    let network = network_of(caller.address).to_be_bytes();
    Some(Origin::Address {
        id: Uuid::from_u128(origins.hash(event_id, b'a', &network)),
        can_confirm: origins.sends_mail(),
    })
}

pub(crate) fn buyer_command(
    context: CallContext<'_>,
    event_id: EventId,
    origin: Origin,
    wanted: Wanted,
) -> Command {
    Command::Buyer(Box::new(BuyerRequest {
        event_id,
        user: context.by.user(),
        origin,
        wanted,
    }))
}

pub(crate) fn confirmation_needed() -> Failure {
    calls::refused(Rejection::EmailConfirmationNeeded {}.into())
}

pub fn needs_confirmation<T>(result: &Result<T, Failure>) -> bool {
    matches!(result, Err(failure) if failure.name() == Rejection::EmailConfirmationNeeded {}.code())
}

/// The second attempt of a request that [`needs_confirmation`].
#[derive(Debug)]
pub(crate) struct SecondAttempt {
    pub(crate) origin: Origin,
    /// The grid remembers the first rejection, so this attempt has its own idempotency key, derived from the client's.
    key: String,
}

impl SecondAttempt {
    /// `None` if the rejection is final.
    pub(crate) async fn find(
        context: CallContext<'_>,
        event_id: EventId,
    ) -> Result<Option<Self>, Failure> {
        let origin = match confirmed_mail(context).await? {
            Some(mail) => {
                let (origins, name) = (&context.shared.core().origins, mailbox_name(&mail));
                Origin::Mailbox(Uuid::from_u128(origins.hash(
                    event_id,
                    b'm',
                    name.as_bytes(),
                )))
            }
            None if first_origin(context, event_id) == Some(Origin::Registered) => {
                Origin::Unlimited
            }
            None => return Ok(None),
        };
        // A client that confirms an address and repeats its request must not get the reply for `Unlimited`.
        let purpose = [b'o', u8::from(origin == Origin::Unlimited)];
        let key = context.by.key(context.grid())?.subkey(&purpose);
        let key = format!("{:032x}", key.key.0);
        Ok(Some(Self { origin, key }))
    }

    pub(crate) fn context<'a>(&'a self, context: CallContext<'a>) -> CallContext<'a> {
        let by = Requester {
            key: Some(&self.key),
            ..context.by
        };
        CallContext { by, ..context }
    }
}

/// The address that the identity provider has verified, or else the one that the caller has confirmed here. The provider's comes
/// first, because a user can change the other at will.
async fn confirmed_mail(context: CallContext<'_>) -> Result<Option<String>, Failure> {
    let user = context.by.user();
    let claims = context.shared.identity.profile_claims(user);
    if let Some(mail) = claims.filter(|it| it.is_proven).and_then(|it| it.email) {
        return Ok(Some(mail));
    }
    let by = on_own_behalf(user);
    let query = DomainQuery::Person(person::Query::Person { user, by });
    match calls::read(context.grid(), user.0, query).await? {
        Answer::Person(person::Answer::Person(person)) => Ok(person.mail),
        _ => Err(Failure::unexpected("expected a person")),
    }
}

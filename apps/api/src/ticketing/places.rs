//! Gives a visitor a place in a waiting room with one request, and shows the staff where places concentrate.

use app_api_core::calls::{basic_command, query};
use app_api_core::roles::{BUYER, VISITORS};
use app_api_core::ticketing::origins::needs_confirmation;
use app_api_core::ticketing::waiting_room::places::{self, FoundPlace};
use app_api_core::{ContextExt, CoreExt};
use app_rules::ticketing::origin::{EventOrigins, OriginRemoved, OriginsQuery, RemoveOrigin};
use app_rules::ticketing::show::EditEvent;
use app_rules::{EventId, LEVEL_FAIR_ON_SALE, UserId};
use axum::http::Method;
use gateway::auth::identity::now_s;
use gateway::auth::roles::Roles;
use gateway::auth::{Caller, Role, random};
use gateway::calls::Permission::LoggedIn;
use gateway::calls::{Call, CallContext, Cost, Requester};
use gateway::quotas::{Quota, network_of};
use gateway::{ErrorCode, Failure};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::accounts::captcha;
use crate::accounts::guest_key::GuestLogin;
use crate::state::StateExt;

/// Room for a CAPTCHA's response.
const TAKE_BYTES_MAX: usize = 16 << 10;
/// A shorter idempotency key could be guessed, and would then give away the guest's login.
const GUEST_KEY_BYTES_MIN: usize = 32;
/// A repeated request gets the same guest only within one such period.
const GUEST_KEY_PERIOD_S: u64 = 3_600;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        Call::command(
            "take_place",
            (Method::POST, "/v1/events/{id}/place"),
            VISITORS,
            take,
        )
        .body_limit(TAKE_BYTES_MAX)
        // A crowd's CAPTCHA responses would use up the bytes of all guests.
        .quota(Quota::CommandsOnly),
        query::<OriginsQuery, EventOrigins>("event_origins", "/v1/shows/origins", LoggedIn)
            .rate_cost(Cost::AllPartitions),
        basic_command::<RemoveOrigin, OriginRemoved>("remove_origin", "/v1/shows/remove-origin"),
    ]
}

/// Join an event's waiting room, or take over the place of a credential. A caller without a login becomes a guest.
#[derive(Debug, Deserialize, JsonSchema)]
struct TakePlace {
    /// The credential of the place to take over. The caller gives up any other place.
    credential: Option<String>,
    /// The response of the site's CAPTCHA, if a new guest needs one.
    captcha: Option<String>,
}

/// A place, or the need to confirm an email address first.
#[derive(Debug, Serialize, JsonSchema)]
struct TakenPlace {
    /// Absent if the caller must confirm an email address, and then call again.
    #[serde(skip_serializing_if = "Option::is_none")]
    place: Option<FoundPlace>,
    /// The login of a new guest.
    #[serde(skip_serializing_if = "Option::is_none")]
    login: Option<GuestLogin>,
}

async fn take(context: CallContext<'_>, id: Uuid, sent: TakePlace) -> Result<TakenPlace, Failure> {
    let (event_id, mut caller) = (EventId(id), context.by.caller);
    // An emailed link's login only shows tickets.
    let is_new_guest = caller.is_anonymous || caller.roles.has(Role::HOLDER);
    if is_new_guest {
        caller = new_guest(context, event_id, sent.captcha.as_deref()).await?;
    }
    let by = Requester {
        caller,
        ..context.by
    };
    let taken = places::take(
        CallContext { by, ..context },
        event_id,
        sent.credential.as_deref(),
    )
    .await;
    let place = match needs_confirmation(&taken) {
        true => None,
        false => Some(taken?),
    };
    let login = is_new_guest.then(|| context.shared.logins().guest_login(caller.user));
    Ok(TakenPlace {
        place,
        login: login.transpose()?,
    })
}

/// The guest's ID derives from the idempotency key, so that a client whose response was lost does not take a second place.
async fn new_guest(
    context: CallContext<'_>,
    event_id: EventId,
    captcha: Option<&str>,
) -> Result<Caller, Failure> {
    let (shared, visitor) = (context.shared, context.by.caller);
    if !shared.logins().has_guests() {
        return Err(Failure::new(
            ErrorCode::Unauthenticated,
            "guests cannot buy on this site: log in first",
        ));
    }
    let origins = &shared.core().origins;
    let mut bits = match context.by.key {
        None => random()?,
        Some(key) if key.len() < GUEST_KEY_BYTES_MIN => {
            let text =
                "without a login, the idempotency key must be random, with at least 32 characters";
            return Err(Failure::bad_request(text));
        }
        Some(key) => {
            let (network, period) = (network_of(visitor.address), now_s() / GUEST_KEY_PERIOD_S);
            let input = [
                &network.to_be_bytes()[..],
                &period.to_be_bytes(),
                key.as_bytes(),
            ];
            origins.hash(event_id, b'g', &input.concat())
        }
    };
    captcha::check(shared, &visitor, captcha, context.by.key.map(|_| bits)).await?;
    let draw = || {
        bits = origins.hash(event_id, b'n', &bits.to_be_bytes());
        shared.logins().guest_id(bits)
    };
    let user = UserId(context.grid().place_in_crowd(draw).await?);
    let roles = Roles::new(&[BUYER]);
    Ok(Caller::known(user, roles, now_s(), None, visitor.address))
}

/// Rejects limits of buyers that this grid cannot apply.
pub(super) fn check_limits(context: CallContext<'_>, edit: &EditEvent) -> Result<(), Failure> {
    if edit.pay_minutes.is_some() {
        context
            .grid()
            .require(app_rules::LEVEL_PERSONS, "`pay_minutes`")?;
    }
    if edit.limits_buyers() {
        let feature = "`guests_per_address` and `confirmed_buyers`";
        context.grid().require(LEVEL_FAIR_ON_SALE, feature)?;
    }
    if edit.confirmed_buyers == Some(true) && !context.shared.core().origins.sends_mail() {
        let text = "confirmed_buyers: nobody could confirm an email address, because the operator has not set `mail.server_url`";
        return Err(Failure::bad_request(text));
    }
    Ok(())
}

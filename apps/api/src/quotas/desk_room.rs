//! Keeps the last part of a support desk free for paying customers and staff. Rates alone only delay the day on which
//! strangers fill a desk, so this check reads how full the desk is, which holds across gateways and restarts.

use app_api_core::meters;
use app_api_core::{CoreExt, calls};
use app_rules::LEVEL_ACCESS_CONTROL;
use app_rules::desk::{self, DESK_ID, REQUESTS_MAX, TEXT_BYTES_MAX};
use app_rules::domains::Answer;
use gateway::auth::Caller;
use gateway::calls::{CallResult, RawRequest, Work};
use gateway::protocol::code::QUOTA_EXCEEDED;
use gateway::quotas::{Class, Quota, Usage, charge_as, exceeded, status_unavailable};
use gateway::{Failure, Shared};
use uuid::Uuid;

use super::caller_status::{class_of, status_of};

/// Capacity is freed only when staff close requests.
const RETRY_AFTER_MS: u64 = 3_600_000;

/// Rejects a message or a new request if the desk is too full for the caller's class.
pub(super) async fn check(
    shared: &Shared,
    class: Class,
    desk_id: Option<Uuid>,
    is_new_request: bool,
) -> Result<(), Failure> {
    if shared.grid.client.feature_level() < LEVEL_ACCESS_CONTROL {
        return Ok(());
    }
    let settings = &shared.settings.quotas;
    let percent = match class {
        Class::Guest | Class::Account => settings.desk_strangers_percent,
        Class::Customer | Class::Staff => settings.desk_customers_percent,
    };
    let desk_id = desk_id.unwrap_or(DESK_ID);
    let query = desk::Query::Usage { desk_id }.into();
    let answer = calls::read(shared.app_grid(), desk_id, query).await?;
    let Answer::Desk(desk::Answer::Usage(usage)) = answer else {
        return Err(Failure::unexpected("expected a desk's usage"));
    };
    let is_full = usage.open_text_bytes * 100 >= TEXT_BYTES_MAX * percent
        || (is_new_request && usage.requests * 100 >= REQUESTS_MAX as u64 * percent);
    match is_full {
        true => Err(exceeded(
            ("total", "desk_room"),
            "the support desk is nearly full: try again later".to_owned(),
            RETRY_AFTER_MS,
        )),
        false => Ok(()),
    }
}

/// Charges `desk_requests` and `desk_bytes`.
pub(crate) const DESK_REQUEST_QUOTA: Quota =
    Quota::Custom(|shared, by, sent, work| Box::pin(at_desk((shared, by), (true, sent), work)));
/// Charges `desk_bytes`.
pub(crate) const DESK_MESSAGE_QUOTA: Quota =
    Quota::Custom(|shared, by, sent, work| Box::pin(at_desk((shared, by), (false, sent), work)));

/// Looks up the caller's status first, so that staff replies do not use the clients' quota.
async fn at_desk<'a>(
    (shared, caller): (&'a Shared, Caller),
    (is_new, sent): (bool, RawRequest<'a>),
    work: Work<'a>,
) -> Result<CallResult, Failure> {
    let desk_id = sent.field("desk_id")?;
    let desk_id = desk_id.map(|id| Uuid::try_parse(id.as_str())).transpose();
    let desk_id = desk_id.map_err(|_| Failure::bad_request("`desk_id` must be a UUID"))?;
    let status = status_of(shared, caller, desk_id).await?;
    if status.is_desk_staff {
        return work.await;
    }
    let class = Class::by_token(shared, caller).max(class_of(shared, status));
    let result = async {
        let requests = Usage::of(meters::DESK_REQUESTS, is_new.into());
        let requests = charge_as(shared, (caller, class), requests)?;
        let bytes = Usage::of(meters::DESK_BYTES, sent.json().len());
        let bytes = requests.settle(charge_as(shared, (caller, class), bytes))?;
        let result = match check(shared, class, desk_id, is_new).await {
            Ok(()) => work.await,
            Err(failure) => Err(failure),
        };
        requests.settle(bytes.settle(result))
    };
    let may_be_customer = status.is_partial && class < Class::Customer;
    match result.await {
        Err(failure) if may_be_customer && failure.name() == QUOTA_EXCEEDED => {
            Err(status_unavailable())
        }
        result => result,
    }
}

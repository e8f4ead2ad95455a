//! Keeps the last part of a support desk free for paying customers and staff. Rates alone only delay the day on which
//! strangers fill a desk, so this check reads how full the desk is, which holds across gateways and restarts.

use app_rules::LEVEL_ACCESS;
use app_rules::desk::{self, DESK_ID, REQUESTS_MAX, TEXT_BYTES_MAX};
use app_rules::domains::Answer;
use grid::Read;
use uuid::Uuid;

use super::{Class, exceeded};
use crate::calls;
use crate::failure::Failure;
use crate::shared::Shared;

/// Capacity is freed only when staff close requests.
const RETRY_AFTER_MS: u64 = 3_600_000;

/// Rejects a message or a new request if the desk is too full for the caller's class.
pub(super) async fn check(
    shared: &Shared,
    class: Class,
    desk_id: Option<Uuid>,
    is_new_request: bool,
) -> Result<(), Failure> {
    if shared.grid.client.feature_level() < LEVEL_ACCESS {
        return Ok(());
    }
    let settings = &shared.settings.quotas;
    let percent = match class {
        Class::Guest | Class::Account => settings.desk_strangers_percent,
        Class::Customer | Class::Staff => settings.desk_customers_percent,
    };
    let desk_id = desk_id.unwrap_or(DESK_ID);
    let query = desk::Query::Usage { desk_id }.into();
    let (answer, _) = calls::answer(&shared.grid, desk_id, query, Read::Linearizable).await?;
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

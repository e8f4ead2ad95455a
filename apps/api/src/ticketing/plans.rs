//! Reads the seating plan that an organiser sends. It stores nothing, and returns the hall for review.

use app_api_core::ContextExt;
use app_api_core::convert::currency_from;
use app_api_core::roles::SELLERS;
use app_rules::ticketing::show::{self, Right, ShowsQuery};
use axum::http::Method;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use gateway::auth::authorisation::{Action, allows};
use gateway::calls::{Call, CallContext, Cost, Permission};
use gateway::quotas::Quota;
use gateway::{ErrorCode, Failure};
use plans::{ImportOptions, Plan, Source};
use schemars::JsonSchema;
use serde::Deserialize;
use sheets::columns::Columns;
use sheets::{InputError, table};

use super::ownership::list_shows;
use crate::calls::guards::Guard;
use crate::uploads;

/// The largest plan, in bytes. In base64 it fits the 16 MiB of a body.
const FILE_BYTES_MAX: usize = 12_000_000;
/// With room for the prices of all categories.
const BODY_BYTES_MAX: usize = FILE_BYTES_MAX / 3 * 4 + (512 << 10);

pub(crate) fn calls() -> Vec<Call> {
    let route = (Method::POST, "/v1/halls/read");
    let read = Call::command("read_plan", route, Permission::LoggedIn, read_plan)
        .quota(Quota::Commands)
        .guarded(&Guard::Editor);
    vec![
        read.body_limit(BODY_BYTES_MAX)
            .rate_cost(Cost::AllPartitions),
    ]
}

/// Convert a seating plan into a hall, without storing it. For users who may create or edit an event.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadPlan {
    /// The plan in base64, at most 12 MB: a pretix, seats.io or Seatmap.pro file, a CSV table, or the JSON body of an event.
    file: String,
    /// The currency of all prices.
    currency: String,
    /// Prices that replace those in the file.
    #[serde(default)]
    prices: Vec<CategoryPrice>,
    /// All categories to hold back. By default, those whose names mark them as held back.
    held_back: Option<Vec<String>>,
}

/// The price of a category's seats.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CategoryPrice {
    /// The category's name.
    category: String,
    /// A decimal amount, such as `28.00`.
    price: String,
}

async fn read_plan(context: CallContext<'_>, (): (), sent: ReadPlan) -> Result<Plan, Failure> {
    check_allowed(context).await?;
    uploads::parse(move || sent.read()).await
}

/// Allows sellers, and staff who may edit an event. Events name their staff, so the token does not show that.
pub(crate) async fn check_allowed(context: CallContext<'_>) -> Result<(), Failure> {
    let selling = Action::new(context.name, SELLERS);
    if allows(selling, Some(&context.by.caller), false) {
        return Ok(());
    }
    let mine = ShowsQuery {
        mine: true,
        limit: Some(show::LIST_ROWS_MAX as u32),
        ..ShowsQuery::default()
    };
    // One event is proof enough, so a lost partition matters only if no other has one.
    let lines = list_shows(context.partial(), mine).await?;
    let may_edit = |line: &show::ShowLine| line.may.contains(&Right::Edit);
    match lines.list.iter().any(may_edit) {
        true => Ok(()),
        false if lines.is_partial => Err(grid::GridError::Unavailable.into()),
        false => Err(Failure::new(
            ErrorCode::Forbidden,
            "that needs the role host or manager, or the right to edit an event",
        )),
    }
}

impl ReadPlan {
    fn read(self) -> Result<Plan, Failure> {
        let currency = currency_from(&self.currency)?;
        let file = STANDARD.decode(&self.file);
        let file = file.map_err(|_| Failure::bad_request("`file` is not valid base64"))?;
        if file.len() > FILE_BYTES_MAX {
            let megabytes = FILE_BYTES_MAX / 1_000_000;
            let text =
                format!("a plan has {megabytes} MB at most: `grid import venue` takes larger ones");
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        // A small workbook can decompress to more than a node's memory.
        if table::is_workbook(&file) {
            return Err(Failure::bad_request(
                "this is a workbook or an archive: save the table as CSV, and send that",
            ));
        }
        let prices = self.prices.into_iter();
        let options = ImportOptions {
            currency: Some(currency),
            prices: prices.map(|it| (it.category, it.price)).collect(),
            sell_others: self.held_back.is_some(),
            hold_back: self.held_back.unwrap_or_default(),
            ..ImportOptions::default()
        };
        let columns = Columns::new(plans::FIELDS, &[], &[], &[]).map_err(Failure::bad_request)?;
        let plan = Source::of(&file, table::Format::default())
            .and_then(|source| source.read(columns, &options))
            .map_err(|errors| to_failure(&errors))?;
        match plan.currency.filter(|own| *own != currency) {
            Some(own) => Err(Failure::bad_request(format!(
                "the plan's prices are in {own}, and the event's in {currency}: change one of them"
            ))),
            None => Ok(plan),
        }
    }
}

/// Lists the errors, one per line.
fn to_failure(errors: &[InputError]) -> Failure {
    let mut lines = uploads::error_lines(errors);
    if lines.iter().any(|line| line.contains(" --")) {
        lines.push(
            "options such as these are those of `grid import venue`: here, change the file".into(),
        );
    }
    Failure::bad_request(lines.join("\n"))
}

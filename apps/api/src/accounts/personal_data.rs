//! The part of a data access request that only the grid's state can answer. `grid person export` adds the profile, the account,
//! the database's rows and the documents that they refer to.

use app_api_core::{ContextExt, calls};
use app_rules::accounts::gift::Gift;
use app_rules::accounts::person::{self, Notification};
use app_rules::auctions::reputation::{self, Reputation};
use app_rules::desk::{self, DESK_ID, DeskQuery};
use app_rules::domains::{Answer, DomainQuery, UserOverview};
use app_rules::{LEVEL_ACCOUNTS, LEVEL_DESK, LEVEL_SALEROOM, UserId};
use gateway::Failure;
use gateway::calls::CallContext;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{gifts, merge};

/// Get the personal data that is stored under a user ID, other than the profile and the account.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PersonalDataQuery {
    /// The user's ID.
    user: UserId,
}

/// The personal data that is stored under a user ID. It has no secret that gives access or reveals a maximum bid.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct PersonalData {
    /// The wallets, and the orders and support requests that are not archived.
    overview: UserOverview,
    /// The latest notifications, newest first.
    notifications: Vec<Notification>,
    /// The gifts that the user has offered, newest first.
    gifts: Vec<ExportedGift>,
    /// The user's marks as a bidder.
    reputation: Reputation,
    /// The name under which the user answers requests at the main desk.
    #[serde(skip_serializing_if = "Option::is_none")]
    desk_name: Option<String>,
}

/// A gift without the link that accepts it.
#[derive(Debug, Serialize, JsonSchema)]
struct ExportedGift {
    #[serde(flatten)]
    gift: Gift,
    /// The recipient's email address.
    #[serde(skip_serializing_if = "Option::is_none")]
    to_mail: Option<String>,
}

/// `None` below the feature level `since`, where such data cannot exist and older nodes do not know the query.
async fn read(
    context: CallContext<'_>,
    since: u16,
    (entity, query): (Uuid, DomainQuery),
) -> Result<Option<Answer>, Failure> {
    if context.grid().client.feature_level() < since {
        return Ok(None);
    }
    let query = query.with_caller(context.by.caller.actor());
    calls::read(context.grid(), entity, query).await.map(Some)
}

pub(super) async fn personal_data(
    context: CallContext<'_>,
    (): (),
    PersonalDataQuery { user }: PersonalDataQuery,
) -> Result<PersonalData, Failure> {
    let grid = context.grid();
    let unexpected = || Failure::unexpected("expected personal data");
    let query = person::Query::News { user }.into();
    let notifications = match read(context, LEVEL_ACCOUNTS, (user.0, query)).await? {
        Some(Answer::Person(person::Answer::News(own))) => own.news,
        Some(_) => return Err(unexpected()),
        None => Vec::new(),
    };
    let query = reputation::Query::Of { user }.into();
    let reputation = match read(context, LEVEL_SALEROOM, (user.0, query)).await? {
        Some(Answer::Reputation(reputation)) => reputation,
        Some(_) => return Err(unexpected()),
        None => Reputation::default(),
    };
    let query = DeskQuery::default().into();
    let staff = match read(context, LEVEL_DESK, (DESK_ID, query)).await? {
        Some(Answer::Desk(desk::Answer::Desk(desk))) => desk.staff,
        Some(_) => return Err(unexpected()),
        None => Vec::new(),
    };
    let member = staff.into_iter().find(|member| member.user == user);
    let gifts = match grid.client.feature_level() >= LEVEL_ACCOUNTS {
        true => gifts::offered_by(grid, user).await?,
        false => Vec::new(),
    };
    let offered = |(gift, to_mail)| ExportedGift { gift, to_mail };
    Ok(PersonalData {
        overview: merge::overview(grid, user).await?,
        notifications,
        gifts: gifts.into_iter().map(offered).collect(),
        reputation,
        desk_name: member.and_then(|member| member.name),
    })
}

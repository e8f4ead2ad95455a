//! Treats a bidder as one person: adds their other IDs, their marks and similar accounts to a registration, and keeps an erasure
//! from shedding marks.

use std::time::{Duration, Instant};

use app_api_core::calls::{self, DomainResult, as_caller, fingerprint_of};
use app_api_core::{AppGrid, CoreExt};
use app_rules::accounts::person::{self, SetPerson};
use app_rules::auctions::auction;
use app_rules::auctions::reputation::{self, CarryMarks, MarkKind, Reputation, ReputationCounts};
use app_rules::auctions::saleroom::{Enrol, Paddle, RegisterToBid, SharedDetail, SimilarAccount};
use app_rules::domains::{self, Command};
use app_rules::{AuctionId, LEVEL_CONSIGNMENT, LEVEL_PERSONS, UserId};
use gateway::calls::CallContext;
use gateway::{ErrorCode, Failure, Pending, Shared, effects};
use grid::Read;
use uuid::Uuid;

use crate::accounts::{identities, profile, store};
use crate::state::StateExt;

/// How long a gateway remembers that a bidder is not an auction's host.
const HOST_CHECK_LIFETIME: Duration = Duration::from_secs(60);

async fn reputation(grid: &AppGrid, owner: Uuid) -> Result<Reputation, Failure> {
    let user = UserId(owner);
    let query = reputation::Query::Of { user }.into();
    match calls::read(grid, owner, query).await? {
        domains::Answer::Reputation(reputation) => Ok(reputation),
        _ => Err(Failure::unexpected("expected a reputation")),
    }
}

/// The handles of a user's confirmed email address and phone number.
async fn handles(shared: &Shared, user: UserId) -> Result<Vec<Uuid>, Failure> {
    let Some(mail) = profile::of(shared.app_grid(), user).await?.mail else {
        return Ok(Vec::new());
    };
    let phone = store::account(shared.app_grid(), user)
        .await?
        .and_then(|it| it.phone);
    let mail = store::naming(shared).await?.mail(&mail);
    Ok(mail.into_iter().chain(phone).map(|it| it.handle).collect())
}

/// Moves marks from a user who is being erased to a handle, or else from the handle to the user.
async fn carry(grid: &AppGrid, user: UserId, handle: Uuid, is_erased: bool) -> Result<(), Failure> {
    let command = CarryMarks {
        user,
        handle,
        is_erased,
    };
    calls::execute_for(grid, user, "carry_marks", command.into()).await?;
    Ok(())
}

/// A person's counts under all their IDs, including the marks that an erased user left at the same address. Those marks become
/// this user's.
async fn counts(
    shared: &Shared,
    user: UserId,
    other_ids: &[UserId],
) -> Result<ReputationCounts, Failure> {
    let Reputation {
        mut counts,
        mut marks,
        ..
    } = reputation(shared.app_grid(), user.0).await?;
    if shared.grid.client.feature_level() < LEVEL_CONSIGNMENT {
        return Ok(counts);
    }
    let handles = handles(shared, user).await?;
    for owner in other_ids.iter().map(|id| id.0).chain(handles.clone()) {
        let inherited = reputation(shared.app_grid(), owner).await?.marks;
        if !inherited.is_empty() && handles.contains(&owner) {
            carry(shared.app_grid(), user, owner, false).await?;
        }
        for mark in inherited {
            if !marks.iter().any(|known| known.mark_id == mark.mark_id) {
                counts.add(&mark);
                marks.push(mark);
            }
        }
    }
    Ok(counts)
}

/// Makes an address the one for a bidder's notifications, unless they already have one.
async fn adopt_address(context: CallContext<'_>, mail: String) -> Result<(), Failure> {
    let (shared, by) = (context.shared, context.by);
    let known = profile::of(shared.app_grid(), by.user()).await?;
    if known.mail.is_some() || known.new_mail.as_ref() == Some(&mail) {
        return Ok(());
    }
    let set = SetPerson {
        mail: Some(mail),
        ..SetPerson::default()
    };
    let set = profile::complete(shared, by, set).await?;
    let key = (by.key(shared.app_grid())?.subkey(b"address"), "set_person");
    calls::execute(shared.app_grid(), key, by.caller.actor(), set.into()).await?;
    Ok(())
}

/// The other persons' accounts that have the bidder's mailbox or billing details.
async fn similar_accounts(
    shared: &Shared,
    (user, other_ids): (UserId, &[UserId]),
    (sent, address): (&RegisterToBid, Option<&str>),
) -> Result<Vec<SimilarAccount>, Failure> {
    let (grid, naming) = (shared.app_grid(), store::naming(shared).await?);
    let mut found = Vec::new();
    if let Some(address) = address {
        let mailbox = naming.mailbox(address);
        let mut users = identities::record_detail(grid, user, mailbox).await?;
        users.extend(store::handle(grid, mailbox).await?.owner);
        found.extend(users.into_iter().map(|it| (SharedDetail::Mailbox, it)));
    }
    let users = identities::record_detail(grid, user, naming.billing(&sent.billing)).await?;
    found.extend(users.into_iter().map(|it| (SharedDetail::Billing, it)));
    let mut similar: Vec<SimilarAccount> = Vec::new();
    for (shares, other) in found {
        let is_listed = similar.iter().any(|known| known.user == Some(other));
        if other != user && !other_ids.contains(&other) && !is_listed {
            let counts = reputation(grid, other.0).await?.counts;
            let faults = counts.unpaid + counts.withdrawn + counts.disputed;
            similar.push(SimilarAccount::of_user(other, shares, faults));
        }
    }
    Ok(similar)
}

/// Adds who the caller is.
pub(super) async fn register(
    context: CallContext<'_>,
    (): (),
    mut sent: RegisterToBid,
) -> DomainResult<Paddle> {
    if let Some(typed) = &sent.mail {
        let address = person::parse_email(&person::without_invisible(typed));
        sent.mail = Some(address.ok_or_else(store::no_mail)?);
    }
    let (shared, user) = (context.shared, context.by.user());
    let mut enrol = Enrol::new(sent.clone(), ReputationCounts::default());
    let fingerprint = fingerprint_of(&Command::from(enrol.clone()));
    let other_ids = Box::pin(identities::other_ids(shared, user)).await?;
    enrol.reputation = Box::pin(counts(shared, user, &other_ids)).await?;
    if shared.grid.client.feature_level() >= LEVEL_PERSONS {
        // An address that is only typed could be anybody's.
        let claims = shared.identity.profile_claims(user);
        let proven = claims.filter(|it| it.is_proven).and_then(|it| it.email);
        enrol.address = profile::of(shared.app_grid(), user).await?.mail.or(proven);
        let similar = similar_accounts(
            shared,
            (user, &other_ids),
            (&sent, enrol.address.as_deref()),
        );
        enrol.similar = Box::pin(effects::scope(similar)).await?;
        enrol.other_ids = other_ids;
    }
    let paddle = as_caller(context, &fingerprint, enrol.into()).await?;
    // After the registration, so that a rejected one sends no code. Registering again repeats this step.
    if let Some(mail) = sent.mail {
        let adopted = Box::pin(adopt_address(context, mail)).await;
        adopted.map_err(Failure::after_applied_step)?;
    }
    Ok(paddle)
}

/// Rejects a bid in a single auction whose host is the bidder under another ID. `None` if that is known not to be so.
pub(crate) fn check_not_host(context: CallContext<'_>, id: Uuid) -> Option<Pending<'_, ()>> {
    let (shared, user) = (context.shared, context.by.user());
    let checked = &shared.state().host_checks;
    let is_recent = |at: Instant| at.elapsed() < HOST_CHECK_LIFETIME;
    if !shared.logins().has_accounts() || checked.get((user, id)).is_some_and(is_recent) {
        return None;
    }
    Some(Box::pin(async move {
        let other_ids = identities::other_ids(shared, user).await?;
        if !other_ids.is_empty() {
            let (grid, auction_id) = (shared.app_grid(), AuctionId(id));
            let (partition, query) = (
                grid.layout.partition_of(id),
                auction::Query::Auction { auction_id },
            );
            let (answer, _) = grid
                .query_auctions(partition, query, Read::Linearizable)
                .await?;
            if matches!(answer, auction::Answer::Auction(Some(it)) if other_ids.contains(&it.host))
            {
                return Err(Failure::new(
                    ErrorCode::Forbidden,
                    auction::Rejection::HostMayNotBid.to_string(),
                ));
            }
        }
        checked.insert((user, id), Instant::now());
        Ok(())
    }))
}

/// Copies the negative marks under all IDs of a user who is being erased to the handles of the first ID.
pub(crate) async fn preserve_marks(shared: &Shared, users: &[UserId]) -> Result<(), Failure> {
    let grid = shared.app_grid();
    if grid.client.feature_level() < LEVEL_CONSIGNMENT {
        return Ok(());
    }
    let mut marked = Vec::new();
    for &user in users {
        let marks = reputation(grid, user.0).await?.marks;
        marked.extend(
            marks
                .iter()
                .any(|mark| mark.deed.kind != MarkKind::Paid)
                .then_some(user),
        );
    }
    if !marked.is_empty() {
        for handle in handles(shared, users[0]).await? {
            for &user in &marked {
                carry(grid, user, handle, true).await?;
            }
        }
    }
    Ok(())
}

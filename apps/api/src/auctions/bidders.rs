//! Registers bidders, and keeps an erasure from shedding their debts and marks.

use app_api_core::calls::{self, DomainResult, as_caller, fingerprint_of, query_all};
use app_api_core::{AppGrid, ContextExt, CoreExt};
use app_rules::accounts::person::{self, SetPerson};
use app_rules::auctions::reputation::{self, CarryMarks, MarkKind, Reputation, ReputationCounts};
use app_rules::auctions::saleroom::{self, Answer, Enrol, Paddle, QueryKind, RegisterToBid};
use app_rules::domains::{self, Command};
use app_rules::{LEVEL_CONSIGNMENT, UserId};
use gateway::calls::CallContext;
use gateway::{Failure, Shared};
use uuid::Uuid;

use crate::accounts::{profile, store};
use crate::payments::wallets;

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

/// A user's counts, including the marks that an erased user left at the same address. Those marks become this user's.
async fn counts(shared: &Shared, user: UserId) -> Result<ReputationCounts, Failure> {
    let Reputation {
        mut counts,
        mut marks,
        ..
    } = reputation(shared.app_grid(), user.0).await?;
    if shared.grid.client.feature_level() < LEVEL_CONSIGNMENT {
        return Ok(counts);
    }
    for handle in handles(shared, user).await? {
        let inherited = reputation(shared.app_grid(), handle).await?.marks;
        if !inherited.is_empty() {
            carry(shared.app_grid(), user, handle, false).await?;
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

/// Adds the caller's reputation.
pub(super) async fn register(
    context: CallContext<'_>,
    (): (),
    mut sent: RegisterToBid,
) -> DomainResult<Paddle> {
    if let Some(typed) = &sent.mail {
        let address = person::parse_email(&person::without_invisible(typed));
        sent.mail = Some(address.ok_or_else(store::no_mail)?);
    }
    let command = |reputation| {
        Command::from(Enrol {
            address: Default::default(),
            other_ids: Default::default(),
            similar: Default::default(),
            sent: sent.clone(),
            reputation,
        })
    };
    let reputation = Box::pin(counts(context.shared, context.by.user())).await?;
    let fingerprint = fingerprint_of(&command(ReputationCounts::default()));
    let paddle = as_caller(context, &fingerprint, command(reputation)).await?;
    // After the registration, so that a rejected one sends no code. Registering again repeats this step.
    if let Some(mail) = sent.mail {
        let adopted = Box::pin(adopt_address(context, mail)).await;
        adopted.map_err(Failure::after_applied_step)?;
    }
    Ok(paddle)
}

/// Rejects the erasure of a user who has a binding bid, an open invoice or a debt, and otherwise preserves their negative marks.
pub(crate) async fn prepare_erasure(context: CallContext<'_>, user: UserId) -> Result<(), Failure> {
    let grid = context.grid();
    if grid.client.feature_level() < LEVEL_CONSIGNMENT {
        return Ok(());
    }
    let query = saleroom::Query::from(QueryKind::Obligations { user }).into();
    let sales = query_all(context, query, |answer| match answer {
        domains::Answer::Saleroom(Answer::Obligations(titles)) => Some(titles),
        _ => None,
    });
    let sales = sales.await?.list;
    let own = wallets::of(grid, user).await?;
    if !sales.is_empty() || own.wallets.iter().any(|wallet| wallet.owed.is_some()) {
        return Err(store::refused(person::Rejection::ObligationsOpen { sales }));
    }
    let marks = reputation(grid, user.0).await?.marks;
    if marks.iter().any(|mark| mark.deed.kind != MarkKind::Paid) {
        for handle in handles(context.shared, user).await? {
            carry(grid, user, handle, true).await?;
        }
    }
    Ok(())
}

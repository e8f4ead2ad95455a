//! `forget_person`: erases a user under all their IDs, unless they have an obligation. The steps are those of
//! [`app_rules::accounts::erasure`].

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use app_api_core::calls::{self, DomainResult, forward, query_all};
use app_api_core::{AppGrid, ContextExt};
use app_rules::accounts::erasure::{self, ERASURE_TIMEOUT_MS, Obligation, Step};
use app_rules::accounts::person::{Account, ForgetPerson, PersonSaved, Rejection};
use app_rules::auctions::saleroom::{self, QueryKind};
use app_rules::domains::{Answer, DomainQuery};
use app_rules::units::home_keys;
use app_rules::{LEVEL_CONSIGNMENT, LEVEL_PERSONS, LEVEL_RECOVERY, UserId};
use futures_util::future::join_all;
use gateway::auth::random;
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::{ErrorCode, Failure, effects};
use uuid::Uuid;

use super::{guests, identities, managers, sessions, store};
use crate::auctions::bidders;
use crate::payments::wallets;

const POLL_PAUSE: Duration = Duration::from_millis(20);
/// The checks must end well before the partitions accept the user's commands again.
const CHECKS_TIMEOUT: Duration = Duration::from_millis(ERASURE_TIMEOUT_MS / 4);

struct Erasure<'a> {
    context: CallContext<'a>,
    /// The erased ID, and those that were merged into it.
    users: Vec<UserId>,
    is_own_request: bool,
    attempt: Uuid,
}

/// Erasing an account needs a recent login or a manager, and revokes the account's tokens.
pub(super) async fn forget_person(
    context: CallContext<'_>,
    (): (),
    sent: ForgetPerson,
) -> DomainResult<PersonSaved> {
    let (caller, grid) = (context.by.caller, context.grid());
    let user = sent.user.unwrap_or(caller.user);
    if user != caller.user && !caller.is_manager {
        return Err(store::refused(Rejection::Forbidden {}));
    }
    let account = store::account(grid, user).await?;
    let is_own_request = user == caller.user && !(caller.is_manager && sent.user.is_some());
    let mut users = vec![user];
    if let Some(account) = &account {
        if is_own_request {
            sessions::fresh_session(&caller, account)?;
        }
        managers::check_not_last(context, user, account).await?;
        users.extend(identities::merged_into(grid, account).await?);
    }
    let erasure = Erasure {
        context,
        users,
        is_own_request,
        attempt: Uuid::from_u128(random()?),
    };
    // Most rejections end here, without a log entry.
    Box::pin(erasure.check_obligations()).await?;
    if grid.client.feature_level() < LEVEL_PERSONS {
        return Box::pin(erasure.erase(sent, account.as_deref())).await;
    }
    let checked = Box::pin(effects::scope(erasure.stop_and_check())).await;
    let done = match checked {
        Ok(()) => Box::pin(erasure.erase(sent, account.as_deref())).await,
        Err(failure) => Err(failure),
    };
    // An account's ID has no further use, and requests that were sent before the erasure may still arrive.
    let is_final = account.is_some_and(|account| account.linked.is_empty())
        && !context.shared.identity.is_trusted();
    let may_be_erased = done.as_ref().err().is_none_or(Failure::is_outcome_unknown);
    if !(is_final && may_be_erased) {
        // A partition that misses this step ends the erasure at its timeout.
        let is_rejected = !may_be_erased;
        let _ = Box::pin(effects::scope(
            erasure.in_all_partitions(Step::End { is_rejected }),
        ))
        .await;
    }
    done
}

impl Erasure<'_> {
    async fn in_all_partitions(&self, step: Step) -> Result<(), Failure> {
        let (grid, attempt) = (self.context.grid(), self.attempt);
        let steps = home_keys(grid.layout).into_iter().map(|home| {
            let step = step.clone();
            let command = erasure::Command {
                home,
                attempt,
                step,
            };
            calls::execute_for(grid, self.users[0], "erasure", command.into())
        });
        let results = join_all(steps).await;
        results.into_iter().try_for_each(|result| result.map(drop))
    }

    async fn stop_and_check(&self) -> Result<(), Failure> {
        let (grid, began) = (self.context.grid(), Instant::now());
        let by_partition = |user: &UserId| (grid.layout.partition_of(user.0), *user);
        let recipients: BTreeMap<_, _> = self.users.iter().map(by_partition).collect();
        let begin = Step::Begin {
            users: self.users.clone(),
            recipients: recipients.values().copied().collect(),
        };
        let too_slow = || {
            let text = "a partition has not confirmed the erasure in time, so nothing was erased; try again later";
            Failure::new(ErrorCode::Unavailable, text)
        };
        let begun = self.in_all_partitions(begin).await;
        begun.map_err(|_| too_slow())?;
        let deadline = grid.deadline();
        for user in recipients.into_values() {
            while arrivals(grid, user, self.attempt).await? < grid.layout.partitions() {
                if Instant::now() > deadline {
                    return Err(too_slow());
                }
                tokio::time::sleep(POLL_PAUSE).await;
            }
        }
        self.check_obligations().await?;
        (began.elapsed() < CHECKS_TIMEOUT)
            .then_some(())
            .ok_or_else(too_slow)
    }

    async fn check_obligations(&self) -> Result<(), Failure> {
        let mut found = match self.context.grid().client.feature_level() >= LEVEL_PERSONS {
            true => {
                let (users, now) = (self.users.clone(), now());
                let query = DomainQuery::Obligations { users, now };
                let all = query_all(self.context, query, |answer| match answer {
                    Answer::Obligations(found) => Some(found),
                    _ => None,
                });
                all.await?.list
            }
            false => Box::pin(self.obligations_known_to_older_nodes()).await?,
        };
        found.retain(|one| self.is_own_request || !one.may_be_waived());
        let title = |one: &Obligation| match one {
            Obligation::Sale(title) => Some(title.clone()),
            _ => None,
        };
        let sales = found.iter().filter_map(title).collect();
        match found.iter().all(|one| *one == Obligation::Balance) {
            _ if found.is_empty() => Ok(()),
            true => Err(store::refused(Rejection::WalletNotEmpty {})),
            false => Err(store::refused(Rejection::ObligationsOpen { sales })),
        }
    }

    async fn obligations_known_to_older_nodes(&self) -> Result<Vec<Obligation>, Failure> {
        let (grid, mut found) = (self.context.grid(), Vec::new());
        let level = grid.client.feature_level();
        for &user in self.users.iter().filter(|_| level >= LEVEL_CONSIGNMENT) {
            let query = saleroom::Query::from(QueryKind::Obligations { user }).into();
            let titles = query_all(self.context, query, |answer| match answer {
                Answer::Saleroom(saleroom::Answer::Obligations(titles)) => Some(titles),
                _ => None,
            });
            found.extend(titles.await?.list.into_iter().map(Obligation::Sale));
            for wallet in wallets::of(grid, user).await?.wallets {
                found.extend(wallet.owed.map(|_| Obligation::Debt));
                // The rules check the balance of the first ID themselves.
                let has_money = wallet.balance.available.minor > 0 || wallet.balance.held.minor > 0;
                if has_money && user != self.users[0] && level >= LEVEL_RECOVERY {
                    found.push(Obligation::Balance);
                }
            }
        }
        Ok(found)
    }

    async fn erase(
        &self,
        sent: ForgetPerson,
        account: Option<&Account>,
    ) -> DomainResult<PersonSaved> {
        let (shared, user) = (self.context.shared, self.users[0]);
        Box::pin(bidders::preserve_marks(shared, &self.users)).await?;
        let address = guests::confirmed_address(shared, user).await?;
        let done = forward(self.context, sent.into()).await?;
        sessions::end_tokens(shared, account, None).await?;
        Box::pin(guests::follow_address(shared, user, address)).await?;
        Ok(done)
    }
}

async fn arrivals(grid: &AppGrid, user: UserId, attempt: Uuid) -> Result<u32, Failure> {
    match calls::read(grid, user.0, erasure::Query { user, attempt }.into()).await? {
        Answer::Erasure(count) => Ok(count),
        _ => Err(Failure::unexpected("expected the progress of an erasure")),
    }
}

//! Users' profiles, and the codes that verify their email addresses.

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::accounts::mailbox::CountCode;
use app_rules::accounts::person::{self, Person, SetPerson};
use app_rules::domains::{Answer, Command, DomainQuery};
use app_rules::{LEVEL_SALE_ARCHIVING, LEVEL_TICKET_DELIVERY, UserId};
use gateway::auth::Caller;
use gateway::calls::Requester;
use gateway::grid::CommandKey;
use gateway::{Failure, Shared, effects};
use uuid::Uuid;

use super::store::{self, refused};
use crate::quotas::messages::charge_mail;
use crate::state::StateExt;

/// Reads a user's profile.
pub(crate) async fn of(grid: &AppGrid, user: UserId) -> Result<Person, Failure> {
    let by = calls::on_own_behalf(user);
    let query = DomainQuery::Person(person::Query::Person { user, by });
    match calls::read(grid, user.0, query).await? {
        Answer::Person(person::Answer::Person(person)) => Ok(person),
        _ => Err(Failure::unexpected("expected a person")),
    }
}

/// Charges a code to the email quotas and to its recipient's limit, before it is sent.
pub(crate) async fn count_code(
    shared: &Shared,
    (caller, key): (&Caller, CommandKey),
    address: &str,
) -> Result<(), Failure> {
    let charge = charge_mail(shared, *caller, address).await?;
    charge.settle(count_for_recipient(shared, (caller, key), address).await)
}

/// The entity that counts a recipient's codes. The counts start again when the grid reaches feature level 23.
pub(crate) async fn mailbox_of(shared: &Shared, address: &str) -> Result<Uuid, Failure> {
    Ok(
        match shared.grid.client.feature_level() >= LEVEL_SALE_ARCHIVING {
            true => store::naming(shared).await?.mailbox(address),
            false => shared.state().mailboxes.of(address),
        },
    )
}

/// Counts a message in the grid, where the limit for its recipient holds across all gateways.
pub(crate) async fn count_for_recipient(
    shared: &Shared,
    (caller, key): (&Caller, CommandKey),
    address: &str,
) -> Result<(), Failure> {
    shared.edge.code(caller)?;
    let mailbox = mailbox_of(shared, address).await?;
    let key = (key.subkey(b"count_code"), "count_code");
    let counting = Command::Mailbox(CountCode { mailbox });
    let counted = calls::execute(shared.app_grid(), key, caller.actor(), counting);
    effects::scope(counted).await?;
    Ok(())
}

/// Validates a profile change before it enters the log, and records whether the identity provider has verified the
/// email address.
pub(crate) async fn complete(
    shared: &Shared,
    requester: Requester<'_>,
    mut set: SetPerson,
) -> Result<SetPerson, Failure> {
    let by = requester.user();
    set.mail = set.mail.map(|mail| person::without_invisible(&mail));
    person::check(&set).map_err(refused)?;
    let known = shared.identity.profile_claims(by);
    let known = known.filter(|known| known.is_proven);
    let proven = known.and_then(|known| person::parse_email(&known.email?));
    let wanted = set.mail.as_deref().and_then(person::parse_email);
    let is_proven = proven.is_some() && proven == wanted;
    set.is_proven = Some(is_proven);
    if let Some(address) =
        wanted.filter(|_| !is_proven && shared.grid.client.feature_level() >= LEVEL_TICKET_DELIVERY)
    {
        let before = of(shared.app_grid(), by).await?;
        // An address that is already confirmed gets no code.
        if before.mail.as_ref() != Some(&address) {
            let key = requester.key(shared.app_grid())?;
            count_code(shared, (&requester.caller, key), &address).await?;
        }
    }
    Ok(set)
}

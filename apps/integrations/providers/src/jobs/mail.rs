//! Outbox jobs that send emails and pushes. The address is queried from the user's partition at the time of sending.

use std::time::{Duration, Instant};

use app_rules::accounts::person::{self, Addressee, Mail, MailOutcome, Push};
use app_rules::archive::pump_api::{PumpRequest, PumpResponse};
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{self, QueryKind};
use app_rules::domains::{self, DomainQuery};
use app_rules::{Answer, Named, Query, Unit, UserId};
use grid::{GridClient, Read};
use outbox::{RunningJob, Step};
use uuid::Uuid;

use crate::mail::Mailer;
use crate::payments::providers::Attempt;

/// The delay before retrying an email after the mail server's daily quota was used up.
const QUOTA_RETRY_DELAY: Duration = Duration::from_secs(86_400);
/// After this many ms of daily retries, the email is left to an operator.
const QUOTA_RETRY_MS_MAX: u64 = 7 * 86_400_000;
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

async fn query_domain(
    client: &GridClient<Unit>,
    domain_query: DomainQuery,
) -> Result<domains::Answer, String> {
    let entity = domain_query.entity(UserId(Uuid::nil()));
    let partition = client.layout().partition_of(entity);
    let query = Query::Domain(Named(domain_query));
    let deadline = Instant::now() + QUERY_TIMEOUT;
    let querying = client.query(partition, query.clone(), Read::Linearizable, deadline);
    let mut answer = querying.await.map_err(|error| error.to_string())?.answer;
    // A sale can be archived while an email to its consignor is still being retried.
    if let Answer::Away(pack) = answer {
        let inquiry = PumpRequest::Query(pack, Box::new(query))
            .encode()
            .map_err(|error| error.to_string())?;
        let found = client.inquire(inquiry.into(), deadline).await;
        let Some(Ok(PumpResponse::Answer(archived))) =
            found.map(|bytes| PumpResponse::decode(&bytes))
        else {
            return Err("the sale is archived, and the database cannot supply it".to_owned());
        };
        answer = *archived;
    }
    match answer {
        Answer::Domain(Named(answer)) => Ok(answer),
        _ => Err("a domain was queried".to_owned()),
    }
}

async fn query_person(
    client: &GridClient<Unit>,
    query: person::Query,
) -> Result<person::Answer, String> {
    match query_domain(client, DomainQuery::Person(query)).await? {
        domains::Answer::Person(answer) => Ok(answer),
        _ => Err("a person was asked for".to_owned()),
    }
}

/// Looks up the address that a sale's staff has entered for a consignor.
async fn consignor(
    client: &GridClient<Unit>,
    sale_id: Uuid,
    number: u32,
) -> Result<Option<Addressee>, String> {
    let query = saleroom::Query {
        by: Actor::new(UserId(sale_id), true),
        wanted: QueryKind::Consignor { sale_id, number },
    };
    let domains::Answer::Saleroom(saleroom::Answer::Consignor(details)) =
        query_domain(client, query.into()).await?
    else {
        return Err("a consignor was asked for".to_owned());
    };
    let details = *details;
    Ok(details.mail.map(|mail| Addressee {
        name: details.name,
        is_unproven: false,
        ..Addressee::stranger(mail, details.language)
    }))
}

/// Queries a user's name and email address.
pub(crate) async fn addressee(
    client: &GridClient<Unit>,
    domain_query: person::Query,
) -> Result<Option<Addressee>, String> {
    match query_person(client, domain_query).await? {
        person::Answer::Addressee(addressee) => Ok(addressee),
        _ => Err("an addressee was asked for".to_owned()),
    }
}

/// Sends an email to a user. `key` is the same for all attempts.
pub(crate) async fn send(
    (client, mailer): (&GridClient<Unit>, Option<&Mailer>),
    (user, key): (UserId, Uuid),
    mail: &Mail,
) -> Attempt<MailOutcome> {
    let Some(mailer) = mailer else {
        return Attempt::Done(MailOutcome::Nowhere);
    };
    let (kind, about) = (mail.kind, mail.about);
    let found = match mail.consignor {
        Some(number) => consignor(client, user.0, number).await,
        None => addressee(client, person::Query::Addressee { user, kind, about }).await,
    };
    match found {
        Ok(addressee) => mailer.attempt((user, key), addressee, mail).await,
        Err(why) => Attempt::Failed(why),
    }
}

/// Pushes a notification to one of the user's browsers.
pub(crate) async fn push(
    (client, mailer): (&GridClient<Unit>, Option<&Mailer>),
    (user, key): (UserId, Uuid),
    push: &Push,
) -> Attempt<MailOutcome> {
    let browser = push.browser;
    match (
        query_person(client, person::Query::Browser { user, browser }).await,
        mailer,
    ) {
        (Ok(person::Answer::Browser(Some(browser))), Some(mailer)) => {
            mailer.push((user, key), browser, &push.says).await
        }
        (Ok(_), _) => Attempt::Done(MailOutcome::Nowhere),
        (Err(why), _) => Attempt::Failed(why),
    }
}

/// Maps the outcome of an email or a push to its job's next step.
pub(super) fn step(running: &RunningJob<'_>, attempt: Attempt<MailOutcome>) -> Step {
    let (partition, number) = (running.partition, running.job.number);
    let age_ms = running.attempt.now.millis_since(running.job.at);
    match attempt {
        // If the result is lost, the email is sent again with the same message ID. A failure is urgent, because the user sees it.
        Attempt::Done(result @ (MailOutcome::Sent | MailOutcome::Nowhere)) => {
            Step::DoneBatched(domains::encode_result(&result))
        }
        Attempt::Done(result) => Step::Done(domains::encode_result(&result)),
        Attempt::NotYet | Attempt::Busy => Step::Busy,
        Attempt::Failed(reason) | Attempt::Rejected(reason) => Step::Rejected(reason),
        Attempt::QuotaExceeded(reason) if age_ms < QUOTA_RETRY_MS_MAX => {
            tracing::debug!(%partition, number, reason, "a mail is tried again tomorrow");
            Step::Postponed(QUOTA_RETRY_DELAY, reason)
        }
        Attempt::QuotaExceeded(reason) => Step::GivenUp(reason),
        Attempt::RetryAfter(delay, reason) => Step::RetryAfter(delay, reason),
    }
}

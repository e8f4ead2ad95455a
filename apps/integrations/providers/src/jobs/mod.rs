//! Assigns each of the applications' outbox jobs to a queue, and hands it to its service.

mod mail;
mod payments;
mod staging;

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::accounts::person::{self, MailKind};
use app_rules::domains::{Task, decode_task};
use app_rules::payments::payment;
use app_rules::{Unit, UserId};
use futures_util::future::BoxFuture;
use grid::GridClient;
use grid::jobs::{self, Job, JobSpec};
use outbox::outages::MonitoredService;
use outbox::{JobRunner, Priority, QUEUE_GRACE, QueueSpec, RunningJob, Step, WEBHOOK_QUEUE};
use processing_unit::Platform;

use crate::mail::{CONNECTIONS_MAX, Mailer, drop_if_stale};
use crate::net::service::Retry;
use crate::passes::PassUpdater;
use crate::payments::providers::{ConfiguredProvider, PaymentDomain, Providers};
use crate::payments::{lost_period, pacer, reconciliation};

/// The jobs that finish a payment. They never wait behind new pages, which have a queue for each provider. This and the next two
/// limits only bound memory; the providers' budgets limit the request rate.
const CHECKOUT_QUEUE: QueueSpec = QueueSpec::new("checkouts", 1_024);
const WATCH_QUEUE: QueueSpec = QueueSpec::new("watches", 16_384);
/// Refunds and releases of holds have their own queue, so that they delay no buyer.
const REFUND_QUEUE: QueueSpec = QueueSpec::new("refunds", 256);
/// Each email occupies a connection.
pub const MAIL_QUEUE: QueueSpec = QueueSpec::new("mails", CONNECTIONS_MAX as usize);
/// Pushes do not wait for the mail server.
const PUSH_QUEUE: QueueSpec = QueueSpec::new("pushes", 64);
/// The interval of checks for failing, idle services that need a probe.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

static PAYMENTS: JobSpec = JobSpec::new(
    "payments",
    "runs payments, refunds and their reconciliation",
    "check the provider's status page, the firewall and its key in [payments]; `grid outbox list` shows the pending jobs, \
     which resume automatically",
)
.grace(QUEUE_GRACE)
.explained_by(&["provider_away"])
.outward();
static NOTIFICATIONS: JobSpec = JobSpec::new(
    "notifications",
    "sends emails and pushes",
    "check the mail server or push service that the error names, the firewall and [mail]; `grid outbox list` shows the \
     pending jobs, which resume automatically",
)
.grace(QUEUE_GRACE)
.explained_by(&["mail_server_away"])
.outward();
/// A failed probe prolongs its service's outage, which has its own finding.
static PROBES: JobSpec = JobSpec::internal(
    "service_probes",
    "checks whether idle services have recovered",
)
.outward();

/// The outside services that the applications' jobs use.
#[derive(Clone, Debug, Default)]
pub struct AppJobRunner {
    /// Payments that no provider accepts are declined.
    pub providers: Providers,
    /// Without it, no email is sent.
    pub mailer: Option<Mailer>,
    /// Without it, passes in phone wallets are not updated.
    pub passes: Option<PassUpdater>,
}

impl AppJobRunner {
    async fn run(&self, running: RunningJob<'_>) -> Step {
        let RunningJob { job, attempt, .. } = running;
        let client = &running.client.for_space::<Unit>();
        let sender = (client, self.mailer.as_ref());
        let recipient = (UserId(job.entity), attempt.key);
        let pay = |task| payments::attempt(client, &self.providers, (attempt, job.at), task);
        let task = decode_task(&job.body);
        match &task {
            // The platform delivers a unit's webhook itself.
            None | Some(Task::UnitWebhook(_) | Task::UnitRequest(_)) => Step::unknown_job(),
            Some(Task::Wallet(task)) => pay((PaymentDomain::Wallet, task)).await,
            Some(Task::Order(task)) if self.providers.must_send(task) => {
                pay((PaymentDomain::Order, task)).await
            }
            Some(Task::Order(task)) => {
                payments::attempt_for_order(client, &self.providers, (attempt, job.at), task).await
            }
            Some(Task::Saleroom(task)) => pay((PaymentDomain::Sale, task)).await,
            Some(Task::Mail(mail)) => {
                mail::step(&running, mail::send(sender, recipient, mail).await)
            }
            Some(Task::Push(push)) => {
                let outcome = mail::push(sender, recipient, push).await;
                let age = Duration::from_millis(attempt.now.millis_since(job.at));
                let outcome = drop_if_stale(outcome, push.says.kind.is_transient(), age);
                mail::step(&running, outcome)
            }
            Some(Task::Signal(webhook)) => running.deliver_webhook(webhook).await,
            Some(Task::Passes(event_id)) => match &self.passes {
                None => Step::Done(Vec::new()),
                Some(passes) => match passes.notify(*event_id).await {
                    Ok(()) => Step::Done(Vec::new()),
                    Err(Retry { reason, after }) => Step::RetryAfter(after, reason),
                },
            },
        }
    }

    /// Periodically probes the services that were failing and have had no requests since. Never returns.
    async fn probe_idle(self: Arc<Self>, job: Job) {
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            self.providers.probe_idle().await;
            if let Some(mailer) = &self.mailer {
                mailer.probe_idle().await;
            }
            job.succeeded();
        }
    }
}

fn priority(kind: MailKind) -> Priority {
    match kind.priority() {
        person::Priority::Urgent => Priority::Urgent,
        person::Priority::Personal => Priority::Normal,
        person::Priority::Bulk => Priority::Bulk,
    }
}

impl JobRunner for AppJobRunner {
    fn queue_of(&self, body: &[u8]) -> (QueueSpec, Priority) {
        let queue = match decode_task(body) {
            Some(Task::Mail(mail)) => return (MAIL_QUEUE, priority(mail.kind)),
            Some(Task::Push(push)) => return (PUSH_QUEUE, priority(push.says.kind)),
            Some(Task::Signal(_) | Task::UnitWebhook(_) | Task::UnitRequest(_)) => WEBHOOK_QUEUE,
            Some(Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task)) => match task {
                payment::Task::Open { money, .. } => {
                    let provider = self.providers.for_currency(money.currency);
                    provider
                        .and_then(ConfiguredProvider::page_queue)
                        .unwrap_or(CHECKOUT_QUEUE)
                }
                payment::Task::Watch { .. } => WATCH_QUEUE,
                payment::Task::Refund { .. }
                | payment::Task::Follow { .. }
                | payment::Task::Review { .. }
                | payment::Task::Capture { .. }
                | payment::Task::Release { .. }
                | payment::Task::Receipt { .. } => REFUND_QUEUE,
                _ => CHECKOUT_QUEUE,
            },
            Some(Task::Passes(_)) | None => REFUND_QUEUE,
        };
        (queue, Priority::Normal)
    }

    fn attempt<'a>(&'a self, running: RunningJob<'a>) -> BoxFuture<'a, Step> {
        Box::pin(self.run(running))
    }

    fn simulate(&self, body: &[u8], pages_url: &str) -> Option<Vec<u8>> {
        let Some(Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task)) = decode_task(body)
        else {
            return None;
        };
        Some(processing_unit::jobs::encode_result(&staging::result_of(
            &task, pages_url,
        )))
    }

    fn is_down(&self, queue: QueueSpec) -> bool {
        if queue == MAIL_QUEUE {
            return self.mailer.as_ref().is_some_and(Mailer::is_server_down);
        }
        self.providers.all.iter().any(|entry| {
            entry.page_failures.is_down(Instant::now()) && entry.page_queue() == Some(queue)
        })
    }

    /// `provider` is the operator's own, at `payments.provider_url`.
    fn service_names(&self) -> &'static [&'static str] {
        &["stripe", "yookassa", "provider", "mail"]
    }

    fn services(&self) -> Vec<MonitoredService> {
        let mail = self.mailer.as_ref().and_then(Mailer::monitored);
        self.providers.monitored().chain(mail).collect()
    }

    fn queues(&self) -> Vec<(QueueSpec, &'static JobSpec)> {
        let mut queues = vec![
            (CHECKOUT_QUEUE, &PAYMENTS),
            (WATCH_QUEUE, &PAYMENTS),
            (REFUND_QUEUE, &PAYMENTS),
            (MAIL_QUEUE, &NOTIFICATIONS),
            (PUSH_QUEUE, &NOTIFICATIONS),
        ];
        let providers = self.providers.all.iter();
        queues.extend(providers.filter_map(|entry| Some((entry.page_queue()?, &PAYMENTS))));
        queues
    }

    fn background_jobs(self: Arc<Self>, client: &GridClient<Platform>) -> Vec<jobs::Task> {
        let providers = self.providers.clone();
        client.attach(crate::ATTACHED_NO_LIVE_KEY, move || {
            providers.lacks_live_key().into()
        });
        let (jobs, providers) = (client.jobs(), self.providers.clone());
        let polling = jobs.run_for(&PAYMENTS, "polling", |job| async move {
            providers.poll_open_payments().await;
            // No provider lists its open payments.
            job.finish();
        });
        let (providers, grid) = (self.providers.clone(), client.for_space::<Unit>());
        let pacing = jobs.run_for(&PAYMENTS, "pacing", |job| async move {
            pacer::run(&grid, &providers, &job).await;
        });
        let (providers, grid) = (self.providers.clone(), client.for_space::<Unit>());
        let listing = jobs.run_for(&PAYMENTS, "lost period", |job| async move {
            lost_period::run(&grid, &providers, &job).await;
        });
        let (providers, client) = (self.providers.clone(), client.for_space::<Unit>());
        let reconciling = jobs.run_for(&PAYMENTS, "reconciliation", |job| async move {
            reconciliation::run(&client, &providers, &job).await;
        });
        let probing = jobs.run(&PROBES, |job| self.probe_idle(job));
        vec![polling, pacing, listing, reconciling, probing]
    }
}

#[cfg(test)]
mod tests {
    use processing_unit::Moment;
    use processing_unit::jobs::encode_body;
    use processing_unit::webhook::Webhook;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn webhooks_wait_behind_no_other_jobs() {
        let webhook = Task::Signal(Webhook {
            receiver: Uuid::nil(),
            url: "https://orders.example".to_owned(),
            number: 1,
            kind: "request.decided".to_owned(),
            at: Moment::default(),
            body: "{}".to_owned(),
        });
        let queue = AppJobRunner::default().queue_of(&encode_body(&webhook));
        assert_eq!(queue, (WEBHOOK_QUEUE, Priority::Normal));
    }
}

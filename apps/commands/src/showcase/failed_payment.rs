//! Gives the showcase a failed payment job to inspect and retry.
//!
//! The job is real: the sandbox is unavailable while a simulated buyer tops up a wallet. The outbox would retry it until the
//! sandbox returns, so the showcase suspends it first, as an operator could.

use std::time::Duration;

use anyhow::bail;
use serde_json::{Value, json};

use super::crowd::named_user;
use super::world::ShowcaseEnv;
use crate::client::submit;

const POLL_PAUSE: Duration = Duration::from_millis(200);
const POLLS_MAX: u32 = 150;

pub(super) async fn create(world: &ShowcaseEnv) -> anyhow::Result<()> {
    let behaviour = format!("{}/behaviour", world.mailbox_url.trim_end_matches("/mail"));
    let http = http_client::plain();
    let outage = json!({"away_ms": (POLL_PAUSE * POLLS_MAX).as_millis()});
    let set_behaviour = |body: &Value| http.post(&behaviour).json(body).send();
    set_behaviour(&outage).await?.error_for_status()?;
    let outcome = top_up_and_suspend(world).await;
    set_behaviour(&json!({})).await?.error_for_status()?;
    outcome
}

async fn top_up_and_suspend(world: &ShowcaseEnv) -> anyhow::Result<()> {
    let buyer = named_user(world, "buyer").await?;
    let money = json!({"money": {"amount": "25.00", "currency": "EUR"}});
    submit(&world.client(buyer), "/v1/wallets/top-up", &money).await?;
    let api = &world.api;
    for _ in 0..POLLS_MAX {
        // Only the partition's leader knows the error, and adds it to the reason.
        for gateway in api.gateways() {
            let jobs = api
                .get_once::<Vec<Value>>(gateway, "/admin/v1/outbox", POLL_PAUSE * 10)
                .await;
            let mut jobs = jobs.unwrap_or_default().into_iter();
            if let Some(job) =
                jobs.find(|job| job["entity"] == json!(buyer) && job["last_error"].is_string())
            {
                let path = format!(
                    "/admin/v1/outbox/{}/{}/suspend",
                    job["partition"], job["number"]
                );
                if api.post_once(gateway, &path, POLL_PAUSE * 50).await.is_ok() {
                    return Ok(());
                }
            }
        }
        tokio::time::sleep(POLL_PAUSE).await;
    }
    bail!("the payment did not fail")
}

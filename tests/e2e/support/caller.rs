//! A WebSocket caller for fault tests of spaces. Unlike the client libraries, it lets the test choose gateways and idempotency keys.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::nodes::{ADMIN_TOKEN, NODES, Nodes};
use crate::support::{Client, TIMEOUT, person, wait_for};

/// Short, so that a retry often overtakes an attempt that is still under way. Each retry waits longer.
pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Creates a space, and waits until every partition has it.
pub(crate) async fn create_space(nodes: &Nodes, space: &str, definition: &Value) {
    let url = format!("{}/admin/v1/spaces/{space}", nodes.url(1));
    let http = http_client::plain();
    wait_for("the space is created", async || {
        let create = http
            .post(format!("{url}/create"))
            .json(&json!({"definition": definition}));
        let created = create.bearer_auth(ADMIN_TOKEN).send().await.ok()?;
        if !created.status().is_success() {
            println!("creating the space: {}", created.text().await.ok()?);
            return None;
        }
        let described = http.get(&url).bearer_auth(ADMIN_TOKEN).send().await.ok()?;
        let described: Value = described.json().await.ok()?;
        (described["definition"].is_object() && described["pending"].is_null()).then_some(())
    })
    .await;
}

/// Whether an answer, or one within a batch, leaves the outcome open.
pub(crate) fn is_transient(answer: &Value) -> bool {
    let batch = answer["data"]["answers"].as_array();
    matches!(
        answer["code"].as_str(),
        Some("overloaded" | "rate_limited" | "unavailable")
    ) || batch.is_some_and(|all| all.iter().any(is_transient))
}

/// The next reply or error; `None` after a disconnect.
pub(crate) async fn next_answer(client: &mut Client) -> Option<Value> {
    loop {
        let message: Value = serde_json::from_str(&client.next_text().await?).expect("JSON");
        if message["type"] == "reply" || message["type"] == "error" {
            return Some(message);
        }
    }
}

/// Makes one call at a time. All callers are the same user, so one can repeat another's request.
pub(crate) struct Caller {
    urls: Vec<String>,
    current: usize,
    client: Option<Box<Client>>,
}

impl Caller {
    /// Uses the gateways of these nodes, in this order.
    pub(crate) fn new(nodes: &Nodes, via: &[u64]) -> Self {
        Self {
            urls: via.iter().map(|node| nodes.url(*node).to_owned()).collect(),
            current: 0,
            client: None,
        }
    }

    /// Uses all gateways. Consecutive numbers begin at different ones.
    pub(crate) fn numbered(nodes: &Nodes, number: usize) -> Self {
        let mut via = NODES;
        via.rotate_left(number % NODES.len());
        Self::new(nodes, &via)
    }

    pub(crate) fn fail_over(&mut self) {
        self.current = (self.current + 1) % self.urls.len();
        self.client = None;
    }

    /// Returns to the first gateway. Otherwise, a few faults would gather all callers at one node.
    pub(crate) fn fail_back(&mut self) {
        if self.current != 0 {
            (self.current, self.client) = (0, None);
        }
    }

    /// Returns `None` if the outcome is unknown.
    pub(crate) async fn attempt(&mut self, message: &Value, timeout: Duration) -> Option<Value> {
        let exchange = Box::pin(async {
            // A timeout drops the connection, so that no call gets an earlier call's answer.
            let mut client = match self.client.take() {
                Some(client) => client,
                None => Box::new(Client::open(&self.urls[self.current], person(1)).await?),
            };
            client.try_send(message).await.then_some(())?;
            let answer = next_answer(&mut client).await?;
            self.client = Some(client);
            Some(answer)
        });
        let answer = tokio::time::timeout(timeout, exchange).await.ok()??;
        (!is_transient(&answer)).then_some(answer)
    }

    /// Repeats the message at one gateway after another, until it gets a reply or a final error.
    pub(crate) async fn call(&mut self, message: &Value) -> Value {
        let start = Instant::now();
        loop {
            let timeout = ATTEMPT_TIMEOUT + start.elapsed() / 4;
            if let Some(answer) = self.attempt(message, timeout).await {
                return answer;
            }
            assert!(start.elapsed() < TIMEOUT, "no answer to {message}");
            self.fail_over();
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Like `call`, for a call that must succeed. Returns the reply's data.
    pub(crate) async fn done(&mut self, message: &Value) -> Value {
        let mut answer = self.call(message).await;
        assert_eq!(answer["type"], "reply", "{message}: {answer}");
        answer["data"].take()
    }

    /// The next message of a subscription; `None` after a disconnect.
    pub(crate) async fn next_message(&mut self) -> Option<Value> {
        let text = self.client.as_mut()?.next_text().await?;
        Some(serde_json::from_str(&text).expect("JSON"))
    }
}

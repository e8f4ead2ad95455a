//! A node's link to the showcase's server in `grid up`, which owns the processes that the scenarios stop.

use std::time::Duration;

use cli_shared::admin_token::AdminToken;
use gateway::AdminError;
use grid::NodeId;
use serde_json::Value;

const REQUEST_WAIT: Duration = Duration::from_secs(2);

pub(super) struct ShowcaseLink {
    url: String,
    token: AdminToken,
    http: reqwest::Client,
}

impl ShowcaseLink {
    pub(super) fn new(url: String, token: AdminToken) -> anyhow::Result<Self> {
        let http = http_client::plain_builder().timeout(REQUEST_WAIT).build()?;
        Ok(Self { url, token, http })
    }

    /// The scenarios and their progress; an empty list if the server does not answer.
    pub(super) async fn state(&self) -> Vec<Value> {
        let request = self.http.get(format!("{}/scenarios", self.url));
        match request.bearer_auth(self.token.reveal()).send().await {
            Ok(response) => response.json().await.unwrap_or_default(),
            Err(_) => Vec::new(),
        }
    }

    /// `console` is the node that serves the console, which the scenario must leave running.
    pub(super) async fn start(&self, scenario: &str, console: NodeId) -> Result<(), AdminError> {
        let request = self.http.post(format!("{}/scenarios", self.url));
        let request = request.json(&serde_json::json!({"name": scenario, "console": console}));
        let sent = request.bearer_auth(self.token.reveal()).send().await;
        let response = sent.map_err(|_| {
            AdminError::Unavailable("`grid up` does not answer; try again".to_owned())
        })?;
        match response.status().is_success() {
            true => Ok(()),
            false => Err(AdminError::BadRequest(
                response.text().await.unwrap_or_default(),
            )),
        }
    }
}

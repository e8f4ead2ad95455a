//! The commands that succeed only after an outside service has failed.

use grid_config::WebhookSettings;
use outbox::webhooks::{Secrets, WebhookSender};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::api_tester::{ApiTester, TestRequest, by};
use super::desk;
use crate::accounts::mock_services::poll_until;
use crate::harness::person;
use crate::payments::wallets::provider;
use crate::ticketing::orders::buy;

impl ApiTester<'_> {
    /// Polls a user's query until the object at `pointer` has this stage.
    async fn at_stage(&self, user: u128, (path, pointer): (&str, &str), stage: &str) -> Value {
        poll_until(stage, async || {
            let (_, found) = self
                .grid
                .call(Method::GET, path, Some(person(user)), &[], None)
                .await;
            found
                .pointer(pointer)
                .filter(|found| found["stage"] == stage)
                .cloned()
        })
        .await
    }

    pub(super) async fn failed_refund(&mut self) {
        let (provider, event) = (provider(self.grid).await, self.grid.event(60).await);
        let paid = buy(self.grid, &event, person(50), &["A-1-1"]).await;
        let behaviour = self.grid.http.post(format!("{}/behaviour", provider.url));
        behaviour
            .json(&json!({"refuses_refunds": true}))
            .send()
            .await
            .expect("a response");
        let mut order = json!({"event_id": event, "order_id": paid["order_id"]});
        self.call(by(99), "give_back", order.clone()).await;
        let mut refund = self
            .at_stage(50, ("/v1/orders", "/orders/0/refunds/0"), "failed")
            .await;
        order["refund_id"] = refund["refund_id"].take();
        self.call(by(99), "settle_refund", order).await;
    }

    pub(super) async fn failed_webhook(&mut self) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("bound"));
        let receiver = axum::Router::new().fallback(async || StatusCode::UNPROCESSABLE_ENTITY);
        tokio::spawn(axum::serve(listener, receiver).into_future());
        let settings = WebhookSettings {
            allowed: vec!["127.0.0.1/32".to_owned()],
            allow_http: true,
        };
        let webhooks = WebhookSender::new(&settings, Secrets::new(&[7; 32]));
        let runner = std::sync::Arc::new(app_providers::AppJobRunner::default());
        let (client, stop) = (
            self.grid.node.as_ref().expect("it runs").client(),
            CancellationToken::new(),
        );
        let outbox = outbox::Outbox::new(&app_rules::WithApps, runner, Some(webhooks));
        outbox.spawn(client.for_space(), stop.clone());
        let manager = TestRequest {
            roles: "manager",
            ..by(9)
        };
        let set = self
            .call(
                manager,
                "set_receivers",
                json!({"receivers": [{"name": "Books", "url": url}]}),
            )
            .await;
        let filed = self
            .call(by(desk::CLIENT), "file_request", desk::new_request())
            .await;
        let solved = json!({"request_id": filed["request_id"], "status": "solved"});
        self.call(by(desk::LEAD), "set_status", solved).await;
        let failed = self
            .at_stage(
                desk::LEAD,
                ("/v1/desk/webhooks", "/receivers/0/signals/0"),
                "given_up",
            )
            .await;
        let again = json!({"receiver": set["receivers"][0], "number": failed["number"]});
        self.call(by(desk::LEAD), "send_again", again).await;
        stop.cancel();
    }
}

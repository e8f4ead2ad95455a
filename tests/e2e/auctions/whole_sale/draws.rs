//! A third party verifies the promotion draws with the script that the gateway serves, and detects a gateway that lies.

use std::path::Path;
use std::process::Command;

use axum::extract::RawQuery;
use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};

use super::crowd::{Crowd, list};

const SCRIPT_LINES_MAX: usize = 50;

pub(super) struct DrawVerifier<'a> {
    pub(super) folder: &'a Path,
    pub(super) gateway: &'a str,
}

impl DrawVerifier<'_> {
    fn assert_result(&self, arguments: &[&str], code: i32, words: &str) {
        let mut python = Command::new("python3");
        python.arg(self.folder.join("verify_draws.py"));
        let run = || python.args(arguments).env("no_proxy", "*").output();
        let output = tokio::task::block_in_place(run).expect("Python is installed");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert!(printed.contains(words), "{printed}");
    }

    pub(super) async fn check_before_the_end(&self, sale_id: &str) {
        let served = http_client::plain()
            .get(format!("{}/web/verify_draws.py", self.gateway))
            .send()
            .await;
        let script = served.expect("served").text().await.expect("text");
        assert!(script.lines().count() <= SCRIPT_LINES_MAX, "{script}");
        std::fs::write(self.folder.join("verify_draws.py"), script).expect("written");
        self.assert_result(&[self.gateway, sale_id], 2, "when the sale ends");
    }

    pub(super) async fn check_all(&self, crowd: &Crowd<'_>, count: usize) {
        let (sale_id, seed_hash) = (crowd.sale_id.as_str(), crowd.seed_hash.as_str());
        let proven = format!("{count} draws: all are as the seed says");
        self.assert_result(&[self.gateway, sale_id, seed_hash], 0, &proven);
        let other = "0".repeat(64);
        self.assert_result(&[self.gateway, sale_id, &other], 1, "not have the hash");

        let page = crowd.query("draws", "").await;
        let mut draws = list(&page["draws"]).iter();
        let at = draws.position(|it| it["among"].is_array());
        let at = at.expect("a bid was doubled");
        let (mut favoured, mut withheld, mut dropped) = (page.clone(), page.clone(), page.clone());
        favoured["draws"][at]["draw"]["doubled"][1] = json!(9_999);
        withheld["draws"][at]["draw"]["doubled"] = Value::Null;
        dropped["draws"].as_array_mut().expect("a list").remove(0);
        let doubled = format!("draw {} doubled", at + 1);
        for (tampered, words) in [
            (favoured, doubled.as_str()),
            (withheld, doubled.as_str()),
            (dropped, "draw 1 is missing"),
        ] {
            self.assert_result(&[&gateway_that_serves(tampered).await, sale_id], 1, words);
        }
    }
}

async fn gateway_that_serves(page: Value) -> String {
    let serve_draws = move |RawQuery(query): RawQuery| async move {
        match query.unwrap_or_default().ends_with("after=0") {
            true => Json(page),
            false => Json(json!({"sale": page["sale"], "draws": []})),
        }
    };
    let router = Router::new().route("/v1/saleroom/draws", get(serve_draws));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(async move { axum::serve(listener, router).await });
    format!("http://{address}")
}

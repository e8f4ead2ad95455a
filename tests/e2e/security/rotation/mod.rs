//! Rotates the secrets of the table in `docs/operating/secrets.md`.

mod backups;
mod certificates;
mod services;
mod site;

use std::collections::BTreeSet;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use credentials::testing::totp_code;
use nix::sys::signal::Signal;
use ring::hmac;
use serde_json::json;
use sqlx::{Connection, PgConnection};

use crate::storage::restores::server;
use crate::support::nodes::{ADMIN_TOKEN, NODES, Nodes};
use crate::support::{is_on_path, text, wait_for};
use backups::Backups;
use site::{NEW, OLD, Site, key, token};

/// The rows that are rotated without a restart, and their files. The test fails for a file that it cannot check.
const RELOADED: [(&str, &str); 9] = [
    ("services.*.headers_file", "pay.headers"),
    ("tracing.otlp_headers_file", "otlp.headers"),
    ("export.token_file", "nats"),
    ("payments.stripe.secret_key_file", "stripe"),
    ("payments.stripe.webhook_secret_file", "webhook"),
    ("payments.yookassa.secret_key_file", "yookassa"),
    ("mail.password_file", "mail"),
    ("gateway.identity.login_secret_file", "login"),
    ("gateway.metrics_token_file", "metrics"),
];
/// The other rows.
const OWN_STEPS: [&str; 14] = [
    "--database-url-file",
    "ticket.key",
    "identity.key",
    "audit.key",
    "admin.token",
    "gateway.passes.apple.key_file",
    "gateway.passes.google.account_file",
    "backup.credentials_file",
    "backup.recipients",
    "gateway.tls.key_file",
    "node.tls_key_file",
    "video.tls_key_file",
    "grid operator add",
    "grid scale",
];
const ANN: &str = "ann@example.com";
const PASSWORD: &str = "three tired otters";
const FEATURES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../testing/modules/features-1.wasm"
);

#[test]
fn every_row_of_the_table_of_secrets_is_accounted_for() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let page = std::fs::read_to_string(root.join("docs/operating/secrets.md")).expect("a page");
    let rows = page
        .lines()
        .skip(4)
        .take_while(|line| line.starts_with('|'));
    let listed: BTreeSet<&str> = rows.map(|row| row.split('`').nth(1).expect(row)).collect();
    let mut known = BTreeSet::from(OWN_STEPS);
    known.extend(RELOADED.map(|(row, _)| row));
    assert_eq!(listed, known);
}

/// 64 hexadecimal digits, which every service accepts.
fn secret(file: &str, generation: u8) -> String {
    blake3::keyed_hash(&[generation; 32], file.as_bytes()).to_string()
}

fn write_secret(site: &Site, file: &str, generation: u8) {
    let name = if file.contains("headers") {
        "Authorization: "
    } else {
        ""
    };
    site.write(file, &format!("{name}{}", secret(file, generation)));
}

async fn webhook_status(site: &Site, secret: &str) -> u16 {
    let now_s = jsonwebtoken::get_current_timestamp();
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let tag = hmac::sign(&key, format!("{now_s}.{{}}").as_bytes());
    let digits: Vec<String> = tag
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    let request = http_client::plain()
        .post(format!("{}/v1/payment-webhooks/stripe", site.urls[0]))
        .header(
            "stripe-signature",
            format!("t={now_s},v1={}", digits.concat()),
        )
        .json(&json!({}));
    request.send().await.expect("a response").status().as_u16()
}

async fn call_service(site: &Site) {
    let pay = format!("POST /v1/units/features/order/{}/pay", site.next_number());
    site.done(
        &pay,
        &token(OLD, 1),
        json!({"amount": 5, "timeout_ms": 30_000}),
    )
    .await;
}

async fn rotate_operator_token(site: &Site) {
    let old = site.run(&["operator", "add", "old"]).await.done();
    let new = site.run(&["operator", "add", "new"]).await.done();
    site.run(&["operator", "revoke", "old"]).await.done();
    for (operator, status) in [(new, 200), (old, 401)] {
        wait_for("a node knows the operators", async || {
            (site
                .status("GET /admin/v1/routes", text(&operator["token"]))
                .await
                == status)
                .then_some(())
        })
        .await;
    }
}

/// Uses the login code that the rotation of the mail password has sent. Returns the app's key.
async fn enrol_second_factor(site: &Site) -> String {
    let code = site.services.login_code().await;
    let login = json!({"who": ANN, "code": code, "new_password": PASSWORD});
    let login = site.done("POST /v1/accounts/login", "", login).await;
    let ann = text(&login["access_token"]);
    let app = site
        .done("POST /v1/account/totp/start", ann, json!({}))
        .await;
    let code = totp_code(text(&app["key"]), jiff::Timestamp::now().as_second(), 0);
    let confirm = json!({"enrolment": app["enrolment"], "code": code});
    site.done("POST /v1/account/totp/confirm", ann, confirm)
        .await;
    text(&app["key"]).to_owned()
}

async fn log_in_with_second_factor(site: &Site, app_key: &str) {
    let route = "POST /v1/accounts/login";
    let mut login = json!({"who": ANN, "password": PASSWORD});
    let (_, refused) = site
        .send_with_key(route, "", &login, site.next_number())
        .await;
    assert!(
        refused.to_string().contains("second_factor_needed"),
        "{refused}"
    );
    // The enrolment may have used the present code.
    login["second_factor"] = totp_code(app_key, jiff::Timestamp::now().as_second(), 1).into();
    site.done(route, "", login).await;
}

/// Replaces a credential, and makes the grid use the new one.
async fn rotate_credential(site: &Site, file: &str) {
    let (old, new) = (secret(file, OLD), secret(file, NEW));
    write_secret(site, file, NEW);
    site.services.revoke(&old);
    let user = token(OLD, site.next_number() as u128);
    let top_up = |currency: &str| json!({"money": {"amount": "500.00", "currency": currency}});
    let shown = match file {
        "nats" | "otlp.headers" => new,
        "pay.headers" => {
            call_service(site).await;
            new
        }
        "stripe" => {
            site.done("POST /v1/wallets/top-up", &user, top_up("EUR"))
                .await;
            new
        }
        "yookassa" => {
            site.done("POST /v1/wallets/top-up", &user, top_up("RUB"))
                .await;
            STANDARD.encode(format!("1:{new}"))
        }
        "mail" => {
            site.done("POST /v1/accounts/code", "", json!({"who": ANN}))
                .await;
            STANDARD.encode(format!("\0grid\0{new}"))
        }
        "login" => {
            let grant = json!({"grant_type": "refresh_token", "refresh_token": "r"});
            site.done("POST /v1/login/tokens", "", grant).await;
            new
        }
        "webhook" => {
            assert_eq!(webhook_status(site, &new).await, 200);
            assert_eq!(webhook_status(site, &old).await, 400);
            return;
        }
        "metrics" => {
            assert_eq!(site.status("GET /metrics", &new).await, 200);
            assert_eq!(site.status("GET /metrics", &old).await, 401);
            return;
        }
        other => panic!("nothing checks the file {other}"),
    };
    site.services.await_credential(&shown).await;
}

async fn execute(sql: &mut PgConnection, statement: &'static str) {
    sqlx::raw_sql(statement)
        .execute(sql)
        .await
        .expect(statement);
}

async fn await_true(sql: &mut PgConnection, query: &'static str) {
    wait_for(query, async || {
        let is_true: bool = sqlx::query_scalar(query).fetch_one(&mut *sql).await.ok()?;
        is_true.then_some(())
    })
    .await;
}

async fn rotate_database_password(site: &Site, sql: &mut PgConnection, url: &str) {
    await_true(sql, "SELECT count(*) > 0 FROM audit_key").await;
    site.write("database", &url.replace("spacegrid@", "rotating:typo@"));
    wait_for("the doctor names the wrong password", async || {
        let findings = site.run(&["doctor", "--no-grace"]).await.json.to_string();
        findings
            .contains("--database-url-file: the user or the password is wrong")
            .then_some(())
    })
    .await;
    execute(sql, "ALTER ROLE rotating PASSWORD 'new'").await;
    site.write("database", &url.replace("spacegrid@", "rotating:new@"));
    let disconnect = "CREATE TEMPORARY TABLE rotated AS SELECT now() AS moment; \
                      SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotating'";
    execute(sql, disconnect).await;
    let is_back = "SELECT count(*) > 0 FROM pg_stat_activity, rotated WHERE usename = 'rotating' AND backend_start > moment";
    await_true(sql, is_back).await;
}

/// Gives the old and the new ticket and identity keys these states, by a rolling restart.
async fn restart_with(site: &Site, nodes: &mut Nodes, old: &str, new: &str) {
    for file in ["ticket.key", "identity.key"] {
        site.write(file, &format!("{} {old}\n{} {new}\n", key(OLD), key(NEW)));
    }
    for node in NODES {
        site.drain(Some(nodes.urls()[&node].clone())).await;
        nodes.signal(node, Signal::SIGTERM);
        assert_eq!(nodes.await_exit(node).await, Some(0));
        nodes.run_node(node);
        nodes.await_ready(node).await;
    }
    site.drain(None).await;
}

async fn rotate_own_keys(site: &Site, nodes: &mut Nodes, event_id: &str) {
    let holds = format!("/v1/events/{event_id}/holds");
    let (old, new) = (token(OLD, 1), token(NEW, 1));
    let guest = site.guest_token().await;
    let (hold, one) = (format!("POST {holds}"), json!({"quantity": 1}));
    let (_, held) = site.send_with_key(&hold, &old, &one, 1).await;
    let confirm = format!("{hold}/{}/confirm", text(&held["hold_id"]));
    let sold = site
        .done(&confirm, &old, json!({"payment_reference": "p"}))
        .await;

    let passes = certificates::rotate_passes(site, text(&sold["tickets"][0]["ticket_id"]));
    site.under_load(&holds, OLD, Box::pin(passes)).await;
    let app_key = enrol_second_factor(site).await;

    site.write("audit.key", &key(NEW));
    site.write("admin.token", &key(NEW));
    for (old, new) in [("", "accepted"), ("accepted", "")] {
        let restart = Box::pin(restart_with(site, nodes, old, new));
        site.under_load(&holds, OLD, restart).await;
    }
    assert_eq!(site.status("GET /v1/me/holds", &guest).await, 200);
    let (_, repeated) = site.send_with_key(&hold, &new, &one, 1).await;
    assert_eq!(repeated["hold_id"], held["hold_id"], "{repeated}");

    let restart = Box::pin(restart_with(site, nodes, "withdrawn accept-tickets", ""));
    site.under_load(&holds, NEW, restart).await;
    for withdrawn in [&old, &guest] {
        assert_eq!(site.status("GET /v1/me/holds", withdrawn).await, 401);
    }
    assert_eq!(site.status("GET /admin/v1/routes", ADMIN_TOKEN).await, 401);
    assert_eq!(site.status("GET /admin/v1/routes", &key(NEW)).await, 200);
    let scan = json!({"event_id": event_id, "code": sold["tickets"][0]["code"]});
    site.done("POST /v1/tickets/check-in", &new, scan).await;
    log_in_with_second_factor(site, &app_key).await;
    let backup = Box::pin(backups::only_the_new_key_opens_a_new_backup(site));
    site.under_load(&holds, NEW, backup).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn secrets_rotate_under_load_and_only_withdrawn_credentials_fail() {
    if !is_on_path("weed") {
        test_support::skip!(
            "rotation, because SeaweedFS's weed is not on the PATH: ./test --all installs it"
        );
        return;
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("a connection");
    let hba_file: String = sqlx::query_scalar("SHOW hba_file")
        .fetch_one(&mut sql)
        .await
        .expect("a setting");
    let rules = "local all rotating scram-sha-256\nlocal all all trust\n";
    std::fs::write(hba_file, rules).expect("our server's");
    let create = "SET password_encryption = 'scram-sha-256'; CREATE ROLE rotating SUPERUSER LOGIN PASSWORD 'old'; SELECT pg_reload_conf()";
    execute(&mut sql, create).await;

    let mut site = Site::new(folder.path()).await;
    site.write(
        "database",
        &database.url.replace("spacegrid@", "rotating:old@"),
    );
    site.write("identity.key", &key(OLD));
    site.write("audit.key", &key(OLD));
    for (_, file) in RELOADED {
        write_secret(&site, file, OLD);
    }
    certificates::prepare(&site);
    let backups = Backups::start(&site).await;
    let section = backups.section(&site);
    let mut nodes = site.start_nodes(&section).await;
    let service = format!("--service=payments=http://{}/charges", site.services.http);
    site.run(&["unit", "deploy", FEATURES, &service])
        .await
        .done();
    let starts_at = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(1);
    let event = json!({
        "name": "Concert", "artist": "Band", "venue": "Hall", "currency": "EUR", "max_seats_per_buyer": 8,
        "starts_at": starts_at.to_string(), "on_sale_at": "2020-01-01T00:00:00Z",
        "sections": [{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": 20}]}],
    });
    let event = site.done("POST /v1/events", &token(OLD, 1), event).await;
    let event_id = text(&event["event_id"]);
    let reload = Box::pin(async {
        // These two files may not be read before their first use.
        call_service(&site).await;
        for file in ["pay.headers", "otlp.headers"] {
            site.services.await_credential(&secret(file, OLD)).await;
        }
        for (_, file) in RELOADED {
            rotate_credential(&site, file).await;
        }
        rotate_database_password(&site, &mut sql, &database.url).await;
        rotate_operator_token(&site).await;
        certificates::rotate_nodes(&site);
        certificates::rotate_gateways(&site).await;
        certificates::rotate_kubernetes_token(&site).await;
        certificates::rotate_video(&site).await;
        backups.rotate(&site).await;
    });
    site.under_load(&format!("/v1/events/{event_id}/holds"), OLD, reload)
        .await;
    Box::pin(rotate_own_keys(&site, &mut nodes, event_id)).await;
    await_true(
        &mut sql,
        "SELECT count(DISTINCT public_key) = 2 FROM audit_key",
    )
    .await;

    // With its file from before the rotation, a node would accept the withdrawn key again.
    site.write("ticket.key", &key(OLD));
    nodes.kill(1);
    nodes.run_node(1);
    assert_ne!(nodes.await_exit(1).await, Some(0));
    let log = nodes.log(1);
    assert!(
        log.contains("ticket.key signs with a key that the grid has withdrawn"),
        "{log}"
    );
}

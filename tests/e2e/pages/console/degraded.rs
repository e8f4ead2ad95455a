//! The console of an ordinary grid: it reveals nothing without the token, and explains hanging and dead nodes.

use futures_util::{SinkExt, StreamExt};
use nix::sys::signal::Signal;
use reqwest::Method;
use tokio_tungstenite::connect_async;
use tokio_tungstenite::tungstenite::Message;

use super::{DESKTOP, assert_accessible, click, confirm, enter_token, open_view, shows};
use crate::support::browser::{Browser, chromium};
use crate::support::nodes::{ADMIN_TOKEN, Nodes};

async fn only_the_token_opens_anything(url: &str) {
    let http = http_client::plain();
    let status = async |method: Method, path: &str, token: &str| {
        let request = http
            .request(method, format!("{url}/admin/v1/{path}"))
            .bearer_auth(token);
        request.send().await.expect("a response").status().as_u16()
    };
    let wrong = "b".repeat(64);
    for path in [
        "overview",
        "activity",
        "reports",
        "reports/sales_by_event/csv",
        "dead-letters",
        "outbox?failing=true",
    ] {
        let path = format!(
            "{path}{}token={ADMIN_TOKEN}",
            if path.contains('?') { '&' } else { '?' }
        );
        assert_eq!(status(Method::GET, &path, &wrong).await, 401, "{path}");
    }
    assert_eq!(status(Method::GET, "overview", ADMIN_TOKEN).await, 200);
    assert_eq!(status(Method::POST, "backups", &wrong).await, 401);
    assert_eq!(
        status(Method::POST, "backups", ADMIN_TOKEN).await,
        400,
        "no --backup-dir"
    );
    for scenario in ["rush", "kill-leader", "stop-database"] {
        assert_eq!(
            status(Method::POST, &format!("showcase/{scenario}"), ADMIN_TOKEN).await,
            404
        );
    }
    let front = http
        .get(url)
        .send()
        .await
        .expect("a response")
        .text()
        .await
        .expect("text");
    assert!(!front.contains("showcase"));

    let address = format!("{}/admin/live", url.replacen("http", "ws", 1));
    for first in [
        Message::text(wrong.clone()),
        Message::text(""),
        Message::binary(vec![0xff]),
        Message::text("a".repeat(100_000)),
    ] {
        let (mut socket, _) = connect_async(&address).await.expect("a connection");
        // The server may close before it has read a long message.
        let _ = socket.send(first).await;
        let reply = socket.next().await.and_then(Result::ok);
        assert!(reply.as_ref().is_none_or(Message::is_close), "{reply:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_node_of_three_explains_the_outage_only_to_the_admin() {
    let Some(program) = chromium() else { return };
    let folder = tempfile::tempdir().expect("temporary directory");
    let mut nodes = Nodes::start(folder.path(), "--no-database").await;
    only_the_token_opens_anything(nodes.url(3)).await;

    let (browser, url) = (
        Browser::start(&program),
        format!("{}/console", nodes.url(3)),
    );
    let mut page = browser.page(&url, DESKTOP).await;
    enter_token(&mut page, &"b".repeat(64)).await;
    page.until(&shows("#unlock-error", "not this grid's admin token"))
        .await;
    assert_accessible(&mut page, "locked").await;
    enter_token(&mut page, &format!(" \"Bearer {ADMIN_TOKEN}\" ")).await;
    page.until(&shows("#health", "Healthy")).await;
    page.until(&shows("#operator", "admin")).await;
    assert_eq!(
        page.eval("document.getElementById('showcase').childElementCount")
            .await,
        0
    );

    click(&mut page, "button[data-action=move-leader]").await;
    confirm(&mut page, "hands partition 0 to node", "leads partition 0").await;
    click(&mut page, "button[data-action=snapshot]").await;
    confirm(&mut page, "A snapshot is not a backup", "Took").await;
    click(&mut page, "button[data-action=drain][data-target='1']").await;
    page.until("document.getElementById('dialog-result').matches('.bad') && document.getElementById('dialog-confirm').disabled").await;
    click(&mut page, "#dialog-close").await;

    // Updates keep the focus.
    page.eval("document.querySelector('button[data-action=drain]').focus()")
        .await;
    nodes.signal(1, Signal::SIGSTOP);
    page.until(&shows("#alarm", "Node 1")).await;
    assert_eq!(
        page.eval("document.activeElement.ariaLabel").await,
        "Drain node 1"
    );
    nodes.kill(1);
    nodes.kill(2);
    page.until(&shows("#alarm", "What to do")).await;
    page.until(&shows("#tiles", "1 of 3")).await;
    page.ignore_errors_for("/drain");
    page.assert_clean();

    // A console that is opened only now needs no quorum either.
    let mut late = browser.page(&url, DESKTOP).await;
    enter_token(&mut late, ADMIN_TOKEN).await;
    late.until(&shows("#alarm", "What to do")).await;
    assert_accessible(&mut late, "no-quorum").await;
    open_view(&mut late, "problems").await;
    for code in ["no_quorum", "dead_node"] {
        late.until(&shows("#findings", code)).await;
    }
    assert_accessible(&mut late, "no-quorum-problems").await;
    open_view(&mut late, "jobs").await;
    late.until(&shows("#view-jobs", "node 1, node 2 are unknown"))
        .await;

    let audit =
        std::fs::read_to_string(nodes.node_directory(3).join("audit.log")).expect("written");
    for action in [
        "POST /admin/v1/partitions/0/leader/",
        "POST /admin/v1/partitions/0/snapshot",
    ] {
        let mut lines = audit.lines().filter(|line| line.contains(action));
        assert!(
            lines.any(|line| line.contains(r#""outcome":"ok","via":"console""#)),
            "{audit}"
        );
    }
    assert!(!audit.contains(ADMIN_TOKEN) && !nodes.log(3).contains(ADMIN_TOKEN));
    let browser_state = late.eval("JSON.stringify([location, localStorage, sessionStorage, document.cookie, performance.getEntries()])").await;
    assert!(!browser_state.to_string().contains(ADMIN_TOKEN));

    nodes.kill(3);
    late.until(&shows("#stale", "Node 3 does not answer")).await;
    late.until(&shows("#health", "Unknown")).await;
    let link = late.eval("document.querySelector('#stale a').href").await;
    assert_eq!(link, format!("{}/console", nodes.url(1)));
}

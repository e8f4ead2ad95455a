//! A live lot in SQL, in `grid replay` and in `grid audit dispute`, whose folder is verified offline and then tampered with.

use std::fs;
use std::path::Path;
use std::process::Command;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sqlx::AssertSqlSafe;

use super::audit::database;
use super::dispute_folder::{
    Files, assert_has_in_order, content, line_with, omit, read_folder, replace, resealed, sha256,
    verify, verify_receipts,
};
use crate::support::{Grid, Outcome, person, text, wait_for};

const HOST: u128 = 1;
/// The absentee bidder, with paddle 1.
const ANN: u128 = 2;
/// The online bidder, with paddle 2.
const BEN: u128 = 3;
/// Ann's maximums, which no bid reaches.
const FIRST_MAXIMUM: &str = "6666.00";
const MAXIMUM: &str = "7777.00";
const OTHER_LOTS_BID: &str = "5555.00";
const OTHER_LOTS_REASON: &str = "The clock's buyer";
const SEGMENT: &str = "video/ring-1-kept.mp4";

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

struct Sale<'a> {
    grid: &'a Grid,
    id: String,
}

impl<'a> Sale<'a> {
    async fn publish(grid: &'a Grid) -> Self {
        let party = |name: &str| json!({"name": name, "address": "Harbour Lane"});
        let terms = json!({"title": "Evening sale", "currency": "EUR", "first_end": "2099-01-01T00:00:00Z", "issuer": party("Hall")});
        let created = grid.post("/v1/saleroom/create", person(HOST), json!({"terms": terms}));
        let id = text(&created.await["sale_id"]).to_owned();
        let sale = Self { grid, id };
        let lots = [("11", "Clock"), ("12a", "Vase \"Ming\" {}"), ("13", "Map")].map(
            |(label, title)| json!({"label": label, "title": title, "start": euros("100.00"), "closing": "live"}),
        );
        sale.post(HOST, "set-lots", json!({"lots": lots})).await;
        sale.post(HOST, "publish", json!({})).await;
        for (user, path) in [
            (ANN, "register"),
            (BEN, "register"),
            (HOST, "register-floor-bidder"),
        ] {
            let billing = json!({"billing": party("A bidder")});
            sale.post(user, path, billing).await;
        }
        sale
    }

    async fn post(&self, user: u128, path: &str, mut body: Value) -> Value {
        body["sale_id"] = json!(self.id);
        let path = format!("/v1/saleroom/{path}");
        self.grid.post(&path, person(user), body).await
    }

    /// Sends each action with the ring's current step. Returns the last step.
    async fn clerk<const N: usize>(&self, actions: [Value; N]) -> Value {
        let rings = format!("/v1/saleroom/rings?sale_id={}", self.id);
        let mut step = self.grid.get(&rings, person(HOST)).await["rings"][0]["step"].take();
        for mut action in actions {
            action["step"] = step;
            step = self.post(HOST, "run-ring", action).await["step"].take();
        }
        step
    }

    /// Sells the first lot to the floor, and the second to Ann after bids on every channel and a reopening. The desk then changes
    /// both buyers.
    async fn conduct(&self) {
        let act = |action: &str| json!({"action": action});
        let online = async |amount: &str, step: &Value, outcome: &str| {
            let bid = json!({"lot": 2, "amount": euros(amount), "step": step});
            assert_eq!(self.post(BEN, "bid-live", bid).await["outcome"], outcome);
        };
        for maximum in [FIRST_MAXIMUM, MAXIMUM] {
            let absentee = json!({"lot": 2, "maximum": euros(maximum)});
            self.post(ANN, "bid", absentee).await;
        }
        let other = json!({"action": "floor_bid", "paddle": 3, "amount": euros(OTHER_LOTS_BID)});
        let opened = self.clerk([act("open"), other, act("sell"), act("open")]);
        let opened = opened.await;
        let message = json!({"text": "The rim is chipped"});
        self.post(HOST, "announce", message).await;
        let phone = json!({"action": "phone_bid", "paddle": 3, "amount": euros("200.00")});
        let seen = self.clerk([act("floor_bid"), phone]).await;
        online("110.00", &opened, "below_ask").await;
        online("300.00", &seen, "accepted").await;
        self.clerk([act("floor_bid"), act("undo")]).await;
        let warned = self.clerk([act("fair_warning")]).await;
        self.clerk([act("sell")]).await;
        online("400.00", &warned, "not_open").await;
        self.clerk([act("reopen"), act("sell")]).await;
        let visitor =
            json!({"billing": {"name": "A visitor", "address": "Harbour Lane"}, "paddle": 77});
        self.post(HOST, "register-floor-bidder", visitor).await;
        for (lot, paddle, reason) in [(1, 2, OTHER_LOTS_REASON), (2, 77, "Misheard")] {
            let change = json!({"lot": lot, "paddle": paddle, "reason": reason});
            self.post(HOST, "change-buyer", change).await;
        }
        let request = json!({"sale_id": self.id, "paddle": 77});
        self.grid
            .post("/v1/invoices/invoice-paddle", person(HOST), request)
            .await;
    }

    /// Logs five segments, of which only `kept.mp4` is of the lot and unchanged on the disk.
    fn record(&self, data_dir: &Path) {
        let hour = SignedDuration::from_hours(1);
        let now = Timestamp::from_second(Timestamp::now().as_second()).expect("in range");
        for (ring, file, middle, on_disk) in [
            (1, "earlier.mp4", now - hour * 3, Some("frames")),
            (2, "elsewhere.mp4", now, Some("frames")),
            (1, "expired.mp4", now, None),
            (1, "edited.mp4", now, Some("other frames")),
            (1, "kept.mp4", now, Some("frames")),
        ] {
            let folder = data_dir.join(format!("video/recordings/{}_{ring}", self.id));
            fs::create_dir_all(&folder).expect("created");
            if let Some(content) = on_disk {
                fs::write(folder.join(file), content).expect("written");
            }
            let segment = json!({
                "ring": ring, "file": file, "started_at": middle - hour, "ended_at": middle + hour,
                "sale_id": self.id, "bytes": 6, "sha256": sha256(b"frames"),
            });
            let call = ["call", "log_recording", "--with", &segment.to_string()];
            self.grid.run(&call).done();
        }
    }

    /// The reply with the receipts for the second lot that `user` may read.
    async fn receipts(&self, user: u128, more: &str) -> Value {
        let path = format!("/v1/saleroom/receipts?sale_id={}&lot=2{more}", self.id);
        self.grid.get(&path, person(user)).await
    }

    fn export(&self, out: &Path, options: &[&str]) -> Outcome {
        let out = out.to_str().expect("a plain path");
        let command = ["audit", "dispute", &self.id, "--out", out];
        self.grid.run(&[&command[..], options].concat())
    }
}

async fn sql_has_the_live_lot(data_dir: &Path) {
    let mut sql = database(data_dir).await;
    let cases = [
        (
            "concat_ws(' ', paddle, amount, outcome, seen_step < found_step, received_at IS NOT NULL) FROM live_bids ORDER BY log_index",
            "2 110.00 below_ask t t, 2 300.00 accepted f t, 2 400.00 not_open t t",
        ),
        (
            "concat_ws(' ', ring, action, paddle, amount, seen_step < step) FROM clerk_actions WHERE lot = 1 ORDER BY step",
            "1 open t, 1 floor_bid 3 5555.00 t, 1 sell t",
        ),
        (
            "concat_ws(' ', event, phase, leader, channel, price) FROM live_steps WHERE lot = 1 ORDER BY step",
            "called open, bid open 3 floor 5555.00, ended closed 3 floor 5555.00, buyer_changed closed 2 floor 5555.00",
        ),
        (
            "concat_ws(' ', ring, phase, channel, ask) FROM live_lots ORDER BY lot",
            "1 closed floor, 1 closed floor, 1 waiting 100.00",
        ),
        (
            "concat_ws(' ', paddle, kind) FROM floor_paddles ORDER BY paddle",
            "3 desk, 4 room, 77 desk",
        ),
        (
            "concat_ws(' ', file, bytes, ended_at - started_at, length(sha256)) FROM video_segments WHERE ring = 2",
            "elsewhere.mp4 6 02:00:00 64",
        ),
        (
            "concat_ws(' ', kind, number, paddle, previous_paddle, amount, reason) FROM sale_corrections WHERE kind = 'buyer' AND number = 2",
            "buyer 2 77 1 260.00 Misheard",
        ),
        ("paddles::text FROM report_sale_results", "4"),
    ];
    for (query, expected) in cases {
        let rows = sqlx::query_scalar(AssertSqlSafe(format!("SELECT {query}")));
        let rows: Vec<String> = rows.fetch_all(&mut sql).await.expect(query);
        assert_eq!(rows.join(", "), expected, "{query}");
    }
}

fn the_replay_describes_it(sale: &Sale<'_>, folder: &Path) {
    let replay = |options: &[&str]| {
        let out = folder.join("replay.txt").display().to_string();
        let command = ["replay", &sale.id, "--format=text", "--out", &out];
        sale.grid.run(&[&command[..], options].concat()).done();
        fs::read_to_string(out).expect("written")
    };
    let (whole, private) = (replay(&[]), replay(&["--lot=2", "--private"]));
    let parts = [
        "message in ring 1: The rim is chipped",
        "the clerk of ring 1 entered a phone bid of 200.00 EUR",
        "offers 110.00 EUR online: rejected, below the ask",
        "the hammer falls",
        "becomes its buyer",
        "ring 2 was recorded",
    ];
    assert_has_in_order(&whole, &parts);
    let clerk = format!("(clerk {})", person(HOST));
    assert!(private.contains(&clerk) && !whole.contains(&clerk));
    assert!(private.contains("Misheard") && !whole.contains("Misheard"));
    assert!(!private.contains(OTHER_LOTS_BID), "{private}");
}

fn tampering_is_found(files: &Files, other_lot: &Files, key: &str) {
    let edited = |edit: &dyn Fn(&mut Files)| {
        let mut files = files.clone();
        edit(&mut files);
        files
    };
    let forged = |edit: &dyn Fn(&mut Files)| resealed(edited(edit));
    let set = |files: &mut Files, name: &str| drop(files.insert(name.to_owned(), b"x".to_vec()));
    let (_, rejected) = line_with(files, "below ask");
    let (_, foreign) = line_with(other_lot, "catalogue entry");
    let cases = [
        (
            edited(&|it| set(it, "README.txt")),
            "README.txt was changed",
        ),
        (edited(&|it| set(it, "note.txt")), "note.txt is extra"),
        (
            edited(&|it| drop(it.remove(SEGMENT))),
            "kept.mp4 is missing",
        ),
        (
            forged(&|it| set(it, SEGMENT)),
            "differs from its logged hash",
        ),
        (forged(&|it| set(it, "video/more.mp4")), "more.mp4 is extra"),
        (forged(&|it| set(it, &rejected)), "is no proof"),
        (
            forged(&|it| replace(it, "timeline.txt", "below ask", "accepted")),
            "disagrees with the proofs",
        ),
        (
            forged(&|it| replace(it, &rejected, "below_ask", "accepted")),
            "not under the root",
        ),
        (
            forged(&|it| drop(it.insert(foreign.clone(), other_lot[&foreign].clone()))),
            "several lots",
        ),
        (forged(&|it| omit(it, "absentee bid")), "a bid before step"),
        (forged(&|it| omit(it, "seal 1 ")), "the seal of step"),
        (forged(&|it| omit(it, "seal 3 ")), "the seal of step"),
        (
            forged(&|it| drop(it.remove("commitments.txt"))),
            "commitments.txt has only 0",
        ),
        (forged(&|it| omit(it, ": accepted")), "that caused step"),
        (forged(&|it| omit(it, "clerk: fair")), "that caused step"),
        (forged(&|it| omit(it, ": undone")), "refers to"),
        (
            forged(&|it| omit(it, "entry: buyer")),
            "the staff entry for step",
        ),
    ];
    for (tampered, reason) in cases {
        let (code, printed) = verify(&tampered, key);
        assert_eq!(code, Some(1), "{reason}: {printed}");
        assert_has_in_order(&printed, &["INVALID: ", reason]);
    }
    // A leader's changed maximum has no step, so only its commitment shows it.
    for commitment in content(files, "commitments.txt").split_inclusive('\n') {
        let other = format!("{}\n", sha256(commitment.as_bytes()));
        for (replacement, reason) in [("", "has only"), (&other, "differs from the bids of seal")] {
            let tampered = forged(&|it| replace(it, "commitments.txt", commitment, replacement));
            let (code, printed) = verify(&tampered, key);
            assert!(code == Some(1) && printed.contains(reason), "{printed}");
        }
    }
    let (code, printed) = verify(files, &"11".repeat(32));
    assert!(
        code == Some(1) && printed.contains("another key"),
        "{printed}"
    );
}

fn notes_in(reply: &Value) -> String {
    let receipts = reply["receipts"].as_array().expect("receipts");
    receipts.iter().map(text).collect::<Vec<_>>().join("\n")
}

fn each_receipt_is_explained(files: &Files, keys: [&str; 2], replies: &[Value; 4]) {
    let all = replies.each_ref().map(notes_in).join("\n");
    let (code, expected) = verify_receipts(files, keys, all.as_bytes());
    assert_eq!(code, Some(0), "{expected}");
    let verdicts = [
        "every bid of seal 3: 6 in all",
        "INCLUDED: maximum bid of 6666.00 EUR by paddle 1",
        "INCLUDED: maximum bid of 7777.00 EUR by paddle 1",
        "gave the lot to another paddle",
        "INCLUDED: online bid of",
        "It was outbid",
        "INCLUDED: phone bid of 200.00 EUR by paddle 3",
        "INCLUDED: floor bid of",
        "The clerk undid it",
    ];
    assert_has_in_order(&expected, &verdicts);

    let windows = format!("\u{feff}{}", all.replace('\n', "\r\n"));
    let quoted = format!("You wrote:\n> {}", all.replace('\n', " \n> "));
    let wrap = |line: &str| match line.split_at_checked(72) {
        Some((start, rest)) => format!("{start}\n{rest}\n"),
        None => format!("{line}\n"),
    };
    let saved = [
        format!("My receipts: {all}").into_bytes(),
        all.lines().map(wrap).collect::<String>().into_bytes(),
        all.replace("-receipts ", "-receipts\n").into_bytes(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.into_bytes(),
        quoted.replace('\u{2014}', "-").into_bytes(),
        format!("{:#}", json!(replies)).into_bytes(),
    ];
    for file in saved {
        let (code, printed) = verify_receipts(files, keys, &file);
        assert_eq!((code, &printed), (Some(0), &expected));
    }
    let unusable = [
        (
            all.replace(MAXIMUM, "9999.00"),
            "changed after it was signed",
        ),
        (all[..all.len() - 20].to_owned(), "no whole signature"),
        (all[1..].to_owned(), "lacks its first line"),
        ("Dear sirs".to_owned(), "has no receipt"),
    ];
    for (file, reason) in unusable {
        let (code, printed) = verify_receipts(files, keys, file.as_bytes());
        assert!(code == Some(2) && printed.contains(reason), "{printed}");
    }
    let folder: String = files.keys().map(|name| content(files, name)).collect();
    let mut salts = all.lines().filter_map(|line| line.strip_prefix("salt "));
    assert!(!salts.any(|salt| folder.contains(salt)));
}

fn the_folder_has_the_lot_and_no_secret(files: &Files) {
    let timeline = [
        r#"label "12a", title "Vase \"Ming\" {}""#,
        "registration of paddle 2",
        "absentee bid of paddle 1",
        "clerk: open",
        "The rim is chipped",
        "kind room",
        "clerk: floor bid",
        "clerk: phone bid, paddle 3, amount 200.00 EUR",
        "online bid of paddle 2 for 110.00 EUR: below ask; received at 20",
        "the bidder had seen step",
        "300.00 EUR: accepted",
        "clerk: undo",
        "ended; the lot is sold, phase closed, paddle 1 leads (absentee)",
        "400.00 EUR: not open",
        "clerk: reopen",
        "staff entry: paddle number, paddle 77",
        r#"staff entry: buyer, paddle 77 in place of paddle 1 at 260.00 EUR, reason "Misheard""#,
        "staff entry: early invoice, paddle 77",
        "video segment \"kept.mp4\"",
    ];
    assert_has_in_order(&content(files, "timeline.txt"), &timeline);
    let readme = [
        "expired.mp4 is left out: it was recorded, but its file is gone",
        "edited.mp4 is left out: its file was CHANGED",
        "s into video/ring-1-kept.mp4",
    ];
    assert_has_in_order(&content(files, "README.txt"), &readme);
    let videos = files.keys().filter(|name| name.starts_with("video/"));
    assert_eq!(videos.collect::<Vec<_>>(), [SEGMENT]);
    let all: String = files.keys().map(|name| content(files, name)).collect();
    let ann = person(ANN).to_string();
    let secrets = [
        FIRST_MAXIMUM,
        MAXIMUM,
        OTHER_LOTS_BID,
        OTHER_LOTS_REASON,
        &ann,
        "Harbour Lane",
        "earlier.mp4",
        "elsewhere.mp4",
    ];
    for secret in secrets {
        assert!(!all.contains(secret), "{secret}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disputed_lot_is_exported_and_verified_offline() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (folder, data_dir) = (folder.path(), folder.path().join("data"));
    let signing = [("SPACEGRID_PUMP__AUDIT_ROOT_INTERVAL_S", "1")];
    let grid = Grid::up_with_env(&data_dir, &["--nodes=1"], &signing);
    if !grid.has_database() {
        return;
    }
    let sale = Sale::publish(&grid).await;
    sale.conduct().await;
    sale.record(&data_dir);
    let out = folder.join("vase");
    let exported = wait_for("the last segment is under a signed root", async || {
        // An earlier attempt may have exported only the part that the pump had written.
        let _ = fs::remove_dir_all(&out);
        let exported = sale.export(&out, &["--label=012A", "--paddle=2"]);
        assert!(exported.code == 0 || !out.exists(), "{exported:?}");
        (exported.json["segments"] == 1).then_some(exported.json)
    })
    .await;
    let unopened = sale.export(&folder.join("map"), &["--lot=3"]).done();
    assert_has_in_order(text(&unopened["video_notes"][0]), &["There is no video"]);
    assert_eq!(sale.export(&out, &["--lot=2"]).code, 2, "the folder exists");
    for unknown in [&["--lot=4"][..], &["--label=2"], &["--lot=2", "--paddle=9"]] {
        let rejected = sale.export(&folder.join("none"), unknown);
        assert_eq!(rejected.code, 1, "{rejected:?}");
    }
    sql_has_the_live_lot(&data_dir).await;
    the_replay_describes_it(&sale, folder);
    let own = grid.run(&["person", "export", &person(BEN).to_string()]);
    let own_bids = own.done()["database"]["live_bids"].take();
    assert_eq!(own_bids.as_array().map(Vec::len), Some(3));
    let key = text(&grid.run(&["audit", "key"]).done()["public_key"]).to_owned();
    let receipt_keys = grid.get("/v1/saleroom/keys", person(ANN)).await;
    let receipts = [
        sale.receipts(ANN, "").await,
        sale.receipts(BEN, "").await,
        sale.receipts(HOST, "&paddle=3").await,
        sale.receipts(HOST, "&paddle=4").await,
    ];
    grid.stop().await;

    let (files, other_lot) = (read_folder(&out), read_folder(&folder.join("map")));
    the_folder_has_the_lot_and_no_secret(&files);
    let (code, printed) = verify(&files, &key);
    assert_eq!(code, Some(0), "{printed}");
    let missing = "expired.mp4 was recorded, but is not in the folder";
    assert_has_in_order(&printed, &[missing, text(&exported["fingerprint"])]);
    assert_eq!(verify(&other_lot, &key).0, Some(0));
    let mut included = Command::new("python3");
    let included = included
        .args(["verify_dispute.py", ".", &key])
        .current_dir(&out)
        .output();
    let included = included.expect("Python is installed");
    assert!(included.status.success(), "{included:?}");
    tampering_is_found(&files, &other_lot, &key);
    let keys = [&key, text(&receipt_keys["keys"][0]["key"])];
    each_receipt_is_explained(&files, keys, &receipts);
    let (code, printed) = verify_receipts(&other_lot, keys, notes_in(&receipts[0]).as_bytes());
    assert!(
        code == Some(3) && printed.contains("export that lot"),
        "{printed}"
    );
}

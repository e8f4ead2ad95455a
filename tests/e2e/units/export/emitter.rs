//! A unit that emits numbered events, its callers, and the check of the events' order.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use reqwest::Url;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::{Grid, person, text, wait_for};

/// The events of the command `batch`.
pub(super) const BATCH: usize = 250;
/// This event of a batch, counted from 0, has 2,000 bytes of padding.
pub(super) const LARGE_AT: usize = 100;
/// A caller tries the next gateway after this time.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);

/// `one` and `batch` emit `[countdown, input]`, where the countdown ends at 1000. `quiet` stores its input, and emits an event
/// that is not exported.
pub(super) static MODULE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let command = |name| json!({"kind": "command", "name": name, "roles": ["anyone"]});
    let items = json!([
        command("one"),
        command("batch"),
        command("quiet"),
        {"kind": "watch", "name": "get", "roles": ["anyone"]},
        {"kind": "event", "name": "tick", "audience": "exported"},
        {"kind": "event", "name": "hidden"},
    ]);
    let entity = json!({"name": "source", "state_version": 1, "items": items});
    let manifest = json!({"name": "emitter", "entities": [entity]}).to_string();
    let (length, large) = (manifest.len(), BATCH - 1 - LARGE_AT);
    wat::parse_str(format!(
        r#"(module
  (import "spacegrid_v1" "input" (func $input (result i32)))
  (import "spacegrid_v1" "read" (func $read (param i32)))
  (import "spacegrid_v1" "put" (func $put (param i32 i32 i32 i32)))
  (import "spacegrid_v1" "emit" (func $emit (param i32 i32 i32 i32)))
  (import "spacegrid_v1" "reply" (func $reply (param i32 i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "nulltickhidden")
  (data (i32.const 16) "[1000,")
  (data (i32.const 4096) {manifest:?})
  (func $digit (param $at i32) (param $number i32) (param $power i32)
    (i32.store8 (local.get $at)
      (i32.add (i32.const 48) (i32.rem_u (i32.div_u (local.get $number) (local.get $power)) (i32.const 10)))))
  (func $ticks (param $left i32) (param $input_end i32) (local $end i32)
    (loop $next
      (local.set $left (i32.sub (local.get $left) (i32.const 1)))
      (call $digit (i32.const 18) (local.get $left) (i32.const 100))
      (call $digit (i32.const 19) (local.get $left) (i32.const 10))
      (call $digit (i32.const 20) (local.get $left) (i32.const 1))
      (local.set $end (local.get $input_end))
      (if (i32.eq (local.get $left) (i32.const {large})) (then
        (memory.fill (local.get $end) (i32.const 120) (i32.const 2002))
        (i32.store16 (local.get $end) (i32.const 0x222c))
        (i32.store8 offset=2002 (local.get $end) (i32.const 0x22))
        (local.set $end (i32.add (local.get $end) (i32.const 2003)))))
      (i32.store8 (local.get $end) (i32.const 0x5d))
      (call $emit (i32.const 4) (i32.const 4) (i32.const 16) (i32.sub (local.get $end) (i32.const 15)))
      (br_if $next (local.get $left))))
  (func (export "spacegrid_describe") (call $reply (i32.const 4096) (i32.const {length})))
  (func (export "spacegrid_call") (param $entity i32) (param $item i32) (local $length i32)
    (local.set $length (call $input))
    (call $read (i32.const 22))
    (if (i32.lt_u (local.get $item) (i32.const 2)) (then
      (call $ticks (select (i32.const {BATCH}) (i32.const 1) (local.get $item))
        (i32.add (i32.const 22) (local.get $length)))))
    (if (i32.eq (local.get $item) (i32.const 2)) (then
      (call $put (i32.const 0) (i32.const 0) (i32.const 22) (local.get $length))
      (call $emit (i32.const 8) (i32.const 6) (i32.const 0) (i32.const 4))))
    (call $reply (i32.const 0) (i32.const 4))))"#
    ))
    .expect("a valid module")
});

/// Calls one entity's commands, one after another.
pub(super) struct Caller {
    http: reqwest::Client,
    gateways: Vec<String>,
    pub(super) entity: String,
    /// The calls that have emitted exported events. Each call's input is its number.
    calls: u64,
}

impl Caller {
    pub(super) fn new(grid: &Grid, entity: &str) -> Self {
        let gateways = grid.ready["gateways"].as_array().expect("a list");
        Self {
            gateways: gateways.iter().map(|url| text(url).to_owned()).collect(),
            ..Self::at(grid.gateway(0), entity)
        }
    }

    pub(super) fn at(gateway: &str, entity: &str) -> Self {
        let http = http_client::plain_builder().timeout(CALL_TIMEOUT);
        Self {
            http: http.build().expect("a client"),
            gateways: vec![gateway.to_owned()],
            entity: entity.to_owned(),
            calls: 0,
        }
    }

    /// Retries with one idempotency key until the command succeeds.
    pub(super) async fn call(&mut self, command: &str) {
        self.calls += u64::from(command != "quiet");
        let key = Uuid::new_v4().to_string();
        wait_for("a command succeeds", async || {
            let mut url = Url::parse(&self.gateways[0]).expect("a URL");
            let path = ["v1", "units", "emitter", "source", &self.entity, command];
            url.path_segments_mut().expect("a base").extend(path);
            let request = (self.http.post(url))
                .header("x-user-id", person(1).to_string())
                .header("content-type", "application/json")
                .header("idempotency-key", &key)
                .body(self.calls.to_string());
            match request.send().await {
                Ok(response) if response.status().is_success() => return Some(()),
                Ok(response) => {
                    let status = response.status();
                    let may_retry = status.is_server_error() || status == 429;
                    assert!(may_retry, "{status}: {:?}", response.text().await);
                }
                Err(_) => {}
            }
            self.gateways.rotate_left(1);
            None
        })
        .await;
    }
}

/// Checks that each entity's events are consecutive.
#[derive(Default)]
pub(super) struct OrderChecker {
    /// Each entity's last call number and countdown.
    last: BTreeMap<String, (u64, u64)>,
    pub(super) count: usize,
}

impl OrderChecker {
    pub(super) fn check(&mut self, event: &Value) {
        let number = |place: usize| event["data"][place].as_u64();
        let found = number(1).zip(number(0));
        let (call, countdown) = found.unwrap_or_else(|| panic!("not a tick: {event}"));
        let entity = text(&event["subject"]).to_owned();
        let last = self.last.insert(entity, (call, countdown));
        let follows = match last.unwrap_or((0, 1_000)) {
            (last_call, 1_000) => {
                call == last_call + 1 && [1_000, 999 + BATCH as u64].contains(&countdown)
            }
            (last_call, last_countdown) => (call, countdown + 1) == (last_call, last_countdown),
        };
        assert!(follows, "after {last:?} came {event}");
        self.count += 1;
    }
}

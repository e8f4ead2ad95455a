//! Receipts and seals equal the test vectors in `tests/receipts/`, which `scripts/lint` has Go's libraries confirm.

use app_rules::domains::{self, DomainQuery};
use app_rules::{Answer, Command, LEVEL_RECEIPTS, Named, Query, Unit, UserId};
use grid_core::{ApplyContext, PartitionId, Space as _, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use super::*;
use crate::calls::on_own_behalf;

const SALE: Uuid = Uuid::from_u128(0x5a1e << 112);
const VECTORS: &str = "/../../../tests/receipts/vectors.json";
/// The bids on each lot: complete trees, incomplete ones, and one that crosses a batch of commitments.
const BIDS: [i64; 6] = [1, 2, 3, 7, 8, 259];
/// Of each lot's receipts, the vectors have so many of the last.
const RECEIPTS_KEPT: usize = 3;

struct Sale {
    unit: Unit,
    now_ms: u64,
}

impl Sale {
    fn run(&mut self, user: u128, name: &str, mut fields: Value) -> Done {
        fields["sale_id"] = json!(SALE);
        if name == "Enrol" {
            let reputation = app_rules::auctions::reputation::ReputationCounts::default();
            fields = json!({"sent": fields, "reputation": reputation});
        }
        let command = serde_json::from_value(json!({"Saleroom": {name: fields}})).expect(name);
        let by = on_own_behalf(UserId(Uuid::from_u128(user)));
        let command = Command::of_domain(domains::Issued { by, command }, LEVEL_RECEIPTS);
        self.now_ms += 1_001;
        let (now, mut changes) = (Timestamp::from_millis(self.now_ms), Vec::new());
        let mut context =
            ApplyContext::new(LEVEL_RECEIPTS, now, PartitionId(0), 1, 0, &mut changes);
        let reply = self.unit.apply(&mut context, command).into_domain();
        reply.expect("a sale's reply").expect(name)
    }

    fn seal(&self, lot: u32) -> saleroom::SealPage {
        let (sale_id, skip) = (SALE, 0);
        let query = DomainQuery::from(saleroom::SealQuery { sale_id, lot, skip });
        match self.unit.query(&Query::Domain(Named(query))) {
            Answer::Domain(Named(domains::Answer::Saleroom(saleroom::Answer::Seal(page)))) => *page,
            other => panic!("{other:?}"),
        }
    }
}

fn euros(minor: i64) -> Value {
    json!({"amount": format!("{minor}.00"), "currency": "EUR"})
}

fn vectors(signer: &NoteSigner) -> Value {
    let mut sale = Sale {
        unit: Unit::default(),
        now_ms: 1_800_000_000_000,
    };
    let party = json!({"name": "Hall", "address": "Quay 1"});
    let terms = json!({"title": "Sale", "currency": "EUR", "first_end": "2027-02-01T00:00:00Z", "issuer": party});
    let receipts = json!({"secret": vec![9; 32], "grid": Uuid::from_u128(0x621d << 112)});
    sale.run(
        9,
        "Create",
        json!({"terms": terms, "seed": vec![7; 32], "receipts": receipts}),
    );
    let lot = |bids: i64| json!({"label": bids.to_string(), "title": "Vase", "start": euros(100), "closing": "live"});
    sale.run(9, "SetLots", json!({"lots": BIDS.map(lot)}));
    sale.run(9, "Publish", json!({}));
    sale.run(1, "Enrol", json!({"billing": party}));
    let (mut lots, mut step) = (Vec::new(), json!(0));
    for (lot, bids) in (1..).zip(BIDS) {
        let mut receipts = Vec::new();
        for more in 0..bids {
            let bid = json!({"lot": lot, "maximum": euros(200 + more), "receipt": true});
            let mut done = sale.run(1, "Bid", bid);
            signer.sign_receipt_in(&mut done);
            receipts.push(json!(done)["Saleroom"]["Bid"]["receipt"].take());
        }
        for action in ["open", "sell"] {
            let done = sale.run(9, "RunRing", json!({"action": action, "step": step}));
            step = json!(done)["Saleroom"]["Ring"]["step"].take();
        }
        let page = sale.seal(lot);
        let seal = signer.checkpoint(&page.seal.expect("sold"));
        let receipts = &receipts[receipts.len().saturating_sub(RECEIPTS_KEPT)..];
        lots.push(json!({"seal": seal, "receipts": receipts, "commitments": page.commitments}));
    }
    json!({"key": signer.keys()[0].key, "lots": lots})
}

#[test]
fn receipts_and_seals_equal_the_confirmed_vectors() {
    let made = vectors(&NoteSigner::new(&KeyRing::from([5; 32])));
    let path = [env!("CARGO_MANIFEST_DIR"), VECTORS].concat();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, format!("{made:#}\n")).expect("written");
    }
    let stored = std::fs::read(path).expect("readable");
    assert_eq!(
        made,
        serde_json::from_slice::<Value>(&stored).expect("JSON")
    );
}

#[test]
fn a_rotation_keeps_the_old_key_on_the_list() {
    let [old, new] = ["01", "02"].map(|byte| byte.repeat(32));
    let keys = |ring: String| NoteSigner::new(&ring.parse().expect("a ring")).keys;
    let before = keys(old.clone()).remove(0);
    let [signing, withdrawn] = &keys(format!("{old} withdrawn\n{new}"))[..] else {
        panic!("two keys");
    };
    assert_ne!(signing.key, before.key);
    assert_eq!(withdrawn.key, before.key);
    assert!(withdrawn.is_withdrawn && !signing.is_withdrawn && !before.is_withdrawn);
}

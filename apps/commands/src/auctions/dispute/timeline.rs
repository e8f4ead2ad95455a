//! Writes one line for each proof of a dispute.
//!
//! The lines are a released format: `docs/audit/verify_dispute.py` derives them from the proofs again and compares them. A
//! change of wording therefore needs a new [`FORMAT`]. For the same reason this module reads the proofs' JSON, not Rust types.

use std::fmt::Write as _;

use anyhow::Context as _;
use app_rules::Moment;
use data_pump::audit::{Proof, ProofChange};
use serde_json::Value;

const FORMAT: &str = "spacegrid-dispute-1";

/// A template, and the JSON pointer of its value. It is skipped if the value is absent. `{text}` stands for quoted free text.
type Phrase = (&'static str, &'static str);

const LISTED: &[Phrase] = &[
    ("catalogue entry of lot number {}", "/Listed/lot"),
    (": label {text}", "/Listed/about/label"),
    (", title {text}", "/Listed/about/title"),
    (", starting price {}", "/Listed/about/start"),
    (", closing {}", "/Listed/about/closing"),
];
const OPENED: &[Phrase] = &[("the sale is published: ask {}", "/Opened/now/ask")];
const STEP: &[Phrase] = &[
    ("step {}", "/Step/now/step"),
    (": {}", "/Step/event"),
    (" of paddle {}", "/Step/paddle"),
    (" for {}", "/Step/amount"),
    ("; the lot is {}", "/Step/now/state"),
    (", phase {}", "/Step/now/live/phase"),
    (", paddle {} leads", "/Step/now/leader"),
    (" ({})", "/Step/now/live/channel"),
    (" at {}", "/Step/now/price"),
    (", price rule: {}", "/Step/now/why"),
    (", reserve met: {}", "/Step/now/reserve_met"),
    (", ask {}", "/Step/now/ask"),
    (", no hammer before {}", "/Step/now/live/hammer_from"),
];
const ONLINE_BID: &[Phrase] = &[
    ("online bid of paddle {}", "/LiveBid/paddle"),
    (" for {}", "/LiveBid/amount"),
    (": {}", "/LiveBid/outcome"),
    ("; received at {}", "/LiveBid/received_at"),
    (", the bidder had seen step {}", "/LiveBid/seen_step"),
    (", the lot was at step {}", "/LiveBid/found_step"),
];
const CLERK: &[Phrase] = &[
    ("clerk: {}", "/Clerk/request/action"),
    (", paddle {}", "/Clerk/request/paddle"),
    (", amount {}", "/Clerk/request/amount"),
    ("; caused step {}", "/Clerk/step"),
    (", the clerk had seen step {}", "/Clerk/request/step"),
    (", user {}", "/Clerk/by"),
];
const PADDLE: &[Phrase] = &[
    ("registration of paddle {}", "/Paddle/paddle"),
    (": user {}", "/Paddle/user"),
    (", kind {}", "/Paddle/kind"),
    (", limit {}", "/Paddle/limit"),
    (", deposit {}", "/Paddle/deposit"),
];
const MESSAGE: &[Phrase] = &[("auctioneer's message: {text}", "/Ring/notices/message/text")];
const SEGMENT: &[Phrase] = &[
    ("video segment {text}", "/Recorded/file"),
    (" of ring {}", "/Recorded/ring"),
    (" from {}", "/Recorded/started_at"),
    (" to {}", "/Recorded/ended_at"),
    (", SHA-256 {}", "/Recorded/sha256"),
];
const CORRECTION: &[Phrase] = &[
    ("staff entry: {}", "/Corrected/kind"),
    (", paddle {}", "/Corrected/paddle"),
    (" in place of paddle {}", "/Corrected/previous_paddle"),
    (" at {}", "/Corrected/amount"),
    (", reason {text}", "/Corrected/reason"),
    ("; user {}", "/Corrected/by"),
];
const SEAL: &[Phrase] = &[
    ("seal {}", "/Sealed/number"),
    (" of step {}", "/Sealed/step"),
    (": the lot is {}", "/Sealed/state"),
    (" to paddle {}", "/Sealed/winner"),
    (" at {}", "/Sealed/price"),
    ("; bids: {}", "/Sealed/size"),
    (", of which public: {}", "/Sealed/public_bids"),
    (", root {}", "/Sealed/root"),
];
const PHRASES: [&[Phrase]; 10] = [
    CORRECTION, LISTED, OPENED, STEP, ONLINE_BID, CLERK, PADDLE, MESSAGE, SEGMENT, SEAL,
];

fn value_text(value: &Value) -> String {
    match value {
        Value::String(name) => name.replace('_', " "),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        Value::Object(_) => format!(
            "{} {}",
            value_text(&value["amount"]),
            value_text(&value["currency"])
        ),
        number => number.to_string(),
    }
}

fn sentence(change: &ProofChange) -> anyhow::Result<String> {
    let mut payload: Value = serde_json::from_str(&change.payload)?;
    let change = payload.pointer_mut("/Domain/Saleroom");
    let change = change.context("a proof is not of a sale")?;
    let step = &change["Step"];
    if step["event"] == "bid" && step["now"]["live"]["phase"] == "waiting" {
        change["Step"]["event"] = "absentee_bid".into();
    }
    let filled = |(template, pointer): &Phrase| {
        let value = change.pointer(pointer)?;
        Some(match template.contains("{text}") {
            true => template.replace("{text}", &value.to_string()),
            false => template.replace("{}", &value_text(value)),
        })
    };
    Ok(PHRASES.into_iter().flatten().filter_map(filled).collect())
}

/// `proofs` are in log order.
pub(super) fn text(proofs: &[Proof]) -> anyhow::Result<String> {
    let sale_id = proofs.first().context("there are no proofs")?.fact.entity;
    let mut text = format!("{FORMAT}, sale {sale_id}\n\n");
    for Proof { fact: change, .. } in proofs {
        let at = Moment::from_millis(u64::try_from(change.at_ms)?);
        let place = format!("{}-{}-{}", change.partition, change.log_index, change.seq);
        writeln!(text, "{at}  {place:<12}  {}", sentence(change)?)?;
    }
    Ok(text)
}

//! The work that is suspended after a skip: its listing, and the finding about it.

use processing_unit::suspension::{Item, ItemKind};
use serde::{Deserialize, Serialize};

use super::finding::{Finding, Severity};

/// Partitions without a leader answer this too.
pub(super) const STALE_PATH: &str = "/admin/v1/suspended?read=stale";
const EVIDENCE_MAX: usize = 8;

/// The response of `GET /admin/v1/suspended`.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct SuspendedWork {
    pub(crate) partitions: Vec<PartitionWork>,
    pub(crate) unreachable: Vec<u32>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct PartitionWork {
    pub(crate) partition: u32,
    pub(crate) items: Vec<Item>,
    pub(crate) omitted: u64,
}

pub(crate) fn describe(item: &Item) -> String {
    let kind = match item.kind {
        ItemKind::Deadlines => "all deadlines",
        ItemKind::Message => "message",
        ItemKind::JobResult => "result of the job",
    };
    let parts = [
        item.is_queued.then(|| "queued".to_owned()),
        Some(kind.to_owned()),
        item.name.clone(),
        item.money.map(|money| format!("of {money}")),
        item.from.map(|from| format!("from {from}")),
        item.payment_id.map(|id| format!("for payment {id}")),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(" ")
}

pub(super) fn finding(work: &PartitionWork) -> Finding {
    let evidence = |item: &Item| {
        format!(
            "entity {}: {}, since {}",
            item.entity,
            describe(item),
            item.since
        )
    };
    Finding {
        code: "work_suspended",
        severity: Severity::Warning,
        subject: format!("partition {}", work.partition),
        cause: "work that panicked was skipped: until it is resumed, its deadlines do not fire and its messages and job \
                results are not delivered"
            .to_owned(),
        evidence: work.items.iter().take(EVIDENCE_MAX).map(evidence).collect(),
        action: "install a build that fixes the bug, then run `grid partition resume ENTITY`; `grid partition suspended` \
                 lists all items"
            .to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use uuid::Uuid;

    use super::super::fixtures::{by_code, healthy};

    #[test]
    fn a_skipped_message_is_reported_with_its_entity_and_money() {
        let (mut observed, id) = (healthy(), Uuid::max());
        let item = json!({
            "id": id, "entity": id, "kind": "message", "since": "2026-12-20T21:10:45Z", "is_queued": false,
            "name": "Wallet.Credit", "money": {"amount": "3.00", "currency": "EUR"},
        });
        let listing = json!({"partitions": [{"partition": 2, "items": [item], "omitted": 0}], "unreachable": []});
        observed.suspended = serde_json::from_value(listing).expect("a listing");
        let expected = format!(
            "entity {id}: message Wallet.Credit of 3.00 EUR, since 2026-12-20T21:10:45.000Z"
        );
        assert_eq!(by_code(&observed, "work_suspended").evidence, [expected]);
    }
}

//! Plans the rows of `records`, and changes of host.

use app_rules::domains::{DomainChange, Record};
use app_rules::host::{HostChanged, HostedKind};

use crate::projections::rows::{HostUpdate, HostedTable, RecordRow, RowSets};
use crate::projections::values::{PlacedChange, json, version};

pub(crate) fn plan_domains(rows: &mut RowSets, placed: &PlacedChange<'_>, change: &DomainChange) {
    for record in change.records() {
        plan_record(rows, &record, version(placed));
    }
    if let DomainChange::Host(changed) = change {
        plan_host(rows, changed, version(placed));
    }
}

fn plan_host(rows: &mut RowSets, changed: &HostChanged, version: i64) {
    let table = match changed.kind {
        HostedKind::Event => HostedTable::Events,
        HostedKind::Auction => HostedTable::Auctions,
        HostedKind::Sale | HostedKind::Artist => return,
    };
    let item = changed.item_id.map(|id| (HostedTable::Items, id.0));
    for row in std::iter::once((table, changed.id)).chain(item) {
        let host = changed.host.0;
        rows.host_updates.insert(row, HostUpdate { host, version });
    }
}

/// Plans a record's state as of the log index `version`.
pub(crate) fn plan_record(rows: &mut RowSets, record: &Record, version: i64) {
    let data = (!record.is_deleted()).then(|| json(&record.data()));
    rows.records
        .insert(record.key(), RecordRow { data, version });
}

//! Events, auctions and items that a manager has transferred to another host.

use app_rules::host::{HostChanged, HostedKind};
use data_pump::projections::statement_builder::{Columns, Statement};

use crate::rows::{HostUpdate, HostedTable, RowSets};

pub(crate) fn plan_host(rows: &mut RowSets, changed: &HostChanged, version: i64) {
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

/// One statement for each table. They leave `version` as it is, because the batch's other updates of the same rows follow, and
/// may be older.
pub(crate) fn updates(sets: &RowSets) -> [Option<Statement>; 3] {
    let tables = [
        (HostedTable::Events, "events", "event_id", "host"),
        (HostedTable::Auctions, "auctions", "auction_id", "host"),
        (HostedTable::Items, "items", "item_id", "owner"),
    ];
    tables.map(|(which, table, key, column)| {
        let all = sets.host_updates.iter();
        let rows: Vec<_> = all.filter(|((table, _), _)| *table == which).collect();
        let columns = Columns::of(rows.iter().copied())?
            .key("id", |(key, _)| key.1)
            .column("host", |(_, row)| row.host)
            .column("version", |(_, row)| row.version);
        Some(columns.within(|rows| {
            format!(
                "UPDATE {table} t SET {column} = u.host FROM {rows} \
                 WHERE t.{key} = u.id AND t.version <= u.version"
            )
        }))
    })
}

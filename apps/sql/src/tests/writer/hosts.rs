//! Events, auctions and items that are transferred to another host.

use app_rules::host::{HostChanged, HostedKind};
use app_rules::{Change, ItemId, UserId};

use crate::tests::fixtures::{
    TestDatabase, auction_created, auction_started, entry, event_created, id, item_created, number,
    open, write,
};

fn transferred(kind: HostedKind, entity: u128, item: Option<u128>) -> Change {
    Change::from(HostChanged {
        kind,
        id: id(entity),
        host: UserId(id(77)),
        previous_host: UserId(id(1)),
        item_id: item.map(|item| ItemId(id(item))),
        by: UserId(id(9)),
    })
}

#[tokio::test]
async fn a_new_host_is_written_beside_earlier_updates_of_the_same_batch() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut place = open(&mut connection, 1).await.expect("first");
    let entries = [
        entry(1, vec![item_created(2, "Chair"), auction_created(3, 2)]),
        entry(2, vec![auction_started(3), event_created(5, 2)]),
        entry(3, vec![transferred(HostedKind::Auction, 3, Some(2))]),
        entry(4, vec![transferred(HostedKind::Event, 5, None)]),
    ];
    let written = write(&mut place, &mut connection, &entries).await;
    let written = written.expect("written");
    assert_eq!((written.dead_lettered, written.missing), (0, 0));
    let with_one_host = "SELECT count(*) FROM auctions a, items i, events e \
        WHERE a.status = 'open' AND a.host = i.owner AND a.host = e.host \
        AND a.host::text = (SELECT payload #>> '{Domain,Host,host}' FROM changes WHERE log_index = 4)";
    assert_eq!(number(&mut connection, with_one_host).await, 1);
}

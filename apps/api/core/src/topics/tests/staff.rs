//! Topics for an entity's staff.

use std::sync::Arc;

use app_rules::desk::{
    self, DESK_ID, DeskRequest, DeskRole, DeskSet, DeskSettings, RequestChanged, RequestStatus,
    Staff, TOPIC,
};
use app_rules::{Change, UserId};
use gateway::protocol::pace::Pace;
use gateway::protocol::topic::Topic;
use gateway::topics::registry::Registry;
use gateway::topics::{EndReason, Outlet};
use grid_core::PartitionId;
use uuid::Uuid;

use crate::topics::codec::AppCodec;
use crate::topics::fixtures::{ANNA, BEN, ID, batch, deliver, taken};

const DESK: Topic = Topic::Declared(TOPIC, DESK_ID);
const EVE: UserId = UserId(Uuid::from_u128(12));

fn changed(client: UserId) -> Change {
    let request = DeskRequest {
        request_id: ID,
        desk_id: DESK_ID,
        number: 1,
        client,
        about: None,
        status: RequestStatus::New,
        weight: 1,
        assigned_to: None,
        assigned_at: None,
        why: None,
        filed_at: Default::default(),
        answered_at: None,
        solved_at: None,
        waits_since: None,
        messages: 1,
        notes: 0,
        text_bytes: 5,
        unread: 1,
        refunds: Vec::new(),
    };
    desk::Change::Changed(RequestChanged {
        request: Box::new(request),
    })
    .into()
}

fn staffed(staff: &[UserId]) -> Change {
    let staff = staff.iter().map(|user| Staff {
        user: *user,
        role: DeskRole::Agent,
    });
    let settings = DeskSettings {
        name: None,
        staff: staff.collect(),
        close_after_hours: 72,
        answer_within_minutes: 15,
        weights: Default::default(),
    };
    let set = DeskSet {
        desk_id: DESK_ID,
        by: EVE,
        settings,
        receivers: Vec::new(),
    };
    desk::Change::DeskSet(set).into()
}

/// Subscribes a user to the desk.
fn watcher(registry: &mut Registry, user: UserId, is_manager: bool) -> Arc<Outlet> {
    let outlet = Arc::new(Outlet::queue_only((16, 16), metrics::Gauge::noop()));
    assert!(outlet.begin(DESK));
    let live_after = registry.register(
        (DESK, None),
        ((user, 1), Pace::Immediate),
        is_manager,
        Arc::clone(&outlet),
    );
    outlet.opened(DESK, live_after).expect("current");
    assert!(outlet.release_writer());
    outlet
}

#[test]
fn a_request_is_sent_to_all_staff_except_its_author() {
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let (anna, ben) = (
        watcher(&mut registry, ANNA, false),
        watcher(&mut registry, BEN, false),
    );
    let from = registry.cursor();
    registry.dispatch(&batch(1, vec![changed(ANNA), changed(EVE)]));
    deliver(&mut registry);
    let (for_anna, for_ben) = (taken(&anna), taken(&ben));
    assert_eq!((for_anna.len(), for_ben.len()), (1, 2));
    assert_eq!(for_ben[0]["type"], "request_changed");
    assert_eq!(for_ben[0]["topic"], "desk");
    assert_eq!(for_ben[0]["topic_id"], DESK_ID.to_string());
    assert_eq!(for_ben[0]["data"]["request"]["number"], 1);
    // Resuming clients get the same messages.
    let missed = |user| {
        let delivered = registry.since(DESK, from, (user, Pace::Immediate));
        delivered.expect("known").0.len()
    };
    assert_eq!((missed(ANNA), missed(BEN)), (1, 2));
}

#[test]
fn a_removed_staff_member_gets_no_further_events() {
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let anna = watcher(&mut registry, ANNA, false);
    let ben = watcher(&mut registry, BEN, false);
    let eve = watcher(&mut registry, EVE, true);
    registry.dispatch(&batch(1, vec![staffed(&[BEN])]));
    deliver(&mut registry);
    assert_eq!(anna.ended(), Some(EndReason::Resync));
    assert_eq!((ben.ended(), eve.ended()), (None, None), "she manages");
    let received = [&anna, &ben, &eve].map(|outlet| taken(outlet).len());
    assert_eq!(received, [0, 1, 1]);
}

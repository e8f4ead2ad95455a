//! Programs that use the released names of this crate still compile.

#[expect(unused_imports, reason = "importing each name is the check")]
use spacegrid_client::{
    Auction, BadAddress, Bid, Client, Code, Error, Gateways, Hold, Incoming, Money, Outcome,
    Request, SUBPROTOCOL, SectionCounts, SectionSnapshot, Socket, SocketError, Ticket, Topic,
    Update, Uuid, read,
};
use spacegrid_client::{Event, Place, Sale, SharedClient, Snapshot};

#[test]
fn events_match_by_their_released_type_names() {
    let event = |json| serde_json::from_str::<Event>(json).expect("an event");
    assert!(matches!(
        event(r#"{"type":"queue_position","data":{"state":"waiting","position":3}}"#),
        Event::QueuePosition(Place {
            position: Some(3),
            ..
        })
    ));
    assert!(matches!(
        event(r#"{"type":"snapshot","data":{"name":"Gala","sections":[]}}"#),
        Event::Snapshot(Snapshot::Sale(Sale { name, .. })) if name == "Gala"
    ));
}

#[test]
fn clients_and_their_calls_can_move_between_threads() {
    fn is_shareable<T: Send + Sync + Unpin>() {}
    is_shareable::<(Client, SharedClient)>();
    let _ = |mut client: Client, shared: SharedClient| {
        tokio::spawn(async move {
            shared.call::<()>("transfer", &()).await?;
            client.call::<()>("transfer", &()).await?;
            client.next_any_update().await
        })
    };
}

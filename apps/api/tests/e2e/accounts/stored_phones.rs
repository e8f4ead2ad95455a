//! Phone numbers in the form in which earlier releases stored them.

use std::time::{Duration, Instant};

use app_rules::accounts::handle::{self, HASH_KEY_ID, HandleOp};
use app_rules::accounts::person::{self, AccountChange, AccountCommand, Identifier};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Issued};
use app_rules::{Command, Named, Reply, UserId};
use grid::CommandRequest;
use grid_core::{IdempotencyKey, SlotLayout};
use ring::hmac;
use serde_json::json;
use uuid::Uuid;

use super::mock_services::{Auth, MockServices, code_in};
use crate::harness::{Grid, text};

/// Sends a command directly to the grid, bypassing the gateway.
async fn store(grid: &Grid, (key, user): (u128, UserId), command: domains::Command) {
    let layout = SlotLayout::new(4).expect("the harness's partitions");
    let partition = layout.partition_of(command.entity(user));
    let by = Actor::new(user, false);
    let request = CommandRequest {
        key: IdempotencyKey(key),
        fingerprint: 0,
        command: Command::Domain(Named(Issued { by, command })),
    };
    let client = grid.node.as_ref().expect("running").client();
    let deadline = Instant::now() + Duration::from_secs(60);
    let executed = client.execute(partition, request, deadline).await;
    let reply = executed.expect("a leader").reply;
    assert!(matches!(reply, Reply::Domain(Named(Ok(_)))), "{reply:?}");
}

#[tokio::test]
async fn a_number_stored_with_its_trunk_prefix_still_logs_in() {
    let grid =
        Grid::with(|settings| settings.identity.phone_mail = Some("{phone}@sms.test".to_owned()))
            .await;
    let services = MockServices::start(&grid, &[]).await;
    let act = |handle, act| domains::Command::Handle(handle::Command { handle, act });
    let seed = Uuid::from_u128(7);
    store(
        &grid,
        (1, UserId(HASH_KEY_ID)),
        act(HASH_KEY_ID, HandleOp::Seed(seed)),
    )
    .await;

    let ann = services.log_in("ann@example.com").await;
    let account = services
        .call_ok(Auth::Login(&ann), "account", json!({}))
        .await;
    let id = |value| text(value).parse::<Uuid>().expect("an ID");
    let (user, session_id) = (
        UserId(id(&ann["user"])),
        id(&account["sessions"][0]["session_id"]),
    );
    let number = "+4407400123456";
    let key = hmac::Key::new(hmac::HMAC_SHA256, seed.as_bytes());
    let tag = hmac::sign(&key, format!("phone {number}").as_bytes());
    let handle = Uuid::from_slice(&tag.as_ref()[..16]).expect("16 bytes");
    store(&grid, (2, user), act(handle, HandleOp::Claim(user))).await;
    let change = AccountChange::Phone(Some(Identifier {
        text: number.to_owned(),
        handle,
    }));
    let command = person::Command::Account(AccountCommand::Change { session_id, change });
    store(&grid, (3, user), command.into()).await;

    let typed = "+44 07400 123456";
    let sent = services.code_mail(Auth::Anonymous, typed, "4407400123456@sms.test");
    let login = json!({"who": typed, "code": code_in(&sent.await)});
    let entered = services.call_ok(Auth::Anonymous, "log_in", login).await;
    assert_eq!(entered["user"], ann["user"]);
    grid.stop().await;
}

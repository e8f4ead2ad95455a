//! A Rust client for Spacegrid gateways: spaces, deployed units, auctions, seats and waiting rooms over one WebSocket.
//!
//! [`SharedClient`] makes concurrent calls, and has the [`spaces`]. [`Client`] makes one call at a time:
//!
//! ```no_run
//! use spacegrid_client::{Client, Event, Gateways, Topic, Uuid};
//!
//! # async fn run(user: Uuid, auction: Uuid, concert: Uuid) -> Result<(), spacegrid_client::Error> {
//! let mut client = Client::connect(Gateways::new(["http://127.0.0.1:7700"])?, user).await?;
//!
//! let hold = client.hold_best(concert, None, 2, None).await?;
//! let tickets = client.confirm(concert, hold.hold_id, "card-4711").await?;
//! println!("{} tickets", tickets.len());
//!
//! client.subscribe(Topic::Auction(auction), None).await?;
//! loop {
//!     match client.next_update().await?.event {
//!         Event::BidPlaced { amount, .. } => println!("{} {}", amount.amount, amount.currency),
//!         Event::AuctionEnded(_) => return Ok(()),
//!         _ => {}
//!     }
//! }
//! # }
//! ```
//!
//! [`Client`] handles connection failures. After a randomised backoff it connects to the next gateway, resends the current
//! request with the same idempotency key, and resumes each subscription from the last update that the caller received.
//!
//! ```text
//!   Client ── Request::write ──► Socket ──► gateway
//!     └─ updates ◄── read ◄──────────┘
//! ```
//!
//! Programs that need thousands of connections can use the low-level API instead: [`Socket`], [`Request`] and [`read`]
//! keep no session state.
//!
//! # TLS, tokens and deployed units
//!
//! ```no_run
//! use serde_json::{Value, json};
//! use spacegrid_client::{Client, Gateways, Identity};
//!
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! let gateways = Gateways::new(["https://grid.example"])?.with_ca(std::fs::read("ca.crt")?)?;
//! let identity = Identity::token_source(|| tokio::fs::read_to_string("token"));
//! let mut client = Client::connect_as(gateways, identity).await?;
//!
//! let visits = "counter/counter/visits";
//! client.subscribe_unit(visits).await?;
//! let _: Value = client.unit_command(visits, "add", &json!({"amount": 1})).await?;
//! println!("{:?}", client.next_unit_update().await?);
//! # Ok(())
//! # }
//! ```
//!
//! # Limitations
//!
//! * [`Client`] reads its socket and renews its token only during a call. A gateway closes a connection after a minute of
//!   silence or when its token expires, and the next call reconnects.
//! * The crate `tungstenite` logs all traffic, including tokens, at the level `trace`.

mod backoff;
mod client;
mod code;
mod engine;
mod error;
mod find;
#[path = "../../sdk/src/finite.rs"]
mod finite;
mod gateways;
mod identity;
mod message;
mod numbers;
mod raw_json;
mod recorded;
mod shared;
mod socket;
pub mod spaces;
mod subscription;
mod tls;
mod unit_subscriptions;
mod update;

pub use client::{AnyUpdate, Client, PartialList};
pub use code::Code;
pub use error::Error;
pub use find::{Find, Found, FoundItem};
pub use gateways::{BadAddress, Gateways};
pub use identity::Identity;
pub use message::{Incoming, Request, Topic, read};
pub use shared::{Caller, SharedClient};
pub use socket::{SUBPROTOCOL, Socket, SocketError};
pub use tls::BadCertificate;
pub use unit_subscriptions::UnitUpdate;
pub use update::{
    Auction, Bid, Event, Hold, Money, Outcome, Place, Sale, SectionCounts, SectionSnapshot,
    Snapshot, Ticket, Update,
};
pub use uuid::Uuid;

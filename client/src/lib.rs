//! A Rust client for Spacegrid gateways: auctions, seats and waiting rooms over one WebSocket.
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
//! # Limitations
//!
//! * The client does not log in. It sends a user ID, so it needs gateways in the `trusted` authentication mode.
//! * It does not support TLS.
//! * It runs no background task, so the socket is only read during a call. A gateway closes a connection after a minute
//!   of silence, and the next call reconnects.

mod backoff;
mod client;
mod code;
mod error;
mod gateways;
mod message;
mod socket;
mod subscription;
mod update;

pub use client::{Client, PartialList};
pub use code::Code;
pub use error::Error;
pub use gateways::{BadAddress, Gateways};
pub use message::{Incoming, Request, Topic, read};
pub use socket::{SUBPROTOCOL, Socket, SocketError};
pub use update::{
    Auction, Bid, Event, Hold, Money, Outcome, Place, Sale, SectionCounts, SectionSnapshot,
    Snapshot, Ticket, Update,
};
pub use uuid::Uuid;

//! A client of Spacegrid gateways: auctions, seats and waiting rooms over one WebSocket.
//!
//! ```no_run
//! use spacegrid_client::{Client, Event, Gateways, Topic, Uuid};
//!
//! # async fn run(person: Uuid, auction: Uuid, concert: Uuid) -> Result<(), spacegrid_client::Error> {
//! let mut client = Client::connect(Gateways::new(["http://127.0.0.1:7700"])?, person).await?;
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
//! ```text
//!   Client ── Request::write ──► Socket ──► gateway        another one after a cut, after a pause drawn by chance
//!     └─ updates ◄── read ◄──────────┘                     requests go out again under their keys, subscriptions
//!                                                          go on from the last update that was taken
//! ```
//!
//! Whoever needs thousands of connections uses [`Socket`], [`Request`] and [`read`] alone, which keep nothing.
//!
//! What it deliberately does not do: log in (it says who it is, as gateways in mode `trusted` want it), speak
//! TLS, or run a task of its own. So nothing is read between two calls; a gateway ends a connection after a
//! minute of silence, and the next call takes it up again.

mod client;
mod code;
mod error;
mod gateways;
mod message;
mod pause;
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

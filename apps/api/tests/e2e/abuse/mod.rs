//! The list of abuse in `README.md`, by number. Clients use other loopback addresses, so that the harness's own
//! address is not limited with them.

mod answers;
mod bodies;
mod handshakes;
mod limits;
mod messages;
mod public;
mod quotas;
mod requests;
mod scalpers;
mod table;
mod trusted;
mod wire;

//! The gateway against a real grid of one node, over real sockets.

mod abuse;
mod accounts;
mod bad_input;
mod bidding;
mod closing;
mod described;
mod fan_out;
mod harness;
mod http;
mod merging;
mod orders;
mod paying;
mod payment_news;
mod people;
mod phones;
mod provider;
mod providers;
mod replicas;
mod roles;
mod rust_client;
mod selling;
mod sessions;
mod tls;
mod tokens;
mod waiting;
mod wallets;

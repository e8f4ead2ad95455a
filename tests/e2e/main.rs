//! End-to-end tests of the built binary, with real processes, real sockets, and a real database if the machine has one. Tests
//! wait for a condition, never for a fixed time, and fail after `TIMEOUT`.

#![expect(clippy::print_stdout, reason = "tests print their measurements")]

mod accounts;
mod auctions;
mod cluster;
mod desk;
#[path = "../../cli/platform/src/supervise/free_ports.rs"]
#[expect(unreachable_pub, reason = "the file belongs to a library")]
mod free_ports;
mod operations;
mod pages;
mod payments;
mod pump;
mod released;
mod security;
mod spaces;
mod storage;
mod support;
mod ticketing;
mod units;

//! Spaces on real clusters. The tests of `app-api` cover their calls and routes at one gateway.

mod cli;
mod clients;
mod linearizability;
mod packages;
mod queue;
mod storage;
mod watch;

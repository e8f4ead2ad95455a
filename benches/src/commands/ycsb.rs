//! `grid load ycsb`.

use std::net::SocketAddr;

use clap::Args;
use jiff::SignedDuration;

use super::common::positive_duration;
use crate::context::Context;
use crate::ycsb::{self, Target, Via, Workload, YcsbPlan};

/// `grid load ycsb`
#[derive(Debug, Args)]
pub(crate) struct YcsbArgs {
    /// The mix of operations
    #[arg(value_enum, ignore_case = true)]
    workload: Workload,
    /// Number of records
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_000..))]
    records: u64,
    /// Fields of 100 bytes in each record
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u8).range(1..=10))]
    fields: u8,
    /// How often `load` writes each record
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    passes: u64,
    /// Duration of the workloads a, b and c
    #[arg(long, default_value = "10s")]
    duration: SignedDuration,
    /// Number of connections, each with one request in flight
    #[arg(long, value_name = "N", default_value_t = 256, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Operations in each request; 50 records fill a WebSocket message
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=50))]
    batch: u64,
    /// How requests reach the grid's gateways
    #[arg(long, value_enum, default_value = "leaders", conflicts_with_all = ["etcd", "redis"])]
    via: Via,
    /// Open all connections as one service; needs --identity-key. `load` then opens the space to every token
    #[arg(long, conflicts_with_all = ["etcd", "redis"])]
    service: bool,
    /// Use these comma-separated etcd members instead of the grid; overwrites keys `user…`
    #[arg(long, value_name = "IP:PORT", value_delimiter = ',')]
    etcd: Vec<SocketAddr>,
    /// Use this Redis master instead of the grid; overwrites keys `user…`
    #[arg(long, value_name = "IP:PORT", conflicts_with = "etcd")]
    redis: Option<SocketAddr>,
    /// Wait for one Redis replica after each request that writes
    #[arg(long, requires = "redis")]
    wait_for_replica: bool,
}

pub(super) async fn run(context: &Context, args: &YcsbArgs) -> anyhow::Result<()> {
    let target = match args.redis {
        Some(master) => Target::Redis {
            master,
            waits_for_replica: args.wait_for_replica,
        },
        None if args.service => Target::Service,
        None if args.etcd.is_empty() => Target::Grid,
        None => Target::Etcd(args.etcd.clone()),
    };
    let plan = YcsbPlan {
        workload: args.workload,
        records: args.records,
        fields: args.fields,
        writes: args.records.saturating_mul(args.passes),
        duration: positive_duration(args.duration, "--duration")?,
        connections: args.connections as usize,
        batch: args.batch,
        via: args.via,
    };
    let report = ycsb::run(context, &target, plan).await?;
    context.output.result(&report, || report.text())
}

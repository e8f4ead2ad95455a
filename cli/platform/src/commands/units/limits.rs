//! `grid unit limits`.

use std::collections::BTreeMap;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use indicatif::HumanBytes;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::UnitNameArgs;
use super::changes::{start, wait};

#[derive(Debug, Args)]
pub(crate) struct LimitsArgs {
    #[command(flatten)]
    unit: UnitNameArgs,
    /// Budget of one entity, up to 128MiB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    entity_bytes: Option<u64>,
    /// Budget of the unit in each partition, such as 1GiB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    unit_bytes: Option<u64>,
    /// Fuel per ms and partition for commands, and again for queries
    #[arg(long, value_name = "FUEL")]
    call_share: Option<u64>,
    /// Fuel per ms and partition for background work
    #[arg(long, value_name = "FUEL")]
    background_share: Option<u64>,
    /// Commands of one caller in an hour; 0 for no limit
    #[arg(long, value_name = "N")]
    quota_commands: Option<u64>,
    /// Bytes of those commands; 0 for no limit
    #[arg(long, value_name = "SIZE", value_parser = size)]
    quota_bytes: Option<u64>,
    /// Return the limits that are not given to their defaults
    #[arg(long)]
    reset: bool,
}

#[derive(Deserialize, Serialize)]
struct Current {
    unit: String,
    limits: BTreeMap<String, u64>,
    defaults: BTreeMap<String, u64>,
    pending: bool,
}

fn size(text: &str) -> Result<u64, &'static str> {
    const ADVICE: &str =
        "write a whole number of bytes, KiB, MiB, GiB, kB, MB or GB, such as 64MiB";
    let digits = text.trim_end_matches(|last: char| !last.is_ascii_digit());
    let factor: u64 = match text[digits.len()..].trim().to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "kib" => 1 << 10,
        "mib" => 1 << 20,
        "gib" => 1 << 30,
        "kb" => 1_000,
        "mb" => 1_000_000,
        "gb" => 1_000_000_000,
        _ => return Err(ADVICE),
    };
    let number: u64 = digits.parse().map_err(|_| ADVICE)?;
    number.checked_mul(factor).ok_or(ADVICE)
}

fn value_text(name: &str, value: Option<&u64>) -> String {
    match value.copied() {
        None | Some(0) => "no limit".to_owned(),
        Some(bytes) if name.ends_with("_bytes") => HumanBytes(bytes).to_string(),
        Some(number) => with_commas(number),
    }
}

pub(super) async fn run(context: &Context, args: LimitsArgs) -> anyhow::Result<()> {
    let (api, unit) = (context.api()?, args.unit.name.as_str());
    let limits = [
        ("entity_bytes", args.entity_bytes, "one entity"),
        ("unit_bytes", args.unit_bytes, "each partition"),
        ("call_share", args.call_share, "fuel per ms and partition"),
        (
            "background_share",
            args.background_share,
            "fuel per ms and partition",
        ),
        (
            "quota_commands",
            args.quota_commands,
            "one caller in an hour",
        ),
        ("quota_bytes", args.quota_bytes, "one caller in an hour"),
    ];
    let given: BTreeMap<&str, u64> = limits
        .iter()
        .filter_map(|&(name, value, _)| Some((name, value?)))
        .collect();
    if args.reset || !given.is_empty() {
        let mut request = json!(given);
        request["reset"] = args.reset.into();
        let started = start(&api, unit, "limits", request).await?;
        wait(context, &api, unit, Some(started.epoch)).await?;
    }
    let current: Current = api.get(&format!("/admin/v1/units/{unit}/limits")).await?;
    context.output.result(&current, || {
        let mut rows = table(["limit", "value", "default", "applies to"]);
        for (name, _, scope) in limits {
            rows.add_row([
                format!("--{}", name.replace('_', "-")),
                value_text(name, current.limits.get(name)),
                value_text(name, current.defaults.get(name)),
                scope.to_owned(),
            ]);
        }
        match current.pending {
            true => format!("{rows}\na change is under way: see `grid unit describe {unit}`"),
            false => {
                format!("{rows}\n`grid unit describe {unit}` shows how much of the budget is used")
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_exact_or_refused() {
        assert_eq!(
            ["0", "64MiB", "2 gb"].map(size),
            [Ok(0), Ok(64 << 20), Ok(2_000_000_000)]
        );
        for wrong in ["", "MiB", "1.5GiB", "-1", "5M", "5€", "99999999999GiB"] {
            assert!(size(wrong).is_err(), "{wrong}");
        }
    }
}

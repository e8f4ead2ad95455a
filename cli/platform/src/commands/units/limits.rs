//! `grid unit limits`, and the part that `grid space limits` shares.

use std::collections::BTreeMap;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use indicatif::HumanBytes;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::args::UnitNameArgs;
use super::changes::{Subject, start, wait};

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
    limits: BTreeMap<String, u64>,
    defaults: BTreeMap<String, u64>,
    pending: bool,
}

pub(crate) fn size(text: &str) -> Result<u64, &'static str> {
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
    change_and_show(context, Subject::Unit, &args.unit.name, &limits, args.reset).await
}

/// Each of `limits` has the API's name, the new value if any, and what it applies to.
pub(crate) async fn change_and_show(
    context: &Context,
    subject: Subject,
    unit: &str,
    limits: &[(&str, Option<u64>, &str)],
    reset: bool,
) -> anyhow::Result<()> {
    let (api, noun) = (context.api()?, subject.noun());
    let given: BTreeMap<&str, u64> = limits
        .iter()
        .filter_map(|&(name, value, _)| Some((name, value?)))
        .collect();
    if reset || !given.is_empty() {
        let mut request = json!(given);
        request["reset"] = reset.into();
        let started = start(&api, subject, unit, "limits", request).await?;
        wait(context, &api, subject, unit, Some(started.epoch)).await?;
    }
    let current: Current = api.get(&format!("{}/limits", subject.path(unit))).await?;
    let mut result = json!(current);
    result[noun] = unit.into();
    context.output.result(&result, || {
        let mut rows = table(["limit", "value", "default", "applies to"]);
        for &(name, _, scope) in limits {
            rows.add_row([
                format!("--{}", name.replace("unit", noun).replace('_', "-")),
                value_text(name, current.limits.get(name)),
                value_text(name, current.defaults.get(name)),
                scope.to_owned(),
            ]);
        }
        match current.pending {
            true => format!("{rows}\na change is under way: see `grid {noun} describe {unit}`"),
            false => {
                format!(
                    "{rows}\n`grid {noun} describe {unit}` shows how much of the budget is used"
                )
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

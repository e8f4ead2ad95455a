//! `grid import rates`: sets the exchange rates for future quotes.

use std::path::PathBuf;

use app_rules::Currency;
use app_rules::payments::rates::{AHEAD_MS_MAX, BaseRate, Rates, SetRates};
use app_rules::payments::wallet::RATE_SCALE;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use jiff::SignedDuration;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use sheets::amount;

use super::{TableArgs, invalid_file, unless_unreachable};
use crate::client::get_optional;
use crate::parsers::date;
use crate::parsers::file;
use crate::parsers::rates::{self, FIELDS, RateOptions};

/// The decimal places of a margin's percentage.
const MARGIN_DIGITS: usize = 2;
/// A rate that differs from the current one by more than this needs `--yes`.
const LARGE_CHANGE_PERCENT: u128 = 20;

/// `grid import rates`
#[derive(Debug, Args)]
pub(crate) struct RatesArgs {
    /// Reference rates of the European Central Bank (XML, CSV or zipped CSV) or of a national bank, or a table with the
    /// columns date, currency and rate, or with one column per currency
    file: PathBuf,
    /// Validate the file and show how it is parsed, without setting any rates
    #[arg(long)]
    dry_run: bool,
    /// The operator's margin on a currency exchange, in percent, such as 1.5 [default: unchanged]
    #[arg(long, value_name = "PERCENT", value_parser = margin)]
    margin: Option<u32>,
    /// Base currency, if the file does not specify one [default: EUR]
    #[arg(long, value_parser = amount::named_currency)]
    base: Option<Currency>,
    /// Read the rates as prices in this currency, as national banks quote them: for example CZK for 24.835 crowns per euro
    #[arg(long, value_name = "CURRENCY", value_parser = amount::named_currency)]
    prices_in: Option<Currency>,
    /// Accept rates that differ from the current ones by more than 20 %, and a date in the future
    #[arg(long)]
    yes: bool,
    /// Date of the rates, if the file has none
    #[arg(long, value_parser = date::day)]
    date: Option<Date>,
    #[command(flatten)]
    table: TableArgs,
}

/// Parses a percentage into hundredths of a percent.
fn margin(text: &str) -> Result<u32, String> {
    let invalid = || "a percentage with at most two decimals, such as 1.5".to_owned();
    let text = text
        .trim()
        .trim_end_matches('%')
        .trim_end()
        .replace(',', ".");
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty()
        || !is_number(whole)
        || !is_number(fraction)
        || fraction.len() > MARGIN_DIGITS
    {
        return Err(invalid());
    }
    format!("{whole}{fraction:0<MARGIN_DIGITS$}")
        .parse()
        .map_err(|_| invalid())
}

pub(super) async fn import_rates(context: &Context, args: &RatesArgs) -> anyhow::Result<()> {
    let bytes = file::read(&args.file)?;
    let columns = args.table.columns(&FIELDS, &[])?;
    let options = RateOptions {
        base: args.base,
        prices_in: args.prices_in,
        date: args.date,
        decimal: args.table.decimal,
    };
    let read = rates::read(&bytes, args.table.format(), &columns, options);
    let listed = read.map_err(|input_errors| invalid_file(&args.file, &input_errors))?;
    let mut new_rates = SetRates {
        base: listed.base,
        date: listed.date.to_string(),
        anyway: is_in_future(listed.date),
        margin: args.margin.unwrap_or_default(),
        rates: listed.rates,
    };
    let mut notes = listed.notes;
    let reached = unless_unreachable(context, args.dry_run, async |api| {
        get_optional::<Rates>(api, "/v1/rates").await
    });
    let (api, current) = reached.await?.unzip();
    let current = current.flatten();
    if api.is_none() {
        notes.push(
            "no grid answers, so the rates were not compared with its current ones".to_owned(),
        );
    }
    if !args.yes {
        check(current.as_ref(), &new_rates)?;
    }
    if args.margin.is_none() {
        new_rates.margin = current.map_or(0, |current| current.margin);
    }
    let Some(api) = api.filter(|_| !args.dry_run) else {
        return context
            .output
            .result(&new_rates, || text(&new_rates, &notes));
    };
    let set: Rates = api.post("/v1/rates", &new_rates, None).await?;
    context.output.result(&set, || text(&new_rates, &notes))
}

/// Whether the date is so far in the future that the grid requires confirmation.
fn is_in_future(date: Date) -> bool {
    let begins = date
        .to_zoned_datetime(TimeZone::UTC)
        .map(|day| day.timestamp());
    let ahead = SignedDuration::from_millis(AHEAD_MS_MAX.cast_signed());
    begins.is_ok_and(|begins| begins.duration_since(grid::time::now_utc()) > ahead)
}

/// Rejects likely mistakes: a future date, or a large change of a rate. `--yes` skips this check.
fn check(current: Option<&Rates>, new_rates: &SetRates) -> Result<(), Failure> {
    let mut warnings = Vec::new();
    if new_rates.anyway {
        warnings.push(format!("{} is in the future", new_rates.date));
    }
    if let Some(current) = current {
        warnings.extend(large_changes(current, new_rates));
    }
    match warnings.is_empty() {
        true => Ok(()),
        false => Err(Failure::BadInput(format!(
            "nothing was imported:\n  {}\nif the rates are correct, confirm with --yes",
            warnings.join("\n  ")
        ))),
    }
}

/// Describes the rates that differ from the current ones by more than [`LARGE_CHANGE_PERCENT`].
fn large_changes(current: &Rates, new_rates: &SetRates) -> Vec<String> {
    let rates = new_rates.rates.iter().filter_map(|(code, worth)| {
        let rate = current.between(new_rates.base, Currency::from_code(code)?)?;
        let before = u128::from(rate.buy) * u128::from(RATE_SCALE) / u128::from(rate.sell.max(1));
        let (less, more) = match u128::from(worth.scaled()) {
            now if now < before => (now, before),
            now => (before, now),
        };
        let is_large = more * 100 > less * (100 + LARGE_CHANGE_PERCENT);
        let before = u64::try_from(before).ok().and_then(BaseRate::from_scaled)?;
        let base = new_rates.base.code();
        is_large.then(|| format!("{code}: {worth} for one {base}, and {before} so far"))
    });
    rates.collect()
}

fn text(new_rates: &SetRates, notes: &[String]) -> String {
    let base = new_rates.base.code();
    let mut rows = table(["currency", &format!("for one {base}")]);
    for (code, worth) in &new_rates.rates {
        rows.add_row([code.clone(), worth.to_string()]);
    }
    let (percent, hundredths) = (new_rates.margin / 100, new_rates.margin % 100);
    let mut text = format!(
        "{rows}\n\nof {}; the operator keeps {percent}.{hundredths:02} % of an exchange",
        new_rates.date
    );
    for note in notes {
        text.push_str(&format!("\n{note}"));
    }
    text
}

#[cfg(test)]
mod tests {
    use app_rules::Moment;

    use super::*;

    fn rates(base: &str, rates: &[(&str, &str)]) -> SetRates {
        let worth = |text| BaseRate::parse(text).expect("a number");
        SetRates {
            base: Currency::from_code(base).expect("known"),
            date: "2026-12-18".to_owned(),
            anyway: false,
            margin: 0,
            rates: rates
                .iter()
                .map(|(code, text)| ((*code).to_owned(), worth(text)))
                .collect(),
        }
    }

    #[test]
    fn large_rate_changes_are_detected() {
        let SetRates {
            base,
            date,
            margin,
            rates: current,
            ..
        } = rates("EUR", &[("USD", "1.1"), ("JPY", "170")]);
        let set_at = Moment::default();
        let current = Rates {
            base,
            date,
            margin,
            rates: current,
            set_at,
        };
        let large_changes = |new_rates| large_changes(&current, &new_rates);
        assert_eq!(
            large_changes(rates(
                "EUR",
                &[("USD", "1.3"), ("JPY", "150"), ("PLN", "4")]
            )),
            [""; 0]
        );
        let changes = large_changes(rates("EUR", &[("USD", "0.91"), ("JPY", "17000")]));
        assert_eq!(
            changes,
            [
                "JPY: 17000 for one EUR, and 170 so far",
                "USD: 0.91 for one EUR, and 1.1 so far"
            ]
        );
        // The same rates with another base currency.
        assert_eq!(
            large_changes(rates("USD", &[("EUR", "0.9"), ("JPY", "155")])),
            [""; 0]
        );
        let far = large_changes(rates("USD", &[("EUR", "1.1")]));
        assert_eq!(far, ["EUR: 1.1 for one USD, and 0.9090909 so far"]);
    }

    #[test]
    fn a_margin_is_a_percentage() {
        for (text, hundredths) in [("1.5", 150), ("0,25 %", 25), ("2", 200), ("0", 0)] {
            assert_eq!(margin(text), Ok(hundredths), "{text}");
        }
        for invalid in ["", "-1", "1.555", "much", "99999999999"] {
            assert!(margin(invalid).is_err(), "{invalid}");
        }
    }
}

//! Plans are read as callers read them: from the bytes of a file to the hall as JSON.

mod drawings;
mod ranges;
mod rejections;
mod tables;
mod words;

use app_rules::Currency;
use plans::{ImportOptions, Source};
use serde_json::{Value, json};
use sheets::InputError;
use sheets::columns::Columns;
use sheets::table::Format;

/// Import options with these prices in euros.
fn priced(prices: &[(&str, &str)]) -> ImportOptions {
    let owned = |(name, price): &(&str, &str)| ((*name).to_owned(), (*price).to_owned());
    ImportOptions {
        currency: Currency::from_code("EUR"),
        prices: prices.iter().map(owned).collect(),
        ..ImportOptions::default()
    }
}

fn read(file: impl AsRef<[u8]>, options: &ImportOptions) -> Result<Value, Vec<InputError>> {
    let columns = Columns::new(plans::FIELDS, &[], &[], &[]).expect("no options");
    let plan = Source::of(file.as_ref(), Format::default())?.read(columns, options)?;
    Ok(json!(plan))
}

/// One field of each element of a list.
fn each(list: &Value, field: &str) -> Value {
    let list = list.as_array().expect("a list").iter();
    list.map(|one| one[field].clone()).collect()
}

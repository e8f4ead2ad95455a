//! Plans the rows of `postings`.

use app_rules::domains::DomainChange;
use app_rules::payments::wallet::{self, Posted};
use data_pump::projections::values::{LoggedChange, digits, int, json, millis, text, version};

use crate::rows::{PostingRow, RowSets};

pub(crate) fn plan_payments(rows: &mut RowSets, placed: &LoggedChange<'_>, change: &DomainChange) {
    if let DomainChange::Wallet(wallet::Change::Posted(posted)) = change {
        rows.postings.push(posting(placed, posted));
    }
}

fn posting(placed: &LoggedChange<'_>, posted: &Posted) -> PostingRow {
    let currency = posted.amount.currency;
    PostingRow {
        log_index: version(placed),
        seq: int(placed.seq),
        at: millis(placed.at),
        movement_id: posted.movement_id,
        // The same name that clients see in JSON.
        movement: json(&posted.movement).trim_matches('"').to_owned(),
        person: posted.user.0,
        other_person: posted.with.map(|user| user.0),
        currency: currency.code().to_owned(),
        minor_digits: digits(currency.minor_digits()),
        amount: posted.amount.minor,
        from_account: posted.from.as_str(),
        to_account: posted.to.as_str(),
        note: posted.note.as_deref().map(text),
    }
}

//! Describes changes to invoices and credit notes. Each change event carries the whole invoice, so it is compared with the
//! previous version.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use app_rules::auctions::saleroom::{CreditReason, Invoice, InvoiceState, PaidWith};
use cli_platform::common::time_format;

/// The latest version of each invoice, by number, without its lines.
#[derive(Default)]
pub(super) struct Invoices(BTreeMap<u32, Invoice>);

impl Invoices {
    /// Returns `None` for changes that a credit note will describe, or that only the buyer is notified of.
    pub(super) fn describe_change(&mut self, current: &Invoice) -> Option<String> {
        let mut without_lines = current.clone();
        without_lines.lines = Vec::new();
        let Some(before) = self.0.insert(current.number, without_lines) else {
            return Some(self.describe_new(current));
        };
        let what = if current.paid_with != before.paid_with {
            match current.paid_with {
                Some(PaidWith::Provider) => "is paid at the provider",
                Some(PaidWith::Deposit) => "is paid from the deposit",
                Some(PaidWith::Recorded) => "is paid to the auction house",
                None => "is open again: a payment was reversed",
                Some(PaidWith::Wallet) => "is paid from the wallet",
            }
        } else if current.reminders > before.reminders {
            "is not paid: a reminder is sent"
        } else if current.is_disputed && !before.is_disputed {
            "is disputed"
        } else if current.handed_over_at != before.handed_over_at {
            current
                .handed_over_at
                .map_or("has its handover reversed", |_| "has its lots handed over")
        } else {
            return None;
        };
        Some(format!("invoice {} {what}", current.reference))
    }

    fn describe_new(&self, new: &Invoice) -> String {
        let kind = match new.state {
            InvoiceState::CreditNote => "credit note",
            _ => "invoice",
        };
        let mut text = format!("gets {kind} {} over {}", new.reference, new.total);
        if let Some(due_at) = new.due_at {
            let _ = write!(text, ", due {}", time_format::full(due_at.0));
        }
        if let Some(corrected) = new.corrects.and_then(|number| self.0.get(&number)) {
            let why = match new.reason {
                Some(CreditReason::Unpaid) => "was not paid in time",
                Some(CreditReason::Corrected) => "is reissued",
                Some(CreditReason::TakenBack) | None => "has lots taken back",
            };
            let _ = write!(text, ": {} {why}", corrected.reference);
        }
        for line in &new.lines {
            let cost = &line.cost;
            let _ = write!(
                text,
                "\n    lot {}: hammer {}, premium {}, shipping {}, tax {}, in all {}",
                line.lot, cost.hammer, cost.premium, cost.shipping, cost.tax, cost.total
            );
            if let Some(promoter) = line.promoter {
                let _ = write!(text, "; the promoter's part is {promoter}");
            }
        }
        text
    }
}

//! Tax that is refunded after the payment.

use app_rules::accounts::person::MailKind;
use app_rules::payments::payment::TaskResult;
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::recorded_payments::{refund, sale_with_invoice};
use super::room::{HOST, Room, cents};

/// One lot's invoice, in cents.
const TOTAL: i64 = 12_975;
const TAX: i64 = 475;

fn exempt(room: &mut Room, exemption: &Value) {
    room.run(
        HOST,
        "SetExemption",
        json!({"paddle": 1, "exemption": exemption}),
    );
}

fn state_and_total(room: &mut Room, number: u32) -> Value {
    let invoice = room.invoice(number)["invoice"].take();
    json!([invoice["state"], cents(&invoice["total"])])
}

#[test]
fn a_credit_note_cancels_a_paid_invoice_and_the_tax_goes_back_the_way_it_came() {
    for way in ["wallet", "provider", "by hand"] {
        let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
        match way {
            "by hand" => room.transfer(1, TOTAL),
            _ => room.run(1, "Pay", json!({"number": 1, "pay_with": way})),
        };
        if way == "provider" {
            room.finish_provider_job("Watch", TaskResult::Paid);
        }
        // The second request changes nothing.
        (0..2).for_each(|_| exempt(&mut room, &json!("export")));
        assert_eq!(room.invoice(1)["invoice"]["state"], "credited", "{way}");
        assert_eq!(room.invoice(2)["invoice"]["state"], "credit_note");
        assert_eq!(state_and_total(&mut room, 3), json!(["paid", TOTAL - TAX]));
        let mails = room.mails(1);
        let demands = mails.iter().filter(|it| **it == MailKind::InvoiceIssued);
        assert_eq!(
            (demands.count(), mails.last()),
            (1, Some(&MailKind::InvoiceCorrected))
        );
        let paid = match way {
            "wallet" => 50_000 - room.balance(1),
            "provider" => {
                room.finish_provider_job("Refund", TaskResult::Paid);
                room.cash
            }
            _ => {
                assert_eq!(cents(&room.invoice(3)["invoice"]["refund_due"]), TAX);
                room.run(HOST, "RecordPayment", refund(3, TAX));
                TOTAL - TAX
            }
        };
        assert_eq!(paid, TOTAL - TAX, "{way}");
        assert_eq!(room.reputation(1)["counts"]["paid"], 1, "{way}");
        let commission_tax = 190;
        assert_eq!(room.ledger_sum(Account::Tax), commission_tax, "{way}");
        room.check_settled();
    }
}

#[test]
fn ending_a_mistaken_exemption_asks_for_the_tax_again() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    room.run(1, "Pay", json!({"number": 1}));
    exempt(&mut room, &json!("export"));
    exempt(&mut room, &Value::Null);
    assert_eq!(state_and_total(&mut room, 5), json!(["open", TOTAL]));
    assert_eq!(cents(&room.invoice(5)["invoice"]["due"]), TAX);
    room.run(1, "Pay", json!({"number": 5}));
    assert_eq!(room.balance(1), 50_000 - TOTAL);
    room.check_settled();
}

//! Ticket invoices lose their recipients when the retention period ends: in memory, in the archive, and after an upgrade.

use app_rules::ticketing::order::Order;
use app_rules::ticketing::show::{EditEvent, InvoiceOrder, TicketInvoiceQuery};
use app_rules::{LEVEL_REPAIRS, Moment};
use serde_json::{Value, json};

use crate::declared::archive::{archive, pack, pending_reloads, reload};
use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::orders::{EVENT, host};
use crate::declared::ticketing::theatre::{Theatre, block};

fn party(name: &str) -> Value {
    json!({"name": name, "address": format!("{name} Lane"), "tax_id": format!("{name} 1")})
}

fn new_year(year: u32) -> Value {
    json!(format!("{year}-01-01T00:00:00.000Z"))
}

/// An event of 1970 with one order, whose invoice names "Marsh".
fn invoiced(level: u16, keep_years: Option<u32>) -> (Theatre, Order) {
    let mut grid = TestGrid::new();
    grid.rules = level;
    let mut hall = Theatre::on_grid(grid, vec![block("A", 50, &[4])]).expect("a hall");
    hall.edit(json!({"billing": {"issuer": party("Hall"), "keep_years": keep_years}}));
    let order = hall.buy(user(1), &["A-1-1"]);
    hall.invoice_to(&order, "Marsh");
    hall.0.deliver_all();
    (hall, order)
}

impl Theatre {
    fn invoice_to(&mut self, order: &Order, name: &str) -> Value {
        let command = json!({"order_id": order.order_id, "to": party(name)});
        self.submit::<InvoiceOrder>(user(1), command)
            .expect("issued");
        self.invoice(order)
    }

    fn invoice(&mut self, order: &Order) -> Value {
        self.query::<TicketInvoiceQuery>(user(1), json!({"order_id": order.order_id}))
    }

    /// Restarts from a snapshot, and applies an entry at this distance from the start of a year.
    fn jump_to_year(&mut self, year: u32, offset_ms: i64) {
        let start: Moment = serde_json::from_value(new_year(year)).expect("a time");
        self.restart();
        self.0.now = start.0.as_millis().saturating_add_signed(offset_ms - 1);
        let partition = self.0.layout.partition_of(EVENT.0);
        self.0.apply(partition, None, vec![]);
    }

    fn snapshot_contains(&self, text: &str) -> bool {
        let mut bytes = Vec::new();
        for state in &self.0.partitions {
            let encoded = state.view().write_sections(|section| {
                bytes.extend_from_slice(section);
                Ok::<(), grid_core::CodecError>(())
            });
            encoded.expect("encodes");
        }
        String::from_utf8_lossy(&bytes).contains(text)
    }
}

#[test]
fn each_invoice_loses_only_its_recipient_at_the_end_of_its_own_period() {
    let (mut hall, order) = invoiced(LEVEL_REPAIRS, Some(2));
    assert_eq!(hall.invoice(&order)["kept_until"], new_year(1973));
    hall.jump_to_year(1971, 0);
    let mut expected = hall.invoice_to(&order, "Moor");
    assert_eq!(expected["kept_until"], new_year(1974));
    hall.jump_to_year(1973, -1);
    assert_eq!(hall.invoice(&order), expected);

    let erased = json!({"name": "", "address": ""});
    hall.jump_to_year(1973, 0);
    expected["replaced"][0]["to"] = erased.clone();
    assert_eq!(hall.invoice(&order), expected);
    assert!(!hall.snapshot_contains("Marsh") && hall.snapshot_contains("Moor"));

    hall.jump_to_year(1974, 0);
    expected["to"] = erased;
    expected.as_object_mut().expect("JSON").remove("kept_until");
    assert_eq!(hall.invoice(&order), expected);
    assert!(!hall.snapshot_contains("Moor"));
    assert_eq!(hall.invoice_to(&order, "Fen")["kept_until"], new_year(1977));
}

#[test]
fn a_shorter_period_can_be_corrected_until_the_year_ends() {
    let (mut hall, order) = invoiced(LEVEL_REPAIRS, None);
    assert_eq!(hall.invoice(&order)["kept_until"], new_year(1981));
    hall.jump_to_year(1975, 0);
    let too_long = hall.submit::<Box<EditEvent>>(host(), json!({"billing": {"keep_years": 31}}));
    assert!(too_long.is_err_and(|error| error.contains("billing.keep_years")));
    for (keep_years, end) in [(Some(0), 1976), (Some(8), 1979), (None, 1979)] {
        let tax = end % 100 + keep_years.unwrap_or(1);
        hall.edit(json!({"billing": {"tax": tax.to_string(), "keep_years": keep_years}}));
        hall.wait(1_000);
        let invoice = hall.invoice(&order);
        assert_eq!(invoice["to"], party("Marsh"));
        assert_eq!(invoice["kept_until"], new_year(end));
    }
    hall.jump_to_year(1979, 0);
    assert!(!hall.snapshot_contains("Marsh"));
}

#[test]
fn an_archived_event_returns_for_the_erasure_whatever_level_stored_it() {
    // The level at the invoice, whether the event is archived at that level, and the year in which it returns.
    for (level, is_archived_early, due) in [
        (LEVEL_REPAIRS, true, 1981),
        (LEVEL_REPAIRS - 1, false, 1981),
        (LEVEL_REPAIRS - 1, true, 1982),
    ] {
        let (mut hall, order) = invoiced(level, None);
        let has_date = hall.invoice(&order).get("kept_until").is_some();
        assert_eq!(has_date, level == LEVEL_REPAIRS);
        hall.jump_to_year(1971, 0);
        let early = is_archived_early.then(|| archive(&mut hall.0, EVENT.0));
        hall.0.rules = LEVEL_REPAIRS;
        hall.wait(1);
        let archived = early.unwrap_or_else(|| archive(&mut hall.0, EVENT.0));
        assert!(String::from_utf8_lossy(&archived.1).contains("Marsh"));
        hall.jump_to_year(due, -1);
        assert_eq!(pending_reloads(&hall.0), []);
        hall.jump_to_year(due, 0);
        assert_eq!(pending_reloads(&hall.0), [archived.0]);

        reload(&mut hall.0, &archived);
        hall.wait(1);
        assert_eq!(hall.invoice(&order)["to"]["name"], "");
        let (_, bytes) = pack(&mut hall.0, EVENT.0).expect("it has ended");
        assert!(!String::from_utf8_lossy(&bytes).contains("Marsh"));
        archive(&mut hall.0, EVENT.0);
        hall.jump_to_year(2020, 0);
        assert_eq!(pending_reloads(&hall.0), []);
    }
}

//! Invoices of orders. An invoice is issued on request and never changes: each later refund is a credit note, and a correction is a
//! credit note for the rest, followed by a new invoice.

use super::edits::event_not_found;
use super::messages::{
    ActivityEntry, ActivityKind, InvoiceOrder, Rejection, ReplacedInvoice, Right, TicketCreditNote,
    TicketInvoice, TicketInvoiceLine,
};
use super::settings::IssuedInvoice;
use crate::accounts::person::messages::{Mail, MailKind, Notice};
use crate::common::validation::{party, require};
use crate::feature_level::{LEVEL_ORDER_TERMS, LEVEL_REPAIRS};
use crate::ids::{Actor, EventId, HoldId};
use crate::messages::{Context, write};
use crate::money::Money;
use crate::payments::billing::{Party, within};
use crate::payments::series::{current_series, with_series};
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::order::{Order, OrderDomain, Stage};

/// The most invoices of one order, including the replaced ones.
const INVOICES_MAX: usize = 10;

fn not_found(what: &str) -> Rejection {
    Rejection::NotFound {
        what: what.to_owned(),
    }
}

/// A paid order, if the caller is its buyer or may manage it.
fn paid_order<'a>(
    (events, orders): (&BoxOfficeDomain, &'a OrderDomain),
    (event_id, order_id): (EventId, HoldId),
    by: Actor,
) -> Result<&'a Order, Rejection> {
    let rights = events.rights(event_id, by).ok_or_else(event_not_found)?;
    let is_permitted = |order: &&Order| {
        order.buyer == by.user
            || rights.contains(&Right::Orders)
            || order.counter.is_some() && rights.contains(&Right::Counter)
    };
    let order = orders.order_by_id(event_id, order_id).filter(is_permitted);
    order
        .filter(|order| order.stage == Stage::Paid)
        .ok_or_else(|| not_found("paid order"))
}

/// An order's invoices with their numbers, newest first.
fn invoices_of<'a>(
    events: &'a BoxOfficeDomain,
    order: &Order,
) -> impl Iterator<Item = (u32, &'a IssuedInvoice)> + use<'a> {
    let event_id = order.event_id;
    let find = move |number: Option<u32>| Some((number?, events.invoice(event_id, number?)?));
    std::iter::successors(find(order.invoice), move |(_, newer)| find(newer.replaces))
}

/// Issues an order's invoice, corrects it, or returns it unchanged.
pub(super) fn issue(
    context: Context,
    (events, orders): (&mut BoxOfficeDomain, &mut OrderDomain),
    by: Actor,
    command: InvoiceOrder,
) -> Result<TicketInvoice, Rejection> {
    let ids @ (event_id, order_id) = (command.event_id, command.order_id);
    let keeps_terms = context.feature_level() >= LEVEL_ORDER_TERMS;
    let order = paid_order((events, orders), ids, by)?;
    let issuer = &events
        .settings(event_id)
        .ok_or_else(event_not_found)?
        .1
        .billing
        .issuer;
    let current = invoices_of(events, order).next();
    let needs_invoice = current.is_none_or(|(_, current)| {
        // A buyer who repeats the request gets the same invoice, even after an edit of the issuer.
        let has_new_issuer = issuer.as_ref().is_some_and(|new| *new != current.issuer)
            && events.has_right(event_id, by, Right::Orders);
        keeps_terms && (command.to != current.to || has_new_issuer)
    });
    if needs_invoice {
        party("to", &command.to)?;
        let has_room = invoices_of(events, order).count() < INVOICES_MAX;
        let rule = "the invoice was corrected too often; ask its issuer for a correction on paper";
        require(has_room, "to", rule)?;
        let replaced = current.map(|(_, replaced)| replaced);
        let issuer = issuer.as_ref().or(replaced.map(|old| &old.issuer));
        let terms = orders.terms_of(events, order).ok_or_else(event_not_found)?;
        let invoice = IssuedInvoice {
            issued_at: context.now().into(),
            issuer: issuer.cloned().ok_or(Rejection::NoInvoices {})?,
            to: command.to,
            tax: replaced.map_or(terms.tax, |old| old.tax),
            lines: lines(order),
            refunds_before: order.refunds.len() as u32,
            replaces: current.map(|(number, _)| number),
            series: current_series(context),
        };
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let (buyer, is_correction) = (order.buyer, replaced.is_some());
        let number = events
            .add_invoice(context, event_id, invoice)
            .ok_or_else(event_not_found)?;
        orders.record_invoice(context, ids, number);
        if is_correction && by.user != buyer {
            let kind = ActivityKind::InvoiceCorrected;
            if let Some(settings) = events.settings_mut(event_id) {
                settings.log_activity(ActivityEntry::new(context.now(), by.user, kind, 0));
            }
            let mail = Mail {
                event_id: Some(event_id),
                order_id: Some(order_id),
                ..Mail::of(MailKind::TicketInvoiceCorrected)
            };
            write(context, (event_id.0, buyer.0), Notice::Tell(mail));
        }
    }
    let mut invoice = current_invoice((events, orders), ids, by)?;
    // Replies go into the state hash, and older builds do not have this field.
    invoice.event = invoice.event.filter(|_| keeps_terms);
    // The reply is stored for retries, where no erasure reaches it. The gateway adds the recipients again.
    if context.feature_level() >= LEVEL_REPAIRS {
        let replaced = invoice.replaced.iter_mut().map(|earlier| &mut earlier.to);
        for recipient in replaced.chain([&mut invoice.to]) {
            *recipient = Party::ERASED;
        }
    }
    Ok(invoice)
}

/// The lines add up to the order's total less its refunds.
fn lines(order: &Order) -> Vec<TicketInvoiceLine> {
    let tickets = order.tickets.iter();
    let mut lines: Vec<_> = tickets
        .map(|ticket| TicketInvoiceLine {
            seat: Some(ticket.seat.clone()),
            group: ticket.group.clone(),
            price: ticket.price,
        })
        .collect();
    let rest = order.total.minor
        - order.refunded_minor()
        - lines.iter().map(|line| line.price.minor).sum::<i64>();
    if rest != 0 {
        lines.push(TicketInvoiceLine {
            seat: None,
            group: None,
            price: order.total.with(rest),
        });
    }
    lines
}

/// An invoice with its credit notes. `successor` is the invoice that replaced it.
fn with_credit_notes(
    order: &Order,
    (number, issued): (u32, &IssuedInvoice),
    successor: Option<&IssuedInvoice>,
) -> ReplacedInvoice {
    let prefix = format!("T{:08X}", order.event_id.0.as_fields().0);
    let prefix = with_series(&prefix, issued.series.as_deref());
    let number = format!("{prefix}-{number}");
    let note_number = |note: usize, series: Option<&str>| {
        let later_series = series.filter(|_| series != issued.series.as_deref());
        format!("{}-C{note}", with_series(&number, later_series))
    };
    let tax_in = |money: Money| money.with(within(money.minor, issued.tax));
    let prices = issued.lines.iter().map(|line| line.price.minor);
    let total = order.total.with(prices.sum());
    let end = successor.map_or(order.refunds.len(), |next| next.refunds_before as usize);
    let refunds = order.refunds.iter().take(end);
    let refunds = refunds.skip(issued.refunds_before as usize);
    let refunds = refunds.filter(|refund| refund.payment_reference.is_none());
    let mut credit_notes: Vec<_> = (1..)
        .zip(refunds)
        .map(|(note, refund): (usize, _)| TicketCreditNote {
            number: note_number(note, refund.series.as_deref()),
            issued_at: refund.since,
            seats: refund.seats.clone(),
            total: refund.money,
            tax: tax_in(refund.money),
            is_cancellation: false,
        })
        .collect();
    if let Some(successor) = successor {
        let credited: i64 = credit_notes.iter().map(|note| note.total.minor).sum();
        let credited_tax: i64 = credit_notes.iter().map(|note| note.tax.minor).sum();
        credit_notes.push(TicketCreditNote {
            number: note_number(credit_notes.len() + 1, successor.series.as_deref()),
            issued_at: successor.issued_at,
            seats: Vec::new(),
            total: total.with(total.minor - credited),
            tax: total.with(tax_in(total).minor - credited_tax),
            is_cancellation: true,
        });
    }
    ReplacedInvoice {
        number,
        issued_at: issued.issued_at,
        issuer: issued.issuer.clone(),
        to: issued.to.clone(),
        lines: issued.lines.clone(),
        total,
        tax: tax_in(total),
        credit_notes,
    }
}

/// An order's current invoice, with the invoices that it replaced.
pub(super) fn current_invoice(
    (events, orders): (&BoxOfficeDomain, &OrderDomain),
    (event_id, order_id): (EventId, HoldId),
    by: Actor,
) -> Result<TicketInvoice, Rejection> {
    let order = paid_order((events, orders), (event_id, order_id), by)?;
    let all: Vec<_> = invoices_of(events, order).collect();
    let newest = *all.first().ok_or_else(|| not_found("invoice"))?;
    let pairs = all.windows(2).rev();
    let replaced = pairs.map(|pair| with_credit_notes(order, pair[1], Some(pair[0].1)));
    let current = with_credit_notes(order, newest, None);
    Ok(TicketInvoice {
        number: current.number,
        event_id,
        order_id,
        issued_at: current.issued_at,
        issuer: current.issuer,
        to: current.to,
        lines: current.lines,
        total: current.total,
        tax_rate: newest.1.tax,
        tax: current.tax,
        credit_notes: current.credit_notes,
        event: orders.terms_of(events, order).map(|terms| terms.event),
        replaced: replaced.collect(),
        kept_until: events.invoice_kept_until(event_id, newest.0),
    })
}

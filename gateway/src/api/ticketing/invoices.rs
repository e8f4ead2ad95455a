//! Issues ticket invoices. The grid stores each reply for retries, on a quiet partition for a long time, so its reply has no
//! recipients. This handler adds them.

use app_rules::domains::{self, Command};
use app_rules::ticketing::show::{Answer, InvoiceOrder, TicketInvoice, TicketInvoiceQuery};

use crate::calls::builders::{execute, fingerprint_of};
use crate::calls::context::CallContext;
use crate::calls::queries::query_entity;
use crate::failure::Failure;

pub(super) async fn invoice_order(
    context: CallContext<'_>,
    (): (),
    sent: InvoiceOrder,
) -> Result<TicketInvoice, Failure> {
    let unexpected = || Failure::unexpected("expected an invoice");
    let (command, by) = (Command::from(sent.clone()), context.by.caller.actor());
    let reply = execute(context, &fingerprint_of(&command), by, command).await?;
    let mut invoice: TicketInvoice = serde_json::from_str(reply.get()).map_err(|_| unexpected())?;
    // Replies from below feature level 26 are complete.
    if !invoice.to.name.is_empty() {
        return Ok(invoice);
    }
    let InvoiceOrder {
        event_id,
        order_id,
        to,
    } = sent;
    invoice.to = to;
    if !invoice.replaced.is_empty() {
        let query = TicketInvoiceQuery { event_id, order_id };
        let domains::Answer::Show(Answer::Invoice(stored)) =
            query_entity(context, event_id.0, query.into()).await?
        else {
            return Err(unexpected());
        };
        for (replaced, stored) in invoice.replaced.iter_mut().zip(stored.replaced) {
            replaced.to = stored.to;
        }
    }
    Ok(invoice)
}

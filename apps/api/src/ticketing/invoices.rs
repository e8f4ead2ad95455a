//! Issues ticket invoices. The grid stores each reply for retries, on a quiet partition for a long time, so its reply has no
//! recipients. This handler adds them.

use app_api_core::calls::builders::execute;
use app_api_core::calls::{fingerprint_of, query_entity};
use app_rules::domains::{self, Command};
use app_rules::ticketing::show::{Answer, InvoiceOrder, TicketInvoice, TicketInvoiceQuery};
use gateway::Failure;
use gateway::calls::CallContext;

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

//! `send_tickets`, which must not promise an email that cannot be sent.

use std::collections::BTreeSet;

use app_api_core::calls::{DomainResult, forward, query_entity};
use app_api_core::{ContextExt, CoreExt};
use app_rules::domains;
use app_rules::ticketing::order::{Order, SendTickets};
use app_rules::ticketing::show::{self, Answer, QueryKind};
use gateway::Failure;
use gateway::calls::CallContext;

use crate::accounts::profile;

pub(super) async fn send_tickets(
    context: CallContext<'_>,
    (): (),
    sent: SendTickets,
) -> DomainResult<Order> {
    let wanted = QueryKind::Orders {
        event_id: sent.event_id,
        text: sent.order_id.to_string(),
        people: BTreeSet::new(),
        customers: BTreeSet::new(),
        before: None,
    };
    let found = query_entity(context, sent.event_id.0, show::Query::from(wanted).into()).await?;
    // The command rejects an unknown order, and a caller without the right.
    if let domains::Answer::Show(Answer::Orders(orders, true)) = found
        && let Some(order) = orders.iter().find(|order| order.order_id == sent.order_id)
    {
        let buyer = profile::of(context.grid(), order.buyer).await?;
        if buyer.mail.or(buyer.new_mail).is_none() || buyer.mail_unknown {
            let text = "order_id: its buyer has no email address that works; print the tickets, or ask the buyer to add one";
            return Err(Failure::bad_request(text));
        }
        if !context.shared.core().origins.sends_mail() {
            let text = "no email can be sent, because the operator has not set `mail.server_url`; print the tickets";
            return Err(Failure::bad_request(text));
        }
    }
    forward(context, sent.into()).await
}

//! Finds the pack that a command, query, cross-partition message or job result needs, if its entity is archived.

use grid_core::PartitionMessage;
use grid_core::relay::outbox::OutboxJob;
use uuid::Uuid;

use super::Domains;
use crate::archive::ended::{ArchiveRef, Spaces, SpacesRef, Waiting};
use crate::auctions::saleroom;
use crate::desk;
use crate::feature_level::LEVEL_SALE_ARCHIVING;
use crate::host::HostedKind;
use crate::ids::UserId;
use crate::messages::{Command, Context, DomainQuery, Notice, Task};
use crate::ticketing::order;

/// Stands in for the caller where a request names its entity.
const ANY_USER: UserId = UserId(Uuid::nil());

impl Domains {
    pub(crate) const fn spaces(&self) -> SpacesRef<'_> {
        SpacesRef {
            auctions: &self.auctions,
            sales: &self.sales,
            orders: &self.orders,
            saleroom: &self.saleroom,
            desks: &self.desks,
        }
    }

    pub(crate) const fn spaces_mut(&mut self) -> Spaces<'_> {
        Spaces {
            auctions: &mut self.auctions,
            sales: &mut self.sales,
            orders: &mut self.orders,
            saleroom: &mut self.saleroom,
            desks: &mut self.desks,
        }
    }

    pub(crate) fn archive_for_command(&self, command: &Command) -> Option<ArchiveRef> {
        let ended = &self.ended;
        match command {
            Command::Tickets(command) => ended.archived(command.event_id().0),
            Command::Show(_) => ended.archived(command.entity(ANY_USER)),
            Command::Host(set) if set.kind == HostedKind::Sale => ended.archived_sale(set.id),
            Command::Host(set) => ended.archived(set.id),
            // An archived invoice comes first: it rejects the command without the auction.
            Command::Saleroom(saleroom::Command::InvoiceAuction(request)) => {
                let id = request.auction_id.0;
                ended.archived_sale(id).or_else(|| ended.archived(id))
            }
            Command::Saleroom(_) => ended.archived_sale(command.entity(ANY_USER)),
            Command::Desk(of_desk) => self
                .desks
                .archived_request(command.entity(ANY_USER), of_desk.request_id()?),
            _ => None,
        }
    }

    /// A query about several events or sales covers only the entities in memory.
    pub(crate) fn archive_for_query(&self, query: &DomainQuery) -> Option<ArchiveRef> {
        use order::Query::{About, Cancelled, Own, PageDemand};
        let ended = &self.ended;
        match query {
            DomainQuery::Tickets(About { among } | Cancelled { among }) => match among[..] {
                [event_id] => ended.archived(event_id.0),
                _ => None,
            },
            DomainQuery::Tickets(Own { .. } | PageDemand { .. }) => None,
            DomainQuery::Show(request) => ended.archived(request.event_id()?.0),
            DomainQuery::Tickets(_) => ended.archived(query.entity(ANY_USER)),
            DomainQuery::Saleroom(query) => ended.archived_sale(match &query.wanted {
                saleroom::QueryKind::Find {
                    asked: arguments, ..
                } => arguments.sale_id?,
                wanted => wanted.sale_id()?,
            }),
            DomainQuery::Desk(desk::Query::Staffed {
                asked: arguments,
                by,
            }) => self
                .desks
                .archive_for_query(query.entity(ANY_USER), arguments, *by),
            _ => None,
        }
    }

    pub(super) fn archive_for_job(&self, job: &OutboxJob, task: &Task) -> Option<ArchiveRef> {
        match task {
            Task::Order(_) => self.ended.archived(job.entity),
            Task::Saleroom(_) => self.ended.archived_sale(job.entity),
            _ => None,
        }
    }

    /// Queues a message until its pack is reloaded. Returns false if the message must be delivered now.
    pub(super) fn queue_if_archived(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        notice: Option<&Notice>,
    ) -> bool {
        let pack = match notice {
            _ if context.feature_level() < LEVEL_SALE_ARCHIVING => self.ended.archived(message.to),
            Some(Notice::Saleroom(_)) => self.ended.archived_sale(message.to),
            // A sale addresses its postings to its own ID, but only the wallets' ledger takes them.
            Some(Notice::SaleMoney(_)) => None,
            Some(Notice::RefundNews(update)) => {
                self.desks.archived_request(message.to, update.request_id)
            }
            // The requests in memory lose their texts now, even while the database is down.
            Some(Notice::Desk(desk::Notice::Forget {})) => {
                let (desk_id, client, at) = (message.to, UserId(message.from), context.now());
                for pack_id in self.desks.take_packs_with_texts(desk_id, client) {
                    self.ended.queue_input(
                        pack_id,
                        Waiting::Erasure {
                            desk_id,
                            client,
                            at,
                        },
                    );
                }
                None
            }
            _ => self.ended.archived(message.to),
        };
        if let Some(pack) = pack {
            self.ended
                .queue_input(pack.entity, Waiting::Letter(message.clone()));
        }
        pack.is_some()
    }
}

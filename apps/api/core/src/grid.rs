//! Sends the applications' commands and queries to the partitions, and caches immutable results.

mod archived;
mod halls;
mod known_halls;
mod placement;
pub mod scatter;
mod visibility;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Instant;

use app_rules::auctions::auction;
use app_rules::domains::{self, DomainQuery};
use app_rules::ticketing::box_office::{self, Query as BoxOfficeQuery};
use app_rules::{Answer, AuctionId, Command, Currency, EventId, Named, Query, Reply, Unit};
use async_recursion::async_recursion;
use futures_util::FutureExt as _;
use gateway::cache::Cache;
use gateway::calls::Operation;
use gateway::grid::{Grid, ReadPosition};
use gateway::{ErrorCode, Failure, Pending, effects};
use grid::{EncodedCommand, Executed, GridError, Read, RoutingClient};
use grid_core::{Cursor, PartitionId, Space};
use uuid::Uuid;

use crate::auctions::rejections::auction_rejection;
use crate::ticketing::rejections::box_office_rejection;
pub use placement::SaleKind;
pub(crate) use visibility::Visibility;

/// Auctions whose currency is cached.
const AUCTIONS_CACHED_MAX: usize = 65_536;
/// Events whose currency and visibility are cached.
const EVENTS_CACHED_MAX: usize = 16_384;
/// Tickets whose event is cached.
const TICKETS_CACHED_MAX: usize = 16_384;

/// Whether a command waits in order to share a log entry. Each variant has a method of [`AppGrid`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Wait {
    Never,
    Piggybacked,
    Gathered,
}

#[derive(Debug)]
pub struct AppGrid {
    platform: Arc<Grid>,
    pub client: RoutingClient<Unit>,
    currencies: Cache<AuctionId, Currency>,
    event_currencies: Cache<EventId, Currency>,
    /// The result of the last visibility check, for events that were once published.
    was_public: Cache<EventId, bool>,
    /// The events of recently listed tickets, by ticket ID. A page fetches each ticket's QR code right after the list.
    pub(crate) ticket_events: Cache<Uuid, EventId>,
    halls: known_halls::Halls,
    last_probes: placement::LastProbes,
}

impl Deref for AppGrid {
    type Target = Grid;

    fn deref(&self) -> &Grid {
        &self.platform
    }
}

impl AppGrid {
    pub(crate) fn new(platform: Arc<Grid>) -> Self {
        Self {
            client: platform.client.for_space(),
            platform,
            currencies: Cache::new(AUCTIONS_CACHED_MAX),
            event_currencies: Cache::new(EVENTS_CACHED_MAX),
            was_public: Cache::new(EVENTS_CACHED_MAX),
            ticket_events: Cache::new(TICKETS_CACHED_MAX),
            halls: known_halls::Halls::new(),
            last_probes: placement::LastProbes::default(),
        }
    }

    /// Rejects a request for `feature` while an upgrade keeps the grid below its feature level.
    pub fn require(&self, level: u16, feature: &str) -> Result<(), Failure> {
        match self.client.feature_level() >= level {
            true => Ok(()),
            false => Err(Failure::needs_upgrade(feature)),
        }
    }

    /// The log position that a read reflects. Nodes of every release know this query, unlike that of [`Grid::position`], and "no
    /// such auction" also counts as a response.
    pub fn probe(
        &self,
        partition: PartitionId,
        read: Read,
        deadline: Instant,
    ) -> Pending<'_, Cursor> {
        let auction_id = AuctionId(Uuid::nil());
        let query = Query::Auction(auction::Query::Auction { auction_id });
        Box::pin(async move {
            let response = self.client.query(partition, query, read, deadline);
            Ok(response.await?.position)
        })
    }

    /// Executes a command and returns the domain's reply, which may be a rejection. The future holds only the encoded command.
    pub fn execute(
        &self,
        operation: Operation,
        command: Command,
    ) -> impl Future<Output = Result<Reply, Failure>> + use<'_> {
        self.submit(operation, command, Wait::Never)
    }

    /// Like [`Self::execute`], for a command that may take 100 ms longer. Such commands share log entries and messages between
    /// nodes. Each keeps its own idempotency key and reply, and a gateway sends them in their order of arrival.
    pub fn execute_gathered(
        &self,
        operation: Operation,
        command: Command,
    ) -> impl Future<Output = Result<Reply, Failure>> + use<'_> {
        self.submit(operation, command, Wait::Gathered)
    }

    /// Like [`Self::execute`], but in a busy partition the command waits up to 50 ms for the next log entry.
    pub fn execute_piggybacked(
        &self,
        operation: Operation,
        command: Command,
    ) -> impl Future<Output = Result<Reply, Failure>> + use<'_> {
        self.submit(operation, command, Wait::Piggybacked)
    }

    #[expect(clippy::needless_pass_by_value, reason = "so no caller keeps it")]
    pub(crate) fn submit(
        &self,
        operation: Operation,
        command: Command,
        wait: Wait,
    ) -> impl Future<Output = Result<Reply, Failure>> + use<'_> {
        let kind = match command {
            Command::Auction(_) => "auction",
            Command::BoxOffice(_)
            | Command::WaitingRoom(_)
            | Command::Prepare(_)
            | Command::Buyer(_) => "event",
            Command::Domain(_) | Command::LotBid(_) => "other",
        };
        self.command_counts.add(Unit::entity_of(&command), kind);
        let command = operation.with_body(self.client.command_body(&command).ok());
        async move {
            let (client, deadline) = (&self.client, self.deadline());
            let executed = match wait {
                Wait::Never => client.execute_encoded(&command, deadline).await,
                Wait::Piggybacked => client.execute_piggybacked(&command, deadline).await,
                Wait::Gathered => client.execute_gathered(&command, deadline).await,
            };
            // The repeats are boxed, so that they do not enlarge the future of every command.
            let retry = match executed {
                executed @ (Ok(Executed {
                    reply: Reply::Away(_),
                    ..
                })
                | Err(GridError::Malformed)) => self.execute_again(executed, command),
                executed => return check_admitted(reply_of(executed)?),
            };
            check_admitted(retry.await?)
        }
    }

    pub fn execute_box_office(
        &self,
        operation: Operation,
        command: box_office::Command,
    ) -> impl Future<Output = Result<box_office::Reply, Failure>> + use<'_> {
        self.execute_in_box_office(operation, Command::BoxOffice(command))
    }

    /// Executes a command of any kind that the box office replies to.
    pub(crate) fn execute_in_box_office(
        &self,
        operation: Operation,
        command: Command,
    ) -> impl Future<Output = Result<box_office::Reply, Failure>> + use<'_> {
        self.execute(operation, command).map(|reply| match reply? {
            Reply::BoxOffice(reply) => reply.map_err(box_office_rejection),
            _ => Err(Failure::unexpected("another domain's reply")),
        })
    }

    /// `currency` formats the minimum of a bid that is too low.
    pub fn execute_auction(
        &self,
        operation: Operation,
        command: auction::Command,
        currency: Option<Currency>,
    ) -> impl Future<Output = Result<auction::Reply, Failure>> + use<'_> {
        self.execute(operation, Command::Auction(command))
            .map(move |reply| match reply? {
                Reply::Auction(reply) => reply.map_err(|why| auction_rejection(&why, currency)),
                _ => Err(Failure::unexpected("another domain's reply")),
            })
    }

    /// Repeats a command if its entity was archived, or if the leader did not know its compact form. A gateway may learn of a new
    /// feature level just before the leader does.
    #[async_recursion]
    async fn execute_again(
        &self,
        mut executed: Result<Executed<Reply>, GridError>,
        mut command: EncodedCommand,
    ) -> Result<Reply, Failure> {
        if matches!(executed, Err(GridError::Malformed))
            && let Some(body) = named_form(&command.body)
        {
            command.body = body.into();
            executed = self.client.execute_encoded(&command, self.deadline()).await;
        }
        match reply_of(executed)? {
            Reply::Away(pack) => self.execute_archived(pack, command).await,
            reply => Ok(reply),
        }
    }

    /// Queries a partition. If a possibly stale read finds nothing, the query is repeated as a linearizable read: the entity may
    /// just have been created through another gateway. That costs at most one more query per rate-limited request.
    pub async fn query(
        &self,
        partition: PartitionId,
        query: Query,
        read: Read,
    ) -> Result<(Answer, ReadPosition), Failure> {
        let deadline = self.deadline();
        let again = (read != Read::Linearizable).then(|| query.clone());
        let answered = self.query_once(partition, query, read, deadline).await?;
        match again {
            Some(query) if is_not_found(&answered.0) => {
                self.query_once(partition, query, Read::Linearizable, deadline)
                    .await
            }
            _ => Ok(answered),
        }
    }

    /// [`Self::query`] without the second read, for callers that do not report "not found" to a client.
    #[async_recursion]
    pub async fn query_once(
        &self,
        partition: PartitionId,
        query: Query,
        read: Read,
        deadline: Instant,
    ) -> Result<(Answer, ReadPosition), Failure> {
        let response = self.client.query(partition, query.clone(), read, deadline);
        let answered = response.await?;
        let read_position = ReadPosition {
            position: answered.position,
            age: answered.age,
        };
        let answer = match answered.answer {
            Answer::Away(pack) => Box::pin(self.query_archive(pack, query, deadline)).await?,
            answer => answer,
        };
        Ok((answer, read_position))
    }

    /// Queries a domain of the table. An empty result is normal there, so the query is never repeated.
    pub async fn query_domain(
        &self,
        partition: PartitionId,
        query: DomainQuery,
        read: Read,
        deadline: Instant,
    ) -> Result<(domains::Answer, ReadPosition), Failure> {
        let query = Query::Domain(Named(query));
        match self.query_once(partition, query, read, deadline).await? {
            (Answer::Domain(Named(answer)), read_position) => Ok((answer, read_position)),
            _ => Err(Failure::unexpected("another domain's answer")),
        }
    }

    /// A linearizable query to an event's partition.
    pub async fn read_event(
        &self,
        event_id: EventId,
        query: BoxOfficeQuery,
    ) -> Result<box_office::Answer, Failure> {
        let partition = self.layout.partition_of(event_id.0);
        let response = self.query_box_office(partition, query, Read::Linearizable);
        Ok(response.await?.0)
    }

    pub async fn query_box_office(
        &self,
        partition: PartitionId,
        query: BoxOfficeQuery,
        read: Read,
    ) -> Result<(box_office::Answer, ReadPosition), Failure> {
        match self.query(partition, Query::BoxOffice(query), read).await? {
            (Answer::BoxOffice(answer), read_position) => Ok((answer, read_position)),
            _ => Err(Failure::unexpected("another domain's answer")),
        }
    }

    pub async fn query_auctions(
        &self,
        partition: PartitionId,
        query: auction::Query,
        read: Read,
    ) -> Result<(auction::Answer, ReadPosition), Failure> {
        match self.query(partition, Query::Auction(query), read).await? {
            (Answer::Auction(answer), read_position) => Ok((answer, read_position)),
            _ => Err(Failure::unexpected("another domain's answer")),
        }
    }

    /// Reads an auction, and caches its currency.
    pub async fn auction(
        &self,
        auction_id: AuctionId,
        read: Read,
    ) -> Result<(auction::AuctionView, ReadPosition), Failure> {
        let partition = self.layout.partition_of(auction_id.0);
        let query = auction::Query::Auction { auction_id };
        match self.query_auctions(partition, query, read).await? {
            (auction::Answer::Auction(Some(view)), read_position) => {
                self.currencies.insert(auction_id, view.terms.currency);
                Ok((*view, read_position))
            }
            (auction::Answer::Auction(None), _) => {
                Err(Failure::not_found("there is no such auction"))
            }
            _ => Err(Failure::unexpected("expected an auction")),
        }
    }

    /// An auction's currency, if it is cached.
    pub(crate) fn known_currency(&self, auction_id: AuctionId) -> Option<Currency> {
        self.currencies.get(auction_id)
    }

    /// The currency of an auction, which never changes.
    pub async fn auction_currency(&self, auction_id: AuctionId) -> Result<Currency, Failure> {
        if let Some(currency) = self.known_currency(auction_id) {
            return Ok(currency);
        }
        let (view, _) = Box::pin(self.auction(auction_id, Read::Linearizable)).await?;
        Ok(view.terms.currency)
    }

    /// An event's currency, if it is cached.
    pub(crate) fn known_event_currency(&self, event_id: EventId) -> Option<Currency> {
        self.event_currencies.get(event_id)
    }

    /// The currency of an event, which never changes.
    pub async fn event_currency(&self, event_id: EventId) -> Result<Currency, Failure> {
        if let Some(currency) = self.known_event_currency(event_id) {
            return Ok(currency);
        }
        let partition = self.layout.partition_of(event_id.0);
        let query = BoxOfficeQuery::Event { event_id };
        match self.query_box_office(partition, query, Read::Stale).await? {
            (box_office::Answer::Event(Some(event)), _) => {
                self.event_currencies.insert(event_id, event.currency);
                Ok(event.currency)
            }
            (box_office::Answer::Event(None), _) => Err(no_event()),
            _ => Err(Failure::unexpected("expected an event")),
        }
    }
}

/// `None` unless `body` is a compact command.
fn named_form(body: &[u8]) -> Option<Vec<u8>> {
    let codec = Unit::wire_codec();
    let compact @ Command::LotBid(_) = codec.decode_command(body).ok()? else {
        return None;
    };
    codec
        .encode_command(&Command::Domain(Named(compact.into_domain()?)))
        .ok()
}

/// Unwraps a command's result, and records its [`effects`] for the current request.
fn reply_of(executed: Result<Executed<Reply>, GridError>) -> Result<Reply, GridError> {
    let reply = executed.inspect_err(effects::observe)?.reply;
    let is_applied = match &reply {
        Reply::Auction(result) => result.is_ok(),
        Reply::BoxOffice(result) => result.is_ok(),
        Reply::WaitingRoom(result) => result.is_ok(),
        Reply::Domain(Named(result)) => result.is_ok(),
        Reply::LotBid(_) => true,
        Reply::Away(_) | Reply::Preparing => false,
    };
    if is_applied {
        effects::record();
    }
    Ok(reply)
}

/// Converts the rejections that commands of all domains can get, so that no handler needs to know them.
fn check_admitted(reply: Reply) -> Result<Reply, Failure> {
    use app_rules::budget::Rejection::{EntityFull, MemoryFull};
    use app_rules::domains::Rejection::{Budget, Erasure, Origin, Suspension, Tickets};
    use app_rules::suspension::Rejection::{CommandSkipped, EntitySuspended};
    use app_rules::ticketing::order::Rejection::Sale;

    let Reply::Domain(Named(Err(rejection))) = &reply else {
        return Ok(reply);
    };
    match rejection {
        Budget(MemoryFull {}) => Err(Failure::new(ErrorCode::MemoryFull, rejection.to_string())),
        Budget(EntityFull {}) | Suspension(CommandSkipped {} | EntitySuspended {}) => {
            Err(Failure::refused(rejection.code(), rejection.to_string()))
        }
        // These also reject commands of auctions, the box office and waiting rooms.
        Erasure(_) | Origin(_) | Tickets(Sale(box_office::Rejection::TooManySeats { .. })) => {
            Err(crate::calls::refused(rejection.clone()))
        }
        _ => Ok(reply),
    }
}

/// The `not_found` error for an unknown event ID.
pub fn no_event() -> Failure {
    Failure::not_found("there is no such event")
}

/// Whether an answer means "not found".
fn is_not_found(answer: &Answer) -> bool {
    use app_rules::ticketing::waiting_room;

    match answer {
        Answer::Auction(answer) => matches!(
            answer,
            auction::Answer::Item(None)
                | auction::Answer::Auction(None)
                | auction::Answer::Bids(None)
        ),
        Answer::BoxOffice(answer) => matches!(
            answer,
            box_office::Answer::Event(None)
                | box_office::Answer::Layout(None)
                | box_office::Answer::Hall(None)
                | box_office::Answer::Overview(None)
                | box_office::Answer::Seats(None)
                | box_office::Answer::Tickets(None)
                | box_office::Answer::Holds(None)
        ),
        // An empty result is normal for a domain query, such as for a user without data.
        Answer::Domain(_) | Answer::Away(_) | Answer::Prepared => false,
        Answer::WaitingRoom(answer) => match answer {
            waiting_room::Answer::Marker(room) => room.is_none(),
            waiting_room::Answer::Order(rows) => rows.is_none(),
            waiting_room::Answer::Places(None) => true,
            waiting_room::Answer::Places(Some((_, places))) => places.iter().all(Option::is_none),
        },
    }
}

#[cfg(test)]
mod tests {
    use app_rules::UserId;
    use app_rules::auctions::saleroom::BidOnLot;
    use app_rules::domains::Issued;

    use super::*;

    #[test]
    fn rejections_of_the_unit_reach_clients_with_their_code_and_status() {
        use app_rules::{budget, suspension};

        let rejections = [
            budget::Rejection::MemoryFull {}.into(),
            suspension::Rejection::CommandSkipped {}.into(),
        ];
        let seen = rejections.map(|rejection| {
            let failure =
                check_admitted(Reply::Domain(Named(Err(rejection)))).expect_err("rejected");
            (failure.name(), failure.code.http_status())
        });
        assert_eq!(seen, [("memory_full", 507), ("command_skipped", 409)]);
    }

    #[test]
    fn a_compact_bid_falls_back_to_the_form_of_the_previous_feature_level() {
        let by = auction::Actor::new(UserId(Uuid::max()), false);
        let bid = BidOnLot {
            sale_id: Uuid::max(),
            lot: 3,
            amount: None,
            maximum: None,
            receipt: false,
        };
        let [named, compact] = [23, 24].map(|level| {
            let command = Command::of_domain(
                Issued {
                    by,
                    command: bid.into(),
                },
                level,
            );
            Unit::wire_codec().encode_command(&command).expect("plain")
        });
        assert_eq!(named_form(&named), None);
        assert_eq!(named_form(&compact), Some(named));
    }
}

//! The processing unit: the spaces of all domains in one partition.
//!
//! A slot's snapshot section holds the format version, then the parts of the three oldest domains in a fixed order (the
//! waiting room part only if there are rooms), then the other domains' parts by name. Deadlines due at the same time fire in
//! the order of [`Domains`].

mod admission;
mod buyers;
mod compact;
mod feed_key;
mod kind;
mod messages;
mod preparation;

use grid_core::relay::outbox::OutboxJob;
use grid_core::wire_codec::{self, WireCodec};
use grid_core::{
    CodecError, Demand, EntitySize, FeedKey, Part, PartitionMessage, Skipped, Slot, SlowAnswer,
    Space, SpaceKind, SpaceView, Timestamp, codec, erased,
};
use uuid::Uuid;

use crate::accounts::erasure;
use crate::archive::ended::{ArchiveRef, Spaces};
use crate::auctions::saleroom;
use crate::budget::{self, WatchList};
use crate::common::named::{Named, from_bytes};
use crate::common::slots::SlotsView;
use crate::domain::parts::{NamedViews, restore_parts};
use crate::domain::set::DomainSet as _;
use crate::domains::{self, Domains};
use crate::feature_level::{
    LEVEL_ACCESS_CONTROL, LEVEL_BUDGETS, LEVEL_COMPACT_BIDS, LEVEL_FAIR_ON_SALE,
    LEVEL_FAULT_ISOLATION, LEVEL_HALLS, LEVEL_NEWEST, LEVEL_ORDER_TERMS, LEVEL_PAYMENT_TRACKING,
    LEVEL_REPAIRS, LEVEL_WAITING_ROOM,
};
use crate::messages::{Change, Context, Notice};
use crate::suspension;
use crate::ticketing::origin::Wanted;
use crate::ticketing::show::ShowDomain;
use crate::ticketing::{box_office, order, waiting_room};
use admission::Growth;
pub use compact::{CompactBid, CompactBidReply};
pub use kind::WithApps;
pub use messages::{Answer, Command, Query, Reply};
pub use preparation::Prepare;
use preparation::Preparing;

/// The version of a slot's encoding, stored as its first field. This version has no waiting rooms.
const SLOT_FORMAT: u16 = 1;
/// The version with waiting rooms, whose part comes last.
const SLOT_FORMAT_ROOMS: u16 = 2;
/// The version with a possibly empty waiting room part, followed by the named parts.
const SLOT_FORMAT_DOMAINS: u16 = 3;
/// The least that a new entity takes from a reserve. A small entity needs far more memory than its logical size.
const NEW_ENTITY_BYTES_MIN: u64 = 512;

/// The state of one partition: all entities whose keys map to its slots.
#[derive(Debug, Default)]
pub struct Unit {
    domains: Domains,
    large: WatchList,
    preparing: Preparing,
}

impl Unit {
    /// The state of each domain.
    #[must_use]
    pub fn domains(&self) -> &Domains {
        &self.domains
    }

    /// The spaces that contribute parts to an archive pack.
    pub(crate) fn spaces(&mut self) -> Spaces<'_> {
        self.domains.spaces_mut()
    }

    /// Runs before the check for an archived entity, so that a rejected command reloads nothing.
    #[cold]
    fn apply_with_full_memory(&mut self, context: Context, command: Command) -> Reply {
        let entity = Self::entity_of(&command);
        let (bytes_before, _) = self.domains.size_of(entity);
        match admission::growth_of(&self.domains, &command, bytes_before == 0, context.now()) {
            Growth::Allowed => self.apply_within_budget(context, command),
            Growth::FromReserve(reserve) if self.domains.reserves.has_room(reserve) => {
                let reply = self.apply_within_budget(context, command);
                let bytes = match self.domains.size_of(entity).0.saturating_sub(bytes_before) {
                    added @ 1.. if bytes_before == 0 => added.max(NEW_ENTITY_BYTES_MIN),
                    added => added,
                };
                self.domains.reserves.charge(reserve, entity, bytes);
                reply
            }
            Growth::FromReserve(_) | Growth::Rejected => {
                Reply::rejected(budget::Rejection::MemoryFull {})
            }
        }
    }

    fn apply_within_budget(&mut self, context: Context, command: Command) -> Reply {
        if let Some(pack) = self.archive_for_command(&command) {
            return reply_while_archived(&command, pack);
        }
        let entity = Self::entity_of(&command);
        let adds_data =
            command.adds_data() || admission::adds_to_ledger(&command, context.feature_level());
        if let Some(rejection) =
            admission::suspension_rejection(&self.domains, &command, entity, context.now())
        {
            return Reply::rejected(rejection);
        }
        let mut bytes_before = 0;
        if adds_data {
            let budget_bytes;
            (bytes_before, budget_bytes) = self.domains.watch(&mut self.large, entity);
            if bytes_before >= budget_bytes && context.feature_level() >= LEVEL_BUDGETS {
                return Reply::rejected(budget::Rejection::EntityFull {});
            }
        }
        // Holds and bids add little, and the next one records the new size.
        let may_jump = match &command {
            // Units and spaces have byte limits of their own.
            Command::Domain(Named(issued)) => !matches!(issued.command, domains::Command::Units(_)),
            _ => adds_data && bytes_before == 0,
        };
        let reply = self.dispatch(context, command);
        if may_jump {
            self.domains.watch(&mut self.large, entity);
        }
        reply
    }

    fn dispatch(&mut self, context: Context, command: Command) -> Reply {
        let domains = &mut self.domains;
        let obliged = command.obliged_user();
        if obliged.is_some_and(|user| domains.erasures.is_stopped(user)) {
            return Reply::rejected(erasure::Rejection::BeingErased {});
        }
        if let Some(rejection) = buyers::rejection_without_origin(domains, context, &command) {
            return Reply::rejected(rejection);
        }
        match command {
            Command::Buyer(request) => buyers::serve(domains, context, *request),
            Command::Auction(command) => {
                let auctions = &mut domains.auctions;
                Reply::Auction(domains.follows.watch(context, auctions, command))
            }
            Command::BoxOffice(command) => Reply::BoxOffice(domains.sell(context, command)),
            Command::WaitingRoom(command) => {
                let sales = &mut domains.sales;
                let is_new = matches!(command, waiting_room::Command::Create { .. });
                let event_id = command.event_id();
                let rooms = &mut sales.waiting_rooms;
                let reply = rooms.apply(context, &sales.box_office, command);
                if is_new && reply.is_ok() {
                    let orders = &domains.orders;
                    orders.pass_cancellation_to_room(context, sales, event_id);
                }
                if is_new {
                    domains.orders.pass_pace_to_room(sales, event_id);
                }
                Reply::WaitingRoom(reply)
            }
            Command::Domain(Named(command)) => {
                let done = domains.apply(context, command);
                if let Ok(domains::Done::Suspension(done)) = &done {
                    domains.refresh_suspension(done.entity);
                }
                domains.deliver_released(context);
                Reply::Domain(Named(done))
            }
            Command::LotBid(CompactBid { by, bid }) => match domains.saleroom.bid(context, by, bid)
            {
                Ok(taken) => Reply::LotBid(CompactBidReply(taken)),
                Err(rejection) => Reply::Domain(Named(Err(rejection.into()))),
            },
            Command::Prepare(announced) => {
                let events = &domains.sales.box_office;
                self.preparing.begin(context, events, *announced);
                Reply::Preparing
            }
        }
    }

    fn archive_for_command(&self, command: &Command) -> Option<ArchiveRef> {
        let ended = &self.domains.ended;
        match command {
            Command::Auction(command) => ended.for_auction_command(command),
            Command::BoxOffice(command) => ended.for_box_office_command(command),
            Command::WaitingRoom(command) => ended.archived(command.event_id().0),
            Command::Domain(Named(issued)) => self.domains.archive_for_command(&issued.command),
            Command::Prepare(_) => None,
            Command::Buyer(request) => ended.archived(request.event_id.0),
            Command::LotBid(compact) => ended.archived_sale(compact.bid.sale_id),
        }
    }

    fn archive_for_query(&self, query: &Query) -> Option<ArchiveRef> {
        let ended = &self.domains.ended;
        match query {
            Query::Auction(query) => ended.for_auction_query(query),
            Query::BoxOffice(query) => ended.for_box_office_query(query),
            Query::WaitingRoom(query) => ended.for_waiting_room_query(query),
            Query::Domain(Named(domain_query)) => self.domains.archive_for_query(domain_query),
            Query::Prepared(_) => None,
        }
    }

    /// The events that need payment pages, or a pace for their waiting room.
    #[must_use]
    pub fn page_demand(&self, now: Timestamp) -> Vec<order::PageDemand> {
        self.domains.orders.page_demand(&self.domains.sales, now)
    }

    /// Ticket sales totals of all events in memory.
    #[must_use]
    pub fn sale_totals(&self) -> box_office::SaleTotals {
        self.domains.sales.box_office.totals()
    }
}

/// The reply to a command on an archived entity. Commands open to any user are rejected, so that they cannot restore an event.
fn reply_while_archived(command: &Command, pack: ArchiveRef) -> Reply {
    use box_office::Command::{CreateDraft, CreateEvent, Hold, HoldBestAvailable, HoldSeats};

    match command {
        Command::BoxOffice(HoldSeats { .. } | HoldBestAvailable { .. } | Hold { .. }) => {
            Reply::BoxOffice(Err(box_office::Rejection::EventOver))
        }
        Command::BoxOffice(CreateEvent { .. } | CreateDraft { .. }) => {
            Reply::BoxOffice(Err(box_office::Rejection::IdInUse))
        }
        Command::WaitingRoom(waiting_room::Command::Join { .. }) => {
            Reply::WaitingRoom(Err(waiting_room::Rejection::EventOver))
        }
        Command::Buyer(request) => match request.wanted {
            Wanted::Seats(_) => Reply::BoxOffice(Err(box_office::Rejection::EventOver)),
            _ => Reply::WaitingRoom(Err(waiting_room::Rejection::EventOver)),
        },
        _ => Reply::Away(pack),
    }
}

/// A view of a [`Unit`].
#[derive(Debug)]
pub struct UnitView {
    oldest: [Box<dyn SlotsView>; 3],
    named: NamedViews,
}

impl SpaceView for UnitView {
    fn slots(&self) -> Vec<Slot> {
        self.named.slots_with(&self.oldest)
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let [auctions, box_office, rooms] = &self.oldest;
        let named = self.named.parts(slot)?;
        let format = match (rooms.has(slot), named.is_empty()) {
            (_, false) => SLOT_FORMAT_DOMAINS,
            (true, true) => SLOT_FORMAT_ROOMS,
            (false, true) => SLOT_FORMAT,
        };
        codec::encode_into(&format, out)?;
        auctions.encode_slot(slot, out)?;
        box_office.encode_slot(slot, out)?;
        if format >= SLOT_FORMAT_ROOMS {
            rooms.encode_slot(slot, out)?;
        }
        if format == SLOT_FORMAT_DOMAINS {
            codec::encode_into(&named, out)?;
        }
        Ok(())
    }
}

impl Space for Unit {
    const RULES: u16 = LEVEL_NEWEST;
    const BUDGETS_SINCE: u16 = LEVEL_BUDGETS;
    const MEMORY_GUARD_SINCE: u16 = LEVEL_FAULT_ISOLATION;
    const OUTAGES_SINCE: u16 = crate::feature_level::LEVEL_OUTAGES;
    type Command = Command;
    type Reply = Reply;
    type Change = Change;
    type Query = Query;
    type Answer = Answer;
    type View = UnitView;

    #[inline(never)]
    fn kind() -> &'static dyn SpaceKind {
        erased::kind_of::<Self>()
    }

    #[inline(never)]
    fn wire_codec() -> &'static dyn WireCodec<Self> {
        wire_codec::codec_of::<Self>()
    }

    fn is_known(rules: u16, command: &Command) -> bool {
        match command {
            Command::Auction(command) => rules >= command.since(),
            Command::BoxOffice(command) => rules >= command.since(),
            Command::WaitingRoom(_) => rules >= LEVEL_WAITING_ROOM,
            Command::Domain(Named(issued)) => rules >= issued.command.since(),
            Command::Prepare(_) => rules >= LEVEL_ACCESS_CONTROL,
            Command::LotBid(_) => rules >= LEVEL_COMPACT_BIDS,
            Command::Buyer(_) => rules >= LEVEL_FAIR_ON_SALE,
        }
    }

    fn decode_command(&mut self, body: &[u8]) -> Option<Command> {
        let (command, work) = self.preparing.take(body).unzip();
        // Always replaced, so that work for a command that was rejected or deferred never reaches another one.
        self.domains.sales.box_office.precomputed_hall = work;
        command.or_else(|| codec::decode(body).ok())
    }

    fn entity_of(command: &Command) -> Uuid {
        match command {
            Command::Auction(command) => command.entity(),
            Command::BoxOffice(command) => command.event_id().0,
            Command::WaitingRoom(command) => command.event_id().0,
            Command::Domain(Named(issued)) => issued.command.entity(issued.by.user),
            Command::Prepare(announced) => announced.event_id.0,
            Command::LotBid(compact) => compact.bid.sale_id,
            Command::Buyer(request) => request.event_id.0,
        }
    }

    fn encode_for_hash(
        feature_level: u16,
        change: &Change,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        let Change::Domain(Named(event)) = change else {
            return codec::encode_into(change, out);
        };
        if let domains::DomainChange::Saleroom(saleroom::Change::Step(step)) = &**event
            && step.event == saleroom::LotEvent::Bid
            && feature_level >= LEVEL_COMPACT_BIDS
        {
            return compact::encode_bid_step(step, out);
        }
        event
            .encode_for_hash(feature_level, out)
            .unwrap_or_else(|| codec::encode_into(change, out))
    }

    fn heap_bytes_of(change: &Change, encoded_bytes: usize) -> usize {
        use box_office::Change::{EventCreated, EventEdited};

        match change {
            Change::BoxOffice(EventCreated { event, .. }) => event.heap_bytes(),
            Change::BoxOffice(EventEdited { event, seats, .. }) => {
                event.heap_bytes() + size_of_val(&**seats)
            }
            // The field names in its encoding take about as much as the pointers and padding in memory.
            Change::Domain(Named(change)) => {
                size_of::<domains::DomainChange>() + change.heap_bytes(encoded_bytes)
            }
            // Holds and bids keep nothing on the heap.
            _ if encoded_bytes <= size_of::<Change>() => 0,
            _ => encoded_bytes,
        }
    }

    fn feed_key(change: &Change) -> FeedKey {
        feed_key::of(change)
    }

    fn apply(&mut self, context: Context, command: Command) -> Reply {
        match context.is_memory_full() {
            true => self.apply_with_full_memory(context, command),
            false => self.apply_within_budget(context, command),
        }
    }

    fn name_of(command: &Command) -> String {
        command.name()
    }

    fn skip(&mut self, context: Context, skipped: Skipped<'_>) -> Option<Reply> {
        self.domains.skip(context, skipped);
        matches!(skipped, Skipped::Command(_))
            .then(|| Reply::rejected(suspension::Rejection::CommandSkipped {}))
    }

    fn is_transient(reply: &Reply) -> bool {
        match reply {
            Reply::Domain(Named(Ok(domains::Done::Units(reply)))) => reply.is_transient(),
            Reply::Domain(Named(Err(rejection))) => matches!(
                rejection,
                domains::Rejection::Budget(budget::Rejection::MemoryFull {})
                    | domains::Rejection::Suspension(suspension::Rejection::EntitySuspended {})
            ),
            _ => false,
        }
    }

    fn deliver(&mut self, context: Context, message: &PartitionMessage) {
        if !self.domains.suspensions.queue_if_blocked(context, message) {
            self.domains.deliver(context, message);
        }
    }

    /// A buyer knows a new order from the checkout's reply, and waits for the next change: its payment page.
    fn may_message_wait(message: &PartitionMessage) -> bool {
        matches!(
            from_bytes(&message.body),
            Ok(Notice::Order(order::Notice::Changed(order))) if order.stage == order::Stage::Opening
        )
    }

    fn finish_errand(&mut self, context: Context, job: &OutboxJob, result: Option<&[u8]>) {
        self.domains.finish_job(context, job, result);
        self.domains.people.release_notifications(context);
    }

    fn follow_newer(&mut self, context: Context, before: u16) {
        if before < LEVEL_PAYMENT_TRACKING && context.feature_level() >= LEVEL_PAYMENT_TRACKING {
            let Domains { orders, sales, .. } = &mut self.domains;
            orders.fix_late_payments(context, sales);
        }
        if before < LEVEL_ORDER_TERMS && context.feature_level() >= LEVEL_ORDER_TERMS {
            let Domains { orders, sales, .. } = &mut self.domains;
            orders.keep_refund_rights(context, &sales.box_office);
        }
        if before < LEVEL_REPAIRS && context.feature_level() >= LEVEL_REPAIRS {
            let Domains { ended, sales, .. } = &mut self.domains;
            sales.box_office.plan_all_invoice_erasures(context);
            // Ticket invoices begin at this level.
            if before >= LEVEL_HALLS {
                ended.plan_invoice_erasures(context.now());
            }
        }
        if before < LEVEL_FAIR_ON_SALE && context.feature_level() >= LEVEL_FAIR_ON_SALE {
            let Domains { orders, sales, .. } = &mut self.domains;
            for event_id in sales.waiting_rooms.event_ids().collect::<Vec<_>>() {
                orders.pass_cancellation_to_room(context, sales, event_id);
                let rooms = &mut sales.waiting_rooms;
                rooms.follow_sale(context, &sales.box_office, event_id);
            }
        }
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        self.domains.next_deadline()
    }

    fn next_tick(&self) -> Option<Timestamp> {
        self.domains.next_tick()
    }

    fn next_deadline_entity(&self) -> Option<Uuid> {
        self.domains.next_deadline_entity()
    }

    fn fire_due(&mut self, context: Context, limit: usize) {
        self.preparing.drop_if_abandoned(context);
        self.domains.reconciliation.note_restore(context);
        if !context.is_memory_full() {
            self.domains.reserves.refill();
        }
        self.domains.fire_due(context, limit);
    }

    fn query(&self, query: &Query) -> Answer {
        let mut part = self.query_part(query, None);
        while part.looked_upto.is_some() {
            part = self.query_part(query, Some(part));
        }
        part.answer
    }

    fn query_part(&self, query: &Query, before: Option<Part<Answer>>) -> Part<Answer> {
        if let Some(pack) = self.archive_for_query(query) {
            return Part::whole(Answer::Away(pack));
        }
        let Domains {
            auctions, sales, ..
        } = &self.domains;
        match query {
            Query::Auction(query) => {
                let own = |answer| match answer {
                    Answer::Auction(answer) => Some(answer),
                    _ => None,
                };
                let before = before.and_then(|part| part.try_map(own));
                auctions.query(query, before).map(Answer::Auction)
            }
            Query::BoxOffice(query) => {
                let own = |answer| match answer {
                    Answer::BoxOffice(answer) => Some(answer),
                    _ => None,
                };
                let before = before.and_then(|part| part.try_map(own));
                let box_office = &sales.box_office;
                box_office.query(query, before).map(Answer::BoxOffice)
            }
            Query::WaitingRoom(query) => {
                let answer = sales.waiting_rooms.query(&sales.box_office, query);
                Part::whole(Answer::WaitingRoom(answer))
            }
            Query::Domain(Named(domain_query)) => {
                Part::whole(Answer::Domain(Named(self.domains.query(domain_query))))
            }
            Query::Prepared(_) => Part::whole(Answer::Prepared),
        }
    }

    fn slow_answer(&self, query: &Query) -> Option<SlowAnswer<Answer>> {
        let domain_query = match query {
            Query::Domain(Named(domain_query)) => domain_query,
            Query::Prepared(event_id) => {
                let preparation = self.preparing.of(*event_id)?;
                return Some(Box::new(move || {
                    preparation.finish();
                    Answer::Prepared
                }));
            }
            _ => return None,
        };
        let Domains {
            sales,
            orders,
            ended,
            ..
        } = &self.domains;
        let wrapped = |answer| Answer::Domain(Named(answer));
        match domain_query {
            domains::DomainQuery::Show(domain_query) => {
                let answer = ShowDomain::slow_answer(domain_query, sales, orders)?;
                Some(Box::new(move || wrapped(domains::Answer::Show(answer()))))
            }
            domains::DomainQuery::Ended(domain_query) => {
                let answer = ended.slow_answer(domain_query, self.domains.spaces())?;
                Some(Box::new(move || wrapped(domains::Answer::Ended(answer()))))
            }
            domains::DomainQuery::Units(query) => {
                let answer = self.domains.units.slow_answer(query)?;
                Some(Box::new(move || wrapped(domains::Answer::Units(answer()))))
            }
            _ => None,
        }
    }

    fn largest_entities(&self) -> Vec<EntitySize> {
        self.domains.largest(&self.large)
    }

    fn visit_demand(&self, visit: &mut dyn FnMut(Demand)) {
        let domains = &self.domains;
        domains.sales.visit_demand(&domains.orders, visit);
        domains.saleroom.visit_demand(visit);
    }

    fn view(&self) -> UnitView {
        UnitView {
            oldest: self.domains.oldest().map(|domain| domain.view()),
            named: NamedViews::of(&self.domains.named()),
        }
    }

    fn restore_slot(&mut self, slot: Slot, bytes: &[u8]) -> Result<(), CodecError> {
        let (format, mut rest): (u16, _) = codec::decode_prefix(bytes)?;
        let by_place = match format {
            SLOT_FORMAT => 2,
            SLOT_FORMAT_ROOMS | SLOT_FORMAT_DOMAINS => 3,
            found => {
                let supported = SLOT_FORMAT_DOMAINS;
                return Err(CodecError::Version { found, supported });
            }
        };
        for domain in self.domains.oldest_mut().into_iter().take(by_place) {
            rest = domain.restore_slot(slot, rest)?;
        }
        let sales = &mut self.domains.sales;
        sales.waiting_rooms.schedule_slot(&sales.box_office, slot)?;
        if format < SLOT_FORMAT_DOMAINS {
            self.domains.watch_slot(&mut self.large, slot);
            return codec::check_end(rest);
        }
        restore_parts(&mut self.domains.named_mut(), slot, rest)?;
        let Domains {
            ended,
            orders,
            sales,
            ..
        } = &mut self.domains;
        orders.restore_paces(sales, slot);
        for event_id in ended.reloaded_events_in(slot) {
            orders.mark_restored(event_id);
        }
        self.domains.restore_suspensions(slot);
        self.domains.watch_slot(&mut self.large, slot);
        Ok(())
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.domains.check_invariants()
    }
}

//! The space of sales: routes commands, cross-partition messages and queries to their sale, and fires deadlines.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::relay::outbox::OutboxJob;
use grid_core::{CodecError, PartitionMessage, Slot, SlotMap, Timestamp};
use uuid::Uuid;

use super::answers::PageBudget;
use super::checks::{self, invalid};
use super::ledger::Issuer;
use super::messages::{
    Answer, BidOnLot, Change, Command, Done, InvoiceStatus, LotBidTaken, LotStatus, Notice,
    OwnSaleChanged, OwnSales, Query, QueryKind, Rejection, SALES_LISTED_MAX, SaleList, SaleStage,
    SalesQuery, SearchCursor,
};
use super::notifications::check_queues;
use super::search::Search;
use super::single_auctions;
use super::state::Sale;
use super::words::extra_words_of_lot;
use crate::auctions::auction::AuctionDomain;
use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::named::Named;
use crate::common::slots::{Entities, SlotsView, ids_in, restore_slot};
use crate::domain::Domain;
use crate::domain::message::Command as _;
use crate::domain::records::RecordPage;
use crate::feature_level::LEVEL_CONSIGNMENT;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, Record};
use crate::payments::payment::{Task, TaskResult};

/// All sales of a partition.
#[derive(Debug, Default)]
pub struct SaleroomDomain {
    pub(super) slots: SlotMap<Entities<Uuid, Named<Sale>>>,
    /// Derived: the IDs of all sales, for lists.
    pub(super) ids: BTreeSet<Uuid>,
    /// Derived: each sale's next deadline.
    pub(super) due: Deadlines<Uuid>,
}

fn no_sale() -> Rejection {
    Rejection::NotFound("sale".to_owned())
}

fn head(sale: &Sale) -> Done {
    Done::Sale(Box::new(sale.head(true)))
}

fn lot(sale: &Sale, number: u32) -> Done {
    Done::Lot(sale.lot_now(number))
}

fn invoice(sale: &Sale, number: u32) -> Done {
    let state = sale.stored_invoice(number).invoice.state;
    Done::Invoice(InvoiceStatus { number, state })
}

scheduled_by!(SaleroomDomain.due);

impl SaleroomDomain {
    pub(super) fn sale(&self, sale_id: Uuid) -> Option<&Sale> {
        self.slots
            .get(Slot::of(sale_id))?
            .get(&sale_id)
            .map(|sale| &sale.0)
    }

    /// The planned end of a lot.
    pub(crate) fn end_time(&self, sale_id: Uuid, lot: u32) -> Option<Timestamp> {
        Some(self.sale(sale_id)?.find_lot(lot).ok()?.ends_at)
    }

    fn visible_to(&self, by: Actor, sale_id: Uuid) -> Result<&Sale, Rejection> {
        let is_visible = |sale: &&Sale| sale.is_visible_to(by);
        self.sale(sale_id).filter(is_visible).ok_or_else(no_sale)
    }

    pub(super) fn sales_from(&self, first: Uuid) -> impl Iterator<Item = &Sale> {
        self.ids
            .range(first..)
            .filter_map(|sale_id| self.sale(*sale_id))
    }

    /// Changes a sale, if it exists.
    pub(super) fn change<T>(
        &mut self,
        sale_id: Uuid,
        change: impl FnOnce(&mut Sale) -> T,
    ) -> Option<T> {
        let before = self.sale(sale_id)?.next_deadline();
        let Named(sale) = Arc::make_mut(self.slots.get_mut(Slot::of(sale_id)).get_mut(&sale_id)?);
        let changed = change(sale);
        if sale.next_deadline() != before {
            if let Some(at) = before {
                self.due.remove(&(at, sale_id));
            }
            self.due
                .extend(sale.next_deadline().map(|at| (at, sale_id)));
        }
        Some(changed)
    }

    fn add(&mut self, sale: Sale) -> Done {
        let head = sale.head(true);
        self.insert(Arc::new(Named(sale)));
        Done::Sale(Box::new(head))
    }

    pub(super) fn insert(&mut self, sale: Arc<Named<Sale>>) {
        let sale_id = sale.0.sale_id;
        self.ids.insert(sale_id);
        self.due
            .extend(sale.0.next_deadline().map(|at| (at, sale_id)));
        self.slots.get_mut(Slot::of(sale_id)).insert(sale_id, sale);
    }

    /// Applies a command.
    ///
    /// # Errors
    /// A rejection, which changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        auctions: &mut AuctionDomain,
    ) -> Result<Done, Rejection> {
        let sale_id = command.entity(by.user);
        match command {
            Command::Create(_) if self.ids.contains(&sale_id) => invalid("sale_id", "it is in use"),
            Command::InvoiceAuction(_) if self.ids.contains(&sale_id) => {
                invalid("auction_id", "it has its invoice")
            }
            Command::Create(new) => {
                checks::terms(&new.terms)?;
                let mut sale = Sale::new(sale_id, by.user, *new.terms, new.seed);
                sale.has_consignment_rules = context.feature_level() >= LEVEL_CONSIGNMENT;
                sale.receipt_issuer = new.receipts.map(Issuer::new);
                sale.emit_sale(context);
                Ok(self.add(sale))
            }
            Command::InvoiceAuction(request) => Ok(self.add(single_auctions::sale_from_auction(
                context, by, request, auctions,
            )?)),
            command => {
                self.visible_to(by, sale_id)?;
                let done = self.change(sale_id, |sale| {
                    let was_draft = sale.stage == SaleStage::Draft;
                    let done = sale.apply_without_conflict(context, by, command)?;
                    // A draft from before the upgrade has promised nothing yet.
                    sale.has_consignment_rules |=
                        was_draft && context.feature_level() >= LEVEL_CONSIGNMENT;
                    Ok(done)
                });
                done.ok_or_else(no_sale)?
            }
        }
    }

    /// Has the effect of [`Self::apply`] with a bid, without the steps that only other commands need.
    pub(crate) fn bid(
        &mut self,
        context: Context,
        by: Actor,
        bid: BidOnLot,
    ) -> Result<LotBidTaken, Rejection> {
        self.visible_to(by, bid.sale_id)?;
        let accepted = self.change(bid.sale_id, |sale| {
            let accepted = sale.bid(context, by.user, bid)?;
            sale.record_managers_paddle(by);
            Ok(accepted)
        });
        accepted.ok_or_else(no_sale)?
    }

    /// Handles a cross-partition message from a wallet to a sale, or from a sale to a user.
    pub(crate) fn deliver(&mut self, context: Context, message: &PartitionMessage, notice: Notice) {
        match notice {
            Notice::Changed {} => {
                let (user, sale_id) = (UserId(message.to), message.from);
                context.emit(Change::Own(OwnSaleChanged { user, sale_id }));
            }
            Notice::DepositHeld { is_there } => {
                self.change(message.to, |sale| {
                    sale.on_wallet_deposit(context, UserId(message.from), is_there)
                });
            }
            Notice::Collected {
                number,
                money,
                used_deposit,
            } => {
                self.change(message.to, |sale| {
                    sale.on_wallet_payment(context, number, money, used_deposit)
                });
            }
        }
    }

    /// Records a payment provider's result, which is `None` if an operator dropped the job.
    pub(crate) fn finish_payment(
        &mut self,
        context: Context,
        job: &OutboxJob,
        task: &Task,
        result: Option<&TaskResult>,
    ) {
        self.change(job.entity, |sale| {
            sale.on_provider_result(context, task, result)
        });
    }

    pub(crate) fn is_overdue(&self, entity: Uuid, now: Timestamp) -> bool {
        self.due.is_overdue(entity, now)
    }

    /// Fires the earliest deadline.
    pub(crate) fn fire_next(&mut self, context: Context) {
        if let Some((_, sale_id)) = self.due.first().copied() {
            self.change(sale_id, |sale| sale.fire_timer(context));
        }
    }

    pub(crate) fn query(&self, query: &Query, auctions: &AuctionDomain) -> Answer {
        self.answer(query, auctions).unwrap_or_else(Answer::Refused)
    }

    fn answer(
        &self,
        Query { by, wanted }: &Query,
        auctions: &AuctionDomain,
    ) -> Result<Answer, Rejection> {
        match wanted {
            // All subscribers of a sale start from the same snapshot.
            QueryKind::Head { sale_id } => self
                .visible_to(Actor::NOBODY, *sale_id)?
                .answer(*by, wanted),
            QueryKind::Sales { asked: request } => Ok(Answer::Sales(self.list(*by, request))),
            QueryKind::OwnSales {} => {
                let involves_user =
                    |sale: &&Sale| sale.stage != SaleStage::Draft && sale.involves(by.user);
                let mut sales: Vec<_> =
                    self.sales_from(Uuid::nil()).filter(involves_user).collect();
                sales.sort_by_key(|sale| Reverse(sale.last_end));
                let mut budget = PageBudget::default();
                let sales = sales.into_iter().take(SALES_LISTED_MAX);
                let sales = sales
                    .map_while(|sale| budget.has_room().then(|| sale.user_view(*by, &mut budget)));
                Ok(Answer::OwnSales(OwnSales {
                    sales: sales.collect(),
                }))
            }
            QueryKind::Obligations { user } => {
                Ok(Answer::Obligations(self.titles_binding(*user).collect()))
            }
            QueryKind::Find {
                asked: request,
                from,
            } => {
                let mut search = Search::new(request)?;
                let next = match *from {
                    SearchCursor::Sale(first, skip) => {
                        search.search_sales(self.sales_from(first), skip)
                    }
                    SearchCursor::Auctions(after) => search.search_auctions(auctions, after),
                };
                Ok(Answer::Found(search.into_partial(), next))
            }
            _ => self
                .visible_to(*by, wanted.sale_id().ok_or_else(no_sale)?)?
                .answer(*by, wanted),
        }
    }

    /// The titles of the sales in which a user has obligations.
    pub(crate) fn titles_binding(&self, user: UserId) -> impl Iterator<Item = String> {
        self.sales_from(Uuid::nil())
            .filter(move |sale| sale.has_obligations(user))
            .take(SALES_LISTED_MAX)
            .map(|sale| sale.terms.title.clone())
    }

    fn list(&self, by: Actor, request: &SalesQuery) -> SaleList {
        let matches = |sale: &&Sale| {
            sale.is_over() == request.ended
                && match request.own {
                    true => sale.is_staff(sale.without_conflict(by)) && sale.is_visible_to(by),
                    false => sale.stage != SaleStage::Draft && !sale.is_single,
                }
        };
        let mut sales: Vec<_> = self.sales_from(Uuid::nil()).filter(matches).collect();
        sales.sort_by_key(|sale| request.sort_key(sale.last_end.into()));
        let sales = sales
            .into_iter()
            .take(request.page_size())
            .map(|sale| sale.head(request.own));
        SaleList {
            sales: sales.collect(),
        }
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        for (_, sale) in self.slots.get(slot).into_iter().flatten() {
            sale.0.records(page);
        }
    }
}

impl Sale {
    /// Computes the fields that are not stored.
    pub(super) fn rebuild_derived(&mut self) {
        self.content_bytes = self.count_content_bytes();
        for lot in self.lots.iter_mut().map(Arc::make_mut) {
            lot.extra_words = extra_words_of_lot(&lot.entry).into();
        }
    }

    /// A draft is visible only to its staff, until they discard it.
    fn is_visible_to(&self, by: Actor) -> bool {
        self.stage != SaleStage::Draft || (self.is_staff(by) && !self.is_cancelled)
    }

    pub(super) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<Done, Rejection> {
        use Command::{Cancel, Credit, Note, Publish, RunLot, SetLimit, SetLots, SetSale};

        if command.is_for_staff() {
            self.check_staff(by)?;
        }
        match command {
            SetSale(set) => self
                .set_terms(context, by.user, *set.terms)
                .map(|()| head(self)),
            SetLots(set) => self.set_lots(context, by.user, set.lots).map(Done::Lots),
            Publish(_) => self.publish(context).map(|()| head(self)),
            Cancel(_) => self.cancel(context, by.user).map(|()| head(self)),
            RunLot(request) => self
                .run_lot(context, request)
                .map(|()| lot(self, request.lot)),
            SetLimit(set) => self.set_limit(context, set).map(Done::Paddle),
            Command::Enrol(enrol) => self.enrol(context, by.user, enrol).map(Done::Paddle),
            Command::Bid(bid) => self.bid(context, by.user, bid).map(Done::Bid),
            Command::WithdrawBid(request) => self
                .withdraw_bid(context, by, request)
                .map(|()| lot(self, request.lot)),
            Command::Watch(request) => self
                .watch(by.user, request)
                .map(|()| lot(self, request.lot)),
            Command::AnswerOffer(answer) => {
                let number = answer.lot;
                self.answer_offer(context, by.user, answer)
                    .map(|()| lot(self, number))
            }
            Command::Pay(request) => self
                .pay(context, by.user, request)
                .map(|it| invoice(self, it)),
            Command::Correct(request) => self
                .correct_invoice(context, by, request)
                .map(|it| invoice(self, it)),
            Credit(request) => self
                .credit_invoice(context, by, &request)
                .map(|it| invoice(self, it)),
            Command::Review(request) => {
                check_queues(context)?;
                self.review(context, request.payment_id);
                Ok(head(self))
            }
            Note(note) if note.is_reversal => self
                .reverse_note(context, by.user, &note)
                .map(|it| invoice(self, it)),
            Note(note) => self.annotate(context, note).map(|it| invoice(self, it)),
            command => self.apply_back_office(context, by, command),
        }
    }

    /// Applies the commands for corrections, bookkeeping and live lots.
    fn apply_back_office(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<Done, Rejection> {
        match command {
            Command::ChangeBuyer(request) => self
                .change_buyer(context, by, request)
                .map(|it| lot(self, it)),
            Command::SellLot(request) => self
                .sell_lot(context, by.user, request)
                .map(|it| lot(self, it)),
            Command::EnterWrittenBid(request) => self
                .enter_written_bid(context, by.user, request)
                .map(Done::Bid),
            Command::InvoicePaddle(request) => self
                .invoice_paddle(context, by.user, request.paddle)
                .map(|it| invoice(self, it)),
            Command::EditLots(request) => {
                self.edit_lots(context, by.user, &request).map(Done::Edited)
            }
            Command::Postpone(request) => self
                .postpone(context, by.user, request)
                .map(|()| head(self)),
            Command::Offer(request) => self
                .offer_passed_lot(context, by.user, request)
                .map(|()| lot(self, request.lot)),
            Command::RecordPayment(request) => {
                let number = request.number;
                self.record_payment(context, by.user, request)
                    .map(|()| invoice(self, number))
            }
            Command::UseDeposit(request) if request.is_reversal => self
                .reverse_deposit(context, by, request.number)
                .map(|()| invoice(self, request.number)),
            Command::UseDeposit(request) => self
                .use_deposit(context, by, request.number)
                .map(|()| invoice(self, request.number)),
            Command::SetDueDate(request) => self
                .set_due_date(context, by.user, request)
                .map(|()| invoice(self, request.number)),
            Command::SetExemption(request) => self
                .set_exemption(context, by.user, request)
                .map(|()| Done::Paddle(self.paddle(request.paddle))),
            Command::SetConsignors(request) => self
                .set_consignors(context, by.user, &request)
                .map(Done::Consignors),
            Command::IssueStatements(request) => self
                .issue_statements(context, &request.codes)
                .map(Done::Statements),
            Command::MarkSellersPaid(request) => self
                .mark_sellers_paid(context, by.user, &request)
                .map(Done::Consignors),
            Command::RunRing(request) => self
                .run_ring(context, by.user, request)
                .map(Box::new)
                .map(Done::Ring),
            Command::Announce(request) => self.announce(context, request).map(Done::Notices),
            Command::SetStream(request) => self.set_stream(context, request).map(Done::Notices),
            Command::LogRecording(request) => self
                .log_recording(context, by, request)
                .map(Box::new)
                .map(Done::Recorded),
            Command::BidLive(bid) => self.bid_live(context, by.user, bid).map(Done::LiveBid),
            Command::RegisterFloorBidder(request) => self
                .register_floor_bidder(context, by.user, request)
                .map(Done::Paddle),
            // Only the commands that create a sale are left.
            _ => invalid("sale_id", "it is in use"),
        }
    }

    fn records(&self, page: &mut RecordPage<Record>) {
        page.add(|| Record::SaleSet(self.sale_record()));
        for (number, lot) in (1..).zip(&self.lots) {
            page.add(|| Record::LotListed(self.lot_record(number)));
            if self.stage != SaleStage::Draft {
                let sale_id = self.sale_id;
                page.add(|| {
                    Record::LotStands(LotStatus {
                        sale_id,
                        now: self.lot_now(number),
                    })
                });
            }
            if let Some(settlement) = lot.settlement {
                page.add(|| Record::Settlement(settlement));
            }
        }
        for paddle in self.paddles.values() {
            page.add(|| Record::Paddle(self.paddle(*paddle)));
        }
        for stored_invoice in &self.invoices {
            page.add(|| Record::Invoice(stored_invoice.invoice.clone()));
        }
        for stored in &self.statements {
            page.add(|| Record::Statement(stored.statement.clone()));
        }
        for (consignor, account) in (1..).zip(&self.consignors) {
            for number in 1..=account.payouts.len() as u32 {
                page.add(|| Record::Payout(self.payout(consignor, number)));
            }
        }
    }
}

impl Domain for SaleroomDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        for (sale_id, sale) in self.slots.get_mut(slot) {
            let Named(sale) = Arc::make_mut(sale);
            sale.rebuild_derived();
            self.ids.insert(*sale_id);
            self.due
                .extend(sale.next_deadline().map(|at| (at, *sale_id)));
        }
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let sale = self.slots.get(slot).and_then(|sales| sales.get(&entity));
        sale.map_or(0, |sale| sale.0.bytes())
    }

    fn large_entities(&self, slot: Slot) -> Vec<Uuid> {
        ids_in(self.slots.get(slot), |id| *id)
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.sales_from(Uuid::nil()).try_for_each(|sale| {
            let violation = |problem| format!("sale {}: {problem}", sale.sale_id);
            sale.check_invariants().map_err(violation)
        })
    }
}

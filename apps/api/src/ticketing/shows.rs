//! Calls for listing, editing and running events, and for artists.

use std::collections::BTreeSet;

use app_api_core::calls::context::new_id;
use app_api_core::calls::{
    DomainResult, as_caller, basic_command, basic_command_with, command, command_with,
    fingerprint_of, forward, query, query_all, query_entity, query_with, refused,
};
use app_api_core::meters;
use app_api_core::protocol::body::SectionBody;
use app_api_core::roles::SELLERS;
use app_api_core::ticketing::code_quota::PRICE_CODE_QUOTA;
use app_api_core::ticketing::hall;
use app_api_core::ticketing::shared_codes::{Retries, is_used_up};
use app_api_core::{ContextExt, CoreExt};
use app_rules::accounts::person::BuyerName;
use app_rules::domains::{self, Command};
use app_rules::ticketing::box_office::{self, SeatRequest, seat_count};
use app_rules::ticketing::order::{
    self, ChoosePrices, CounterOrder, CounterSale, HoldPrices, MoveTicket, TicketTransferred,
};
use app_rules::ticketing::show::{
    AboutArtist, Answer, Artist, ArtistQuery, ArtistsQuery, DeleteEvent, Displaced, EditHall,
    EventDeleted, EventFigures, EventFiguresQuery, EventOffice, HallEdit, HallEffect,
    HoldPricesQuery, KeepArtist, LIST_ROWS_MAX, OfficeQuery, PaidBy, Right, SeatChange, SeatGroup,
    Show, ShowLine, ShowQuery, ShowsQuery, TicketInvoice, TicketInvoiceQuery,
};
use app_rules::{EventId, Named, UserId, fold};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, Owner, PublicByDefault};
use gateway::calls::operation::derived_id;
use gateway::calls::{Call, CallContext, Cost};
use gateway::grid::scatter::{Partial, first};
use gateway::quotas::Quota;
use grid::Read;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::added_dates::add_date;
use super::commands::{check_prices, prices_of};
use super::invoices::invoice_order;
use super::order_search::{find_orders, names};
use super::ownership::{edit_event, list_shows, office};
use super::{dry_runs, large_halls, till};
use crate::accounts::store;
use crate::calls::guards::Guard;

/// The longest edit of an event, in bytes.
const EDIT_BYTES_MAX: usize = 256 << 10;

/// An event names its own staff, so their calls need no role in the token.
pub(crate) fn calls() -> Vec<Call> {
    let showing = [
        query::<ShowQuery, Show>("show", "/v1/shows/one", PublicByDefault),
        query_with("shows", "/v1/shows", PublicByDefault, list).rate_cost(Cost::AllPartitions),
        query::<ArtistQuery, Artist>("artist", "/v1/artist", PublicByDefault),
        query_with("artists", "/v1/artists", PublicByDefault, artists)
            .rate_cost(Cost::AllPartitions),
    ];
    let editing = [
        query_with("event_office", "/v1/shows/office", LoggedIn, with_people),
        basic_command_with("find_event_staff", "/v1/shows/find-staff", find_staff)
            .rate_cost(Cost::AllPartitions),
        command::<DeleteEvent, EventDeleted>("delete_event", "/v1/shows/delete", LoggedIn)
            .quota(Quota::Commands),
        basic_command_with("edit_event", "/v1/shows/edit", edit_event)
            .guarded(&Guard::Event(None))
            .body_limit(EDIT_BYTES_MAX),
        // A hall may be as large as the settings allow.
        basic_command_with("edit_hall", "/v1/shows/hall", edit_hall)
            .guarded(&Guard::Event(Some(Right::Edit)))
            .body_limit(usize::MAX)
            .rate_cost(Cost::AllPartitions),
        command_with("add_date", "/v1/shows/add-date", SELLERS, add_date)
            .quota(Quota::Each(meters::DRAFTS)),
        command_with("set_artist", "/v1/artists/set", SELLERS, set_artist)
            .quota(Quota::Each(meters::DRAFTS))
            .body_limit(EDIT_BYTES_MAX),
    ];
    let running = [
        query::<EventFiguresQuery, EventFigures>("event_figures", "/v1/shows/figures", LoggedIn)
            .rate_cost(Cost::AllPartitions),
        query_with("find_orders", "/v1/shows/orders", LoggedIn, find_orders)
            .rate_cost(Cost::AllPartitions),
        basic_command_with("sell_at_counter", "/v1/shows/counter", sell_at_counter),
        basic_command::<MoveTicket, TicketTransferred>("move_ticket", "/v1/tickets/move"),
        command_with(
            "send_tickets",
            "/v1/tickets/send",
            LoggedIn,
            super::resending::send_tickets,
        )
        .quota(Quota::Each(meters::MAILS)),
    ];
    let buying = [
        query::<HoldPricesQuery, HoldPrices>("hold_prices", "/v1/orders/prices", LoggedIn),
        command_with(
            "choose_prices",
            "/v1/orders/choose-prices",
            LoggedIn,
            choose_prices,
        )
        .quota(PRICE_CODE_QUOTA)
        .draining(),
        command_with(
            "invoice_order",
            "/v1/orders/invoice",
            LoggedIn,
            invoice_order,
        )
        .quota(Quota::Each(meters::RECORDS)),
        query::<TicketInvoiceQuery, TicketInvoice>("ticket_invoice", "/v1/orders/invoice", Owner),
    ];
    let calls = showing.into_iter().chain(editing).chain(running);
    calls.chain(buying).collect()
}

/// Events, ordered by time.
#[derive(Debug, Serialize, JsonSchema)]
struct ShowList {
    shows: Vec<ShowLine>,
}

async fn list(
    context: CallContext<'_>,
    (): (),
    filter: ShowsQuery,
) -> Result<Partial<ShowList>, Failure> {
    let all = list_shows(context, filter);
    let order = |line: &ShowLine| (filter.sort_key(line.starts_at), line.event_id);
    let mut all = all.await?.map(|all| first(all, filter.page_size(), order));
    for line in all.list.iter_mut().filter(|line| line.time_zone.is_none()) {
        line.time_zone = context.shared.core().time_zone_name();
    }
    Ok(all.map(|shows| ShowList { shows }))
}

/// Artists, ordered by name.
#[derive(Debug, Serialize, JsonSchema)]
struct ArtistList {
    artists: Vec<Artist>,
}

async fn artists(
    context: CallContext<'_>,
    (): (),
    filter: ArtistsQuery,
) -> Result<Partial<ArtistList>, Failure> {
    let all = query_all(context, filter.into(), |answer| match answer {
        domains::Answer::Show(Answer::Artists(artists)) => Some(artists),
        _ => None,
    });
    Ok(all.await?.map(|all| ArtistList {
        artists: first(all, LIST_ROWS_MAX, |artist| {
            (fold(&artist.about.name), artist.artist_id)
        }),
    }))
}

/// Create or edit an artist.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetArtist {
    /// The artist to edit. Omit it to create one.
    artist_id: Option<Uuid>,
    /// The version that the editor has seen. A newer version is not overwritten.
    version: Option<u32>,
    /// The artist's complete description.
    about: AboutArtist,
}

async fn set_artist(context: CallContext<'_>, (): (), sent: SetArtist) -> DomainResult<Artist> {
    let artist_id = match sent.artist_id {
        // Clients must not choose the ID of a new artist.
        Some(artist_id) => query_entity(context, artist_id, ArtistQuery { artist_id }.into())
            .await
            .map(|_| artist_id)?,
        None => new_id(context, b"artist").await?,
    };
    let command = Command::from(KeepArtist {
        artist_id,
        version: sent.version,
        about: sent.about,
    });
    forward(context, command).await
}

/// An event as its host and staff see it.
#[derive(Debug, Serialize, JsonSchema)]
struct OfficeWithPeople {
    #[serde(flatten)]
    office: EventOffice,
    /// The event's staff and the users in its activity log, if they have a profile.
    people: Vec<BuyerName>,
}

async fn with_people(
    context: CallContext<'_>,
    (): (),
    filter: OfficeQuery,
) -> Result<Partial<OfficeWithPeople>, Failure> {
    let office = office(context, filter.event_id, None).await?;
    let staff = office
        .terms
        .iter()
        .flat_map(|terms| &terms.staff)
        .map(|member| member.user);
    let people: BTreeSet<UserId> = staff
        .chain(office.deeds.iter().map(|deed| deed.by))
        .collect();
    let mut people = names(context, people, "").await?;
    // Adding a user to the staff must not reveal their email address.
    people.list.iter_mut().for_each(|it| it.mail = None);
    Ok(people.map(|people| OfficeWithPeople { office, people }))
}

/// Find an account to add to an event's staff. For the event's host and managers.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FindStaff {
    /// The event's ID.
    event_id: EventId,
    /// The account's user ID, email address, phone number or login name.
    who: String,
}

async fn find_staff(
    context: CallContext<'_>,
    (): (),
    FindStaff { event_id, who }: FindStaff,
) -> Result<BuyerName, Failure> {
    office(context, event_id, Some(Right::Own)).await?;
    let user = store::user_named(context.shared, &who).await?;
    let name = names(context, [user], "")
        .await?
        .list
        .pop()
        .and_then(|person| person.name);
    Ok(BuyerName {
        user,
        name,
        mail: None,
    })
}

/// Edit an event's hall, applying `replace`, `add` and `changes` in that order. Buyers keep their seats and prices, unless a
/// seat is removed.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeHall {
    /// The event's ID.
    event_id: EventId,
    /// The version that the editor has seen. A newer version is not overwritten.
    version: Option<u32>,
    /// A new hall. Seats with the same labels keep their holders; all other seats are removed.
    replace: Option<Vec<SectionBody>>,
    /// New sections, and new rows and seats for existing sections.
    #[serde(default)]
    add: Vec<SectionBody>,
    /// Changes to the seats that exist after `replace` and `add`.
    #[serde(default)]
    changes: Vec<SeatChange>,
    /// How to treat tickets whose seats are removed.
    #[serde(default)]
    buyers: Displaced,
    /// Report the effect without changing anything.
    #[serde(default)]
    dry_run: bool,
    /// Reject the edit if it would remove the seats of more tickets than this.
    tickets_max: Option<u32>,
    /// The reason for the edit, shown to other staff.
    note: Option<String>,
}

async fn edit_hall(context: CallContext<'_>, (): (), sent: ChangeHall) -> DomainResult<HallEffect> {
    let event_id = sent.event_id;
    // Checked here as well, so that an unauthorised caller's hall never reaches the log.
    office(context, event_id, Some(Right::Edit)).await?;
    let currency = context.grid().event_currency(event_id).await?;
    let edit = HallEdit {
        replace: sent
            .replace
            .map(|sections| hall::sections(sections, currency))
            .transpose()?,
        add: hall::sections(sent.add, currency)?,
        changes: sent.changes,
    };
    let changed = edit
        .changes
        .iter()
        .filter_map(|change| Some(change.price?.minor));
    let prices = prices_of(edit.replace.as_deref().unwrap_or_default()).chain(prices_of(&edit.add));
    check_prices(context.shared, currency, prices.chain(changed))?;
    let command = EditHall {
        event_id,
        version: sent.version,
        edit,
        buyers: sent.buyers,
        dry_run: sent.dry_run,
        tickets_max: sent.tickets_max,
        note: sent.note,
    };
    if command.dry_run && dry_runs::are_queries(context) {
        return dry_runs::edit_hall(context, command).await;
    }
    prepare_if_large(context, &command).await?;
    as_caller(context, &context.canonical()?, command.into()).await
}

async fn prepare_if_large(context: CallContext<'_>, wanted: &EditHall) -> Result<(), Failure> {
    let (grid, caller, event_id) = (context.grid(), context.by.caller, wanted.event_id);
    let partition = grid.layout.partition_of(event_id.0);
    let query = box_office::Query::Event { event_id };
    let seats_now = match grid.query_box_office(partition, query, Read::Stale).await? {
        (box_office::Answer::Event(Some(event)), _) => event.seats as usize,
        _ => 0,
    };
    let HallEdit { replace, add, .. } = &wanted.edit;
    let seats_sent = seat_count(replace.as_deref().unwrap_or_default()) + seat_count(add);
    if !large_halls::is_large(grid, seats_now + seats_sent) {
        return Ok(());
    }
    let announced = app_rules::Command::Domain(Named(domains::Issued {
        by: caller.actor(),
        command: wanted.clone().into(),
    }));
    large_halls::prepare(grid, caller, event_id, &announced).await
}

/// Sell seats at the box office counter, at any time. One step holds them, records the payment and issues the tickets.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SellAtCounter {
    /// The event's ID.
    event_id: EventId,
    /// The seats to sell. Held-back seats can be named.
    wish: SeatRequest,
    /// The price groups of the seats.
    #[serde(default)]
    groups: Vec<SeatGroup>,
    /// The payment method: `cash` or `terminal`.
    way: PaidBy,
    /// The user who gets the tickets. Omit it for an anonymous buyer.
    buyer: Option<UserId>,
    /// Report the seats and prices without selling anything.
    #[serde(default)]
    dry_run: bool,
}

async fn sell_at_counter(
    context: CallContext<'_>,
    (): (),
    sent: SellAtCounter,
) -> DomainResult<CounterSale> {
    let event_id = sent.event_id;
    if sent.way == PaidBy::Cash && !till::takes_cash(context.shared) {
        return Err(refused(order::Rejection::NoCash {}.into()));
    }
    let anonymous = UserId(derived_id(context.by.key(context.grid())?, b"buyer"));
    let order = CounterOrder {
        event_id,
        wish: sent.wish,
        groups: sent.groups,
        buyer: sent.buyer.unwrap_or(anonymous),
        way: sent.way,
        dry_run: sent.dry_run,
    };
    let mut result = try_at_counter(context, order.clone()).await;
    if let Some(code) = order.wish.code.clone() {
        let mut retries = Retries::new(event_id, code, order.wish.seat_count());
        while is_used_up(&result)
            && let Some(retry) = retries.next(context).await?
        {
            result = try_at_counter(retry, order.clone()).await;
        }
    }
    result
}

async fn try_at_counter(
    context: CallContext<'_>,
    order: CounterOrder,
) -> DomainResult<CounterSale> {
    if order.dry_run && dry_runs::are_queries(context) {
        return dry_runs::sell_at_counter(context, order).await;
    }
    forward(context, order.into()).await
}

async fn choose_prices(
    context: CallContext<'_>,
    (): (),
    sent: ChoosePrices,
) -> DomainResult<HoldPrices> {
    let (event_id, hold_id, typed) = (sent.event_id, sent.hold_id, sent.code.clone());
    let command = Command::from(sent);
    let fingerprint = fingerprint_of(&command);
    let mut result = as_caller(context, &fingerprint, command.clone()).await;
    if !is_used_up(&result) {
        return result;
    }
    // The hold is gone if this request repeats one that replaced it. The retries then find the stored reply.
    let query = HoldPricesQuery { event_id, hold_id };
    let seats = match query_entity(context, event_id.0, query.into()).await {
        Ok(domains::Answer::Show(Answer::HoldPrices(prices))) => prices.seats,
        _ => Vec::new(),
    };
    if let Some(code) = typed.or_else(|| seats.first()?.code.clone()) {
        let mut retries = Retries::new(event_id, code, seats.len() as u32);
        while is_used_up(&result)
            && let Some(retry) = retries.next(context).await?
        {
            result = as_caller(retry, &fingerprint, command.clone()).await;
        }
    }
    result
}

//! Lists of archived entities, and of a user's part in them. A single archived entity is read by its usual call.

use app_api_core::auctions::queries::AuctionsQuery;
use app_api_core::auctions::views::{self, own_bid};
use app_api_core::calls::query_with;
use app_api_core::protocol::view::{AuctionView, EventView, OwnBidView, OwnTicketView};
use app_api_core::ticketing::event_details::event_with;
use app_api_core::ticketing::queries::EventsQuery;
use app_api_core::ticketing::signing::sign_all;
use app_api_core::ticketing::views::own_ticket;
use app_api_core::{ContextExt, CoreExt, convert};
use app_rules::archive::ended::Kind;
use app_rules::archive::pump_api::{
    ArchiveEntry, Listing, PumpRequest, PumpResponse, SaleListing, SaleScope, UserRecords,
};
use app_rules::auctions::saleroom::{OwnSales, SALES_LISTED_MAX, SaleHead};
use app_rules::desk::OwnRequestList;
use app_rules::ticketing::order::OwnOrders;
use app_rules::{LEVEL_SALE_ARCHIVING, Named};
use gateway::Failure;
use gateway::calls::{Call, CallContext, Cost, Permission};
use gateway::protocol::page::{After, FirstOnes, Limit, Page};
use schemars::JsonSchema;
use serde::Deserialize;

pub(crate) fn calls() -> Vec<Call> {
    let (all, own) = (Permission::PublicByDefault, Permission::Owner);
    let lists = [
        query_with("archived_events", "/v1/archive/events", all, events)
            .described_as("List archived events, ordered by ID."),
        query_with("archived_auctions", "/v1/archive/auctions", all, auctions)
            .described_as("List archived auctions, ordered by ID."),
        query_with("archived_sales", "/v1/archive/sales", all, sales)
            .described_as("List archived sales with lots, latest first. A page has at most 100."),
    ];
    let holdings = [
        query_with("archived_tickets", "/v1/me/archive/tickets", own, tickets)
            .described_as("List the caller's tickets for archived events, latest first."),
        query_with("archived_orders", "/v1/me/archive/orders", own, orders)
            .described_as("List the caller's orders for archived events, latest first."),
        query_with("archived_bids", "/v1/me/archive/bids", own, bids)
            .described_as("List the caller's bids in archived auctions, latest first."),
        query_with("archived_own_sales", "/v1/me/archive/sales", own, own_sales).described_as(
            "List the caller's paddles, lots and invoices in archived sales, latest first.",
        ),
        query_with(
            "archived_requests",
            "/v1/me/archive/requests",
            own,
            requests,
        )
        .described_as("List the caller's archived support requests, latest first."),
    ];
    let holdings = holdings.map(|call| call.logged_as("own_holdings"));
    let calls = lists.into_iter().chain(holdings);
    calls
        .map(|call| call.rate_cost(Cost::AllPartitions))
        .collect()
}

fn listing(kind: Kind, (limit, after): (Limit, &After)) -> Result<Listing, Failure> {
    Ok(Listing {
        kind,
        after: after.get()?,
        limit: limit.get() as u32,
        text: None,
        category: None,
        status: None,
    })
}

async fn list(
    context: CallContext<'_>,
    inquiry: PumpRequest,
) -> Result<Vec<Named<ArchiveEntry>>, Failure> {
    let grid = context.grid();
    match grid.inquire(&inquiry, grid.deadline()).await? {
        PumpResponse::Page(listed) => Ok(listed),
        _ => Err(Failure::unexpected("expected a list")),
    }
}

async fn events(
    context: CallContext<'_>,
    (): (),
    query: EventsQuery,
) -> Result<Page<EventView>, Failure> {
    let listing = Listing {
        text: query.q,
        ..listing(Kind::Event, (query.limit, &query.after))?
    };
    let listed = list(context, PumpRequest::List(listing)).await?.into_iter();
    let views = listed.filter_map(|Named(listed)| match listed {
        ArchiveEntry::Event(event, about) => Some(event_with(context.shared, *event, &about)),
        _ => None,
    });
    let limit = query.limit.get();
    let mut page = Page::of(views.collect(), limit, |event| event.event_id);
    // The list does not know an event's staff, who read an archived draft by its ID.
    if !context.by.caller.is_manager {
        page.items
            .retain(|event| event.show.as_ref().is_none_or(|card| !card.draft));
    }
    Ok(page)
}

async fn auctions(
    context: CallContext<'_>,
    (): (),
    query: AuctionsQuery,
) -> Result<Page<AuctionView>, Failure> {
    let status = query.status.as_deref().map(convert::status_from);
    let listing = Listing {
        text: query.q,
        category: query.category,
        status: status.transpose()?,
        ..listing(Kind::Auction, (query.limit, &query.after))?
    };
    let listed = list(context, PumpRequest::List(listing)).await?.into_iter();
    let views = listed.filter_map(|Named(listed)| match listed {
        ArchiveEntry::Auction(auction) => {
            Some(views::auction(*auction, context.by.hosting_viewer()))
        }
        _ => None,
    });
    let limit = query.limit.get();
    Ok(Page::of(views.collect(), limit, |lot| lot.auction_id))
}

/// The filter and page of a list of archived sales.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ArchivedSalesQuery {
    /// Only the sales that the caller runs, including the invoices of single auctions. A manager runs all sales.
    #[serde(default)]
    own: bool,
    #[serde(default)]
    limit: Limit,
    #[serde(default)]
    after: After,
}

async fn sales(
    context: CallContext<'_>,
    (): (),
    query: ArchivedSalesQuery,
) -> Result<Page<SaleHead>, Failure> {
    if context.grid().client.feature_level() < LEVEL_SALE_ARCHIVING {
        return Ok(Page::only(std::iter::empty()));
    }
    let by = context.by.caller.actor();
    let scope = match query.own {
        false => SaleScope::Public,
        true if by.is_manager => SaleScope::All,
        true => SaleScope::RunBy {
            user: by.user,
            as_host: !by.lacks_host_role,
            as_staff: !by.lacks_second_factor,
        },
    };
    let limit = query.limit.get().min(SALES_LISTED_MAX);
    let listing = SaleListing {
        scope,
        after: query.after.get()?,
        limit: limit as u32,
    };
    let listed = list(context, PumpRequest::Sales(listing))
        .await?
        .into_iter();
    let heads = listed.filter_map(|Named(listed)| match listed {
        ArchiveEntry::Sale(sale) => Some(sale.head),
        _ => None,
    });
    Ok(Page::of(heads.collect(), limit, |sale| sale.sale_id))
}

/// The first rows that `pick` selects from the caller's holdings.
async fn holdings_of<T>(
    context: CallContext<'_>,
    (kind, FirstOnes { limit }): (Kind, FirstOnes),
    pick: fn(UserRecords) -> Vec<T>,
) -> Result<impl Iterator<Item = T> + use<T>, Failure> {
    let inquiry = PumpRequest::UserRecords {
        person: context.by.user(),
        kind,
        limit: limit.get() as u32,
    };
    let grid = context.grid();
    // During an upgrade, older pumps cannot decode a new kind, and none of it is archived.
    let holdings = if grid.client.feature_level() < kind.since() {
        Vec::new()
    } else if let PumpResponse::UserRecords(holdings) =
        grid.inquire(&inquiry, grid.deadline()).await?
    {
        holdings
    } else {
        return Err(Failure::unexpected("expected holdings"));
    };
    let all = holdings.into_iter().flat_map(move |Named(one)| pick(one));
    Ok(all.take(limit.get()))
}

async fn tickets(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<Page<OwnTicketView>, Failure> {
    // Within an event in the order that they had while it was in memory.
    let by_id = |UserRecords { mut tickets, .. }| {
        tickets.sort_by_key(|own| own.ticket.ticket_id);
        tickets
    };
    let tickets = Vec::from_iter(holdings_of(context, (Kind::Event, list), by_id).await?);
    let signer = &context.shared.core().signer;
    let items = sign_all(signer, tickets, own_ticket).await?;
    Ok(Page { items, next: None })
}

async fn orders(context: CallContext<'_>, (): (), list: FirstOnes) -> Result<OwnOrders, Failure> {
    let orders = holdings_of(context, (Kind::Event, list), |holding| holding.orders).await?;
    let orders: Vec<_> = orders.collect();
    Ok(orders.into())
}

async fn bids(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<Page<OwnBidView>, Failure> {
    let bids = holdings_of(context, (Kind::Auction, list), |holding| holding.bids).await?;
    Ok(Page::only(bids.map(|own| own_bid(&own))))
}

async fn own_sales(context: CallContext<'_>, (): (), list: FirstOnes) -> Result<OwnSales, Failure> {
    let sales = holdings_of(context, (Kind::Sale, list), |holding| {
        Vec::from_iter(holding.sale)
    })
    .await?;
    Ok(OwnSales {
        sales: sales.map(|sale| *sale).collect(),
    })
}

async fn requests(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<OwnRequestList, Failure> {
    let requests = holdings_of(context, (Kind::Requests, list), |holding| holding.requests).await?;
    Ok(OwnRequestList {
        requests: requests.collect(),
    })
}

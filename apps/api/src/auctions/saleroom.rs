//! Calls for sales with lots and for reputations.

use app_api_core::ContextExt;
use app_api_core::auctions::bids::lot_bid_call;
use app_api_core::calls::context::new_sale_id;
use app_api_core::calls::{
    DomainResult, as_caller, basic_command, command, command_with, fingerprint_of, own_query,
    query, query_all, query_entity, query_partition, query_with, refused,
};
use app_api_core::grid::SaleKind;
use app_api_core::meters;
use app_api_core::roles::{BIDDERS, SELLERS};
use app_rules::archive::ended::Kind;
use app_rules::archive::pump_api::{ArchiveEntry, Listing, PumpRequest, PumpResponse};
use app_rules::auctions::auction::Status;
use app_rules::auctions::reputation::{
    self, DecideObjection, MARKS_LISTED_MAX, Mark, ObjectToMark, Reputation,
};
use app_rules::auctions::saleroom::{
    self, Answer, AnswerSecondOffer, CancelSale, Catalogue, CatalogueQuery, CorrectInvoice, Create,
    CreditInvoice, DrawsQuery, FindLots, FoundLots, InvoiceAuction, InvoiceStatus, InvoicesQuery,
    LotCost, LotCostQuery, LotNow, LotPage, LotQuery, LotsSet, NoteInvoice, OwnSale, OwnSaleQuery,
    OwnSales, Paddle, PaddlesQuery, PayInvoice, PromoterDraws, PublishSale, QueryKind,
    ReceiptSetup, RunLot, SALES_LISTED_MAX, SaleAccount, SaleAccountQuery, SaleHead, SaleInvoices,
    SaleList, SalePaddles, SaleTerms, SalesQuery, Search, SearchCursor, SetLimit, SetLots, SetSale,
    WatchLot, WithdrawLotBid,
};
use app_rules::domains::{self, Command, DomainQuery};
use app_rules::{LEVEL_RECEIPTS, Named};
use futures_util::TryFutureExt;
use gateway::Failure;
use gateway::auth::random_secret;
use gateway::calls::Permission::{LoggedIn, PublicByDefault, Staff};
use gateway::calls::{Call, CallContext, Cost};
use gateway::grid::scatter::{Partial, first};
use gateway::quotas::Quota;
use grid_core::PartitionId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{bidders, office};
use crate::accounts::managers;
use crate::calls::guards::Guard;

/// The longest terms or lots of one command, in bytes.
pub(super) const CATALOGUE_BYTES_MAX: usize = 256 << 10;
/// The most steps of one search in one partition, of 256 lots each.
const SEARCH_STEPS_MAX: usize = 256;
/// Archived single auctions that a search looks at.
const ARCHIVED_MAX: u32 = 200;

/// A sale names its own staff, so their calls need no role.
pub(crate) fn calls() -> Vec<Call> {
    let running = [
        command_with("create_sale", "/v1/saleroom/create", SELLERS, create)
            .quota(Quota::Each(meters::DRAFTS))
            .body_limit(CATALOGUE_BYTES_MAX),
        basic_command::<SetSale, SaleHead>("set_sale", "/v1/saleroom/set")
            .guarded(&Guard::Sale)
            .body_limit(CATALOGUE_BYTES_MAX),
        basic_command::<SetLots, LotsSet>("set_lots", "/v1/saleroom/set-lots")
            .guarded(&Guard::Sale)
            .body_limit(CATALOGUE_BYTES_MAX),
        basic_command::<PublishSale, SaleHead>("publish_sale", "/v1/saleroom/publish"),
        basic_command::<CancelSale, SaleHead>("cancel_sale", "/v1/saleroom/cancel"),
        basic_command::<RunLot, LotNow>("run_lot", "/v1/saleroom/run-lot"),
        basic_command::<SetLimit, Paddle>("set_limit", "/v1/saleroom/set-limit"),
        query_with("sale_paddles", "/v1/saleroom/paddles", LoggedIn, paddles)
            .rate_cost(Cost::AllPartitions),
        query::<InvoicesQuery, SaleInvoices>("sale_invoices", "/v1/saleroom/invoices", LoggedIn)
            .rate_cost(Cost::AllPartitions),
        query::<SaleAccountQuery, SaleAccount>("sale_account", "/v1/saleroom/account", LoggedIn)
            .rate_cost(Cost::AllPartitions),
    ];
    let browsing = [
        query_with("list_sales", "/v1/saleroom/sales", PublicByDefault, list)
            .rate_cost(Cost::AllPartitions),
        query_with("find_lots", "/v1/saleroom/find", PublicByDefault, find)
            .rate_cost(Cost::AllPartitions)
            .cached(),
        query::<CatalogueQuery, Catalogue>("catalogue", "/v1/saleroom/catalogue", PublicByDefault)
            .rate_cost(Cost::Entries)
            .cached(),
        query::<LotQuery, LotPage>("lot", "/v1/saleroom/lot", PublicByDefault),
        query::<LotCostQuery, LotCost>("lot_cost", "/v1/saleroom/cost", PublicByDefault),
        query::<DrawsQuery, PromoterDraws>("promoter_draws", "/v1/saleroom/draws", PublicByDefault)
            .rate_cost(Cost::AllPartitions),
    ];
    let bidding = [
        command_with(
            "register_to_bid",
            "/v1/saleroom/register",
            BIDDERS,
            bidders::register,
        )
        .quota(Quota::Each(meters::RECORDS)),
        lot_bid_call(),
        basic_command::<WithdrawLotBid, LotNow>("withdraw_lot_bid", "/v1/saleroom/withdraw-bid"),
        command::<WatchLot, LotNow>("watch_lot", "/v1/saleroom/watch", LoggedIn)
            .quota(Quota::Each(meters::RECORDS)),
        query::<OwnSaleQuery, OwnSale>("my_sale", "/v1/saleroom/mine", LoggedIn),
        query_with("my_sales", "/v1/saleroom/all-mine", LoggedIn, own)
            .described_as("List the sales in which the caller bids, watches or sells.")
            .rate_cost(Cost::AllPartitions),
    ];
    let paying = [
        query_with("invoice", "/v1/invoice", LoggedIn, office::invoice),
        command::<PayInvoice, InvoiceStatus>("pay_invoice", "/v1/invoices/pay", LoggedIn)
            .quota(Quota::Each(meters::PAYMENTS))
            .draining(),
        basic_command::<CorrectInvoice, InvoiceStatus>("correct_invoice", "/v1/invoices/correct"),
        basic_command::<CreditInvoice, InvoiceStatus>("credit_invoice", "/v1/invoices/credit"),
        basic_command::<NoteInvoice, InvoiceStatus>("note_invoice", "/v1/invoices/note"),
        command::<AnswerSecondOffer, LotNow>(
            "answer_second_offer",
            "/v1/saleroom/second-offer",
            BIDDERS,
        )
        .quota(Quota::Commands),
        command::<InvoiceAuction, SaleHead>("invoice_auction", "/v1/invoices/auction", SELLERS),
    ];
    let reputations = [
        own_query::<Reputation>("reputation", "/v1/reputation", LoggedIn, |user| {
            reputation::Query::Of { user }.into()
        }),
        command::<ObjectToMark, Mark>("object_to_mark", "/v1/reputation/object", LoggedIn)
            .quota(Quota::Each(meters::RECORDS)),
        query_with("objections", "/v1/reputation/objections", Staff, objections)
            .described_as("List the objections that await a manager's decision.")
            .rate_cost(Cost::AllPartitions),
        command::<DecideObjection, Mark>("decide_objection", "/v1/reputation/decide", Staff),
    ];
    let calls = running.into_iter().chain(browsing).chain(bidding);
    calls.chain(paying).chain(reputations).collect()
}

/// Create a draft of an auction sale with lots.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CreateSale {
    /// The sale's terms.
    terms: Box<SaleTerms>,
    /// Whether the sale gets a partition of its own, and nodes of its own while it is busy. Only for managers.
    #[serde(default)]
    dedicated: bool,
}

async fn create(
    context: CallContext<'_>,
    (): (),
    CreateSale { terms, dedicated }: CreateSale,
) -> DomainResult<SaleHead> {
    let sale_id = new_sale_id(context, SaleKind::Sale, dedicated).await?;
    let with_secrets = |seed, receipts| {
        Command::from(Create {
            sale_id,
            terms: terms.clone(),
            seed,
            receipts,
        })
    };
    let fingerprint = fingerprint_of(&with_secrets([0; 32], None));
    let client = &context.grid().client;
    let receipts = ReceiptSetup {
        secret: random_secret()?,
        grid: Uuid::from_u128(client.grid_id()),
    };
    let receipts = (client.feature_level() >= LEVEL_RECEIPTS).then_some(receipts);
    let command = with_secrets(random_secret()?, receipts);
    as_caller(context, &fingerprint, command).await
}

/// A sale knows which bidders acted as managers. This adds the accounts that have got the role since their last command.
async fn paddles(
    context: CallContext<'_>,
    (): (),
    filter: PaddlesQuery,
) -> Result<SalePaddles, Failure> {
    let answer = query_entity(context, filter.sale_id, filter.into()).await?;
    let domains::Answer::Saleroom(Answer::Paddles(mut page)) = answer else {
        return Err(Failure::unexpected("expected paddles"));
    };
    let is_bidder = |user| page.paddles.iter().any(|line| line.paddle.user == user);
    let managers = managers::among(context.grid(), is_bidder).await?;
    for line in &mut page.paddles {
        line.is_manager |= managers.contains(&line.paddle.user);
    }
    Ok(page)
}

fn sale_query(wanted: QueryKind) -> DomainQuery {
    saleroom::Query::from(wanted).into()
}

async fn list(
    context: CallContext<'_>,
    (): (),
    filter: SalesQuery,
) -> Result<Partial<SaleList>, Failure> {
    let query = sale_query(QueryKind::Sales {
        asked: filter.clone(),
    });
    let all = query_all(context, query, |answer| match answer {
        domains::Answer::Saleroom(Answer::Sales(list)) => Some(list.sales),
        _ => None,
    });
    Ok(all.await?.map(|all| SaleList {
        sales: first(all, filter.page_size(), |sale| {
            filter.sort_key(sale.last_end)
        }),
    }))
}

async fn own(context: CallContext<'_>, (): (), (): ()) -> Result<Partial<OwnSales>, Failure> {
    let query = sale_query(QueryKind::OwnSales {});
    let all = query_all(context, query, |answer| match answer {
        domains::Answer::Saleroom(Answer::OwnSales(own)) => Some(own.sales),
        _ => None,
    });
    Ok(all.await?.map(|all| OwnSales {
        sales: first(all, SALES_LISTED_MAX, |own| {
            std::cmp::Reverse(own.sale.last_end)
        }),
    }))
}

/// Reputation marks that their owners have disputed.
#[derive(Debug, Serialize, JsonSchema)]
struct Objections {
    /// At most 200, the oldest objection first.
    marks: Vec<Mark>,
}

async fn objections(
    context: CallContext<'_>,
    (): (),
    (): (),
) -> Result<Partial<Objections>, Failure> {
    let query = reputation::Query::Objections {}.into();
    let all = query_all(context, query, |answer| match answer {
        domains::Answer::Reputation(waiting) => Some(waiting.marks),
        _ => None,
    });
    Ok(all.await?.map(|all| Objections {
        marks: first(all, MARKS_LISTED_MAX, |mark| mark.objection.map(|it| it.at)),
    }))
}

async fn find(
    context: CallContext<'_>,
    (): (),
    wanted: FindLots,
) -> Result<Partial<FoundLots>, Failure> {
    let mut search = Search::new(&wanted).map_err(|rejection| refused(rejection.into()))?;
    let layout = context.grid().layout;
    let may_have = |partition: &PartitionId| {
        wanted
            .sale_id
            .is_none_or(|id| layout.partition_of(id) == *partition)
    };
    let searches = layout
        .iter()
        .filter(may_have)
        .map(|partition| search_partition(context, partition, &wanted).map_ok(|part| vec![part]));
    let mut parts = context.coverage.concat(searches).await?;
    for part in std::mem::take(&mut parts.list) {
        parts.is_partial |= part.is_partial;
        search.merge(part);
    }
    if wanted.ended && wanted.sale_id.is_none() {
        parts.is_partial |= !search_archive(context, &mut search, &wanted).await;
        parts.is_partial |= !search_archived_sales(context, &mut search, &wanted).await;
    }
    // `Partial` writes `is_partial`, which must not appear twice.
    Ok(parts.map(|_| FoundLots {
        is_partial: false,
        ..search.page()
    }))
}

/// Searches a partition in steps, so that bids are applied between them.
async fn search_partition(
    context: CallContext<'_>,
    partition: PartitionId,
    wanted: &FindLots,
) -> Result<FoundLots, Failure> {
    let mut search = Search::new(wanted).map_err(|rejection| refused(rejection.into()))?;
    let mut next = Some(SearchCursor::Sale(wanted.sale_id.unwrap_or_default(), 0));
    for _ in 0..SEARCH_STEPS_MAX {
        let Some(from) = next else {
            break;
        };
        let query = sale_query(QueryKind::Find {
            asked: Box::new(wanted.clone()),
            from,
        });
        let domains::Answer::Saleroom(Answer::Found(part, further)) =
            query_partition(context, partition, query).await?
        else {
            return Err(Failure::unexpected("expected the result of a lot search"));
        };
        search.merge(part);
        next = further;
    }
    Ok(FoundLots {
        is_partial: next.is_some(),
        ..search.into_partial()
    })
}

/// The database tolerates no typos, and is skipped while it is down. Returns whether all archived auctions were searched.
async fn search_archive(
    context: CallContext<'_>,
    search: &mut Search<'_>,
    wanted: &FindLots,
) -> bool {
    let inquiry = PumpRequest::List(Listing {
        kind: Kind::Auction,
        after: None,
        limit: ARCHIVED_MAX,
        text: wanted.q.clone(),
        category: None,
        status: Some(Status::Ended),
    });
    let grid = context.grid();
    let deadline = context.coverage.deadline(grid);
    let Ok(PumpResponse::Page(listed)) = grid.inquire(&inquiry, deadline).await else {
        return false;
    };
    for Named(one) in &listed {
        if let ArchiveEntry::Auction(auction) = one {
            search.consider_auction(auction);
        }
    }
    listed.len() < ARCHIVED_MAX as usize
}

/// Like [`search_archive`], for sales with lots.
async fn search_archived_sales(
    context: CallContext<'_>,
    search: &mut Search<'_>,
    wanted: &FindLots,
) -> bool {
    let grid = context.grid();
    let inquiry = PumpRequest::FindLots(Named(Box::new(wanted.clone())));
    if grid.client.feature_level() < Kind::Sale.since() {
        return true;
    }
    let deadline = context.coverage.deadline(grid);
    let Ok(PumpResponse::Lots(Named(found))) = grid.inquire(&inquiry, deadline).await else {
        return false;
    };
    let is_complete = !found.is_partial;
    search.merge(found);
    is_complete
}

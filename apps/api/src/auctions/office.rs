//! Calls for a sale's office: corrections, recorded payments, consignors and their statements.

use std::collections::{BTreeMap, BTreeSet};

use app_api_core::ContextExt;
use app_api_core::calls::{basic_command, basic_command_with, query_entity, query_with};
use app_rules::auctions::saleroom::{
    self, Answer, Catalogue, CatalogueQuery, ChangeBuyer, ConsignorNumbers, ConsignorsQuery,
    CorrectionsQuery, EditLots, EnterWrittenBid, InvoicePaddle, InvoicePage, InvoiceQuery,
    InvoiceStatus, IssueStatements, LotBidTaken, LotNow, LotsEdited, MarkSellersPaid, OfferLot,
    Paddle, PostponeSale, QueryKind, RecordPayment, SaleConsignors, SaleCorrections, SaleHead,
    SellLot, SetConsignors, SetDueDate, SetExemption, StatementPage, StatementQuery,
    StatementsIssued, UseDeposit,
};
use app_rules::domains::{self, DomainQuery};
use app_rules::{LEVEL_CONSIGNMENT, UserId};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use gateway::Failure;
use gateway::calls::Permission::LoggedIn;
use gateway::calls::{Call, CallContext, Cost};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::saleroom::CATALOGUE_BYTES_MAX;
use crate::accounts::{profile, store};
use crate::calls::guards::Guard;

/// The profiles that one request reads at a time.
const PROFILES_IN_FLIGHT_MAX: usize = 16;

pub(crate) fn calls() -> Vec<Call> {
    let large = |call: Call| call.guarded(&Guard::Sale).body_limit(CATALOGUE_BYTES_MAX);
    vec![
        large(basic_command::<EditLots, LotsEdited>(
            "edit_lots",
            "/v1/saleroom/edit-lots",
        )),
        basic_command::<PostponeSale, SaleHead>("postpone_sale", "/v1/saleroom/postpone"),
        basic_command::<OfferLot, LotNow>("offer_lot", "/v1/saleroom/offer-lot"),
        basic_command::<ChangeBuyer, LotNow>("change_buyer", "/v1/saleroom/change-buyer"),
        basic_command::<SellLot, LotNow>("sell_lot", "/v1/saleroom/sell-lot"),
        basic_command::<EnterWrittenBid, LotBidTaken>(
            "enter_written_bid",
            "/v1/saleroom/enter-written-bid",
        ),
        basic_command::<InvoicePaddle, InvoiceStatus>(
            "invoice_paddle",
            "/v1/invoices/invoice-paddle",
        ),
        query_with(
            "sale_corrections",
            "/v1/saleroom/corrections",
            LoggedIn,
            corrections,
        ),
        basic_command::<RecordPayment, InvoiceStatus>(
            "record_payment",
            "/v1/invoices/record-payment",
        ),
        basic_command::<UseDeposit, InvoiceStatus>("use_deposit", "/v1/invoices/use-deposit"),
        basic_command::<SetDueDate, InvoiceStatus>("set_due_date", "/v1/invoices/set-due-date"),
        basic_command::<SetExemption, Paddle>("set_exemption", "/v1/saleroom/set-exemption"),
        large(basic_command::<SetConsignors, ConsignorNumbers>(
            "set_consignors",
            "/v1/saleroom/set-consignors",
        )),
        query_with(
            "sale_consignors",
            "/v1/saleroom/consignors",
            LoggedIn,
            consignors,
        )
        .rate_cost(Cost::AllPartitions),
        basic_command::<IssueStatements, StatementsIssued>(
            "issue_statements",
            "/v1/saleroom/issue-statements",
        ),
        query_with("statement", "/v1/saleroom/statement", LoggedIn, statement),
        large(basic_command::<MarkSellersPaid, ConsignorNumbers>(
            "mark_sellers_paid",
            "/v1/saleroom/mark-sellers-paid",
        )),
        query_with("sale_people", "/v1/saleroom/people", LoggedIn, people)
            .rate_cost(Cost::AllPartitions),
        basic_command_with("find_sale_user", "/v1/saleroom/find-user", find_user),
    ]
}

/// Rejects a query that a node of the previous release would not understand.
pub(super) fn check_feature_level(context: CallContext<'_>) -> Result<(), Failure> {
    let grid = context.grid();
    grid.require(LEVEL_CONSIGNMENT, "consignors and corrections")
}

/// Queries a sale with the caller's rights.
pub(super) async fn query_sale(
    context: CallContext<'_>,
    query: DomainQuery,
) -> Result<Answer, Failure> {
    match query_entity(context, query.entity(context.by.user()), query).await? {
        domains::Answer::Saleroom(answer) => Ok(answer),
        _ => Err(Failure::unexpected("expected a sale")),
    }
}

pub(super) async fn catalogue_page(
    context: CallContext<'_>,
    sale_id: Uuid,
    skip: u32,
    limit: u32,
) -> Result<Catalogue, Failure> {
    let query = CatalogueQuery {
        sale_id,
        section: None,
        unfinished: false,
        skip,
        limit: Some(limit),
    };
    match query_sale(context, query.into()).await? {
        Answer::Catalogue(page) => Ok(*page),
        _ => Err(Failure::unexpected("expected a catalogue")),
    }
}

/// Gives sellers with an account the names from their profiles, unless the staff has entered names.
async fn add_names(
    context: CallContext<'_>,
    mut sellers: Vec<(Option<UserId>, &mut Option<String>)>,
) -> Result<(), Failure> {
    sellers.retain(|(_, name)| name.is_none());
    let users: BTreeSet<UserId> = sellers.iter().filter_map(|(user, _)| *user).collect();
    let grid = context.grid();
    let names = stream::iter(users)
        .map(|user| async move { profile::of(grid, user).await.map(|it| (user, it.name)) });
    let names: BTreeMap<_, _> = names.buffered(PROFILES_IN_FLIGHT_MAX).try_collect().await?;
    for (user, name) in sellers {
        *name = user.and_then(|user| names.get(&user)?.clone());
    }
    Ok(())
}

pub(super) async fn invoice(
    context: CallContext<'_>,
    (): (),
    query: InvoiceQuery,
) -> Result<InvoicePage, Failure> {
    let Answer::Invoice(mut page) = query_sale(context, query.into()).await? else {
        return Err(Failure::unexpected("expected an invoice"));
    };
    let sellers = page
        .sellers
        .iter_mut()
        .map(|seller| (seller.user, &mut seller.name));
    add_names(context, sellers.collect()).await?;
    Ok(*page)
}

async fn corrections(
    context: CallContext<'_>,
    (): (),
    query: CorrectionsQuery,
) -> Result<SaleCorrections, Failure> {
    check_feature_level(context)?;
    match query_sale(context, query.into()).await? {
        Answer::Corrections(corrections) => Ok(corrections),
        _ => Err(Failure::unexpected("expected corrections")),
    }
}

async fn consignors(
    context: CallContext<'_>,
    (): (),
    query: ConsignorsQuery,
) -> Result<SaleConsignors, Failure> {
    check_feature_level(context)?;
    let Answer::Consignors(mut page) = query_sale(context, query.into()).await? else {
        return Err(Failure::unexpected("expected consignors"));
    };
    let sellers = page
        .consignors
        .iter_mut()
        .map(|line| (line.user, &mut line.details.name));
    add_names(context, sellers.collect()).await?;
    Ok(page)
}

async fn statement(
    context: CallContext<'_>,
    (): (),
    query: StatementQuery,
) -> Result<StatementPage, Failure> {
    check_feature_level(context)?;
    let Answer::Statement(mut page) = query_sale(context, query.into()).await? else {
        return Err(Failure::unexpected("expected a statement"));
    };
    add_names(context, vec![(page.user, &mut page.details.name)]).await?;
    Ok(*page)
}

/// Get the names of a sale's host, staff and sellers with an account, as its staff.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SalePeopleQuery {
    /// The ID of the sale.
    sale_id: Uuid,
}

/// The users whom a sale's office names.
#[derive(Debug, Serialize, JsonSchema)]
struct SalePeople {
    /// The host, the staff, the authors of the latest corrections, and at most 500 sellers.
    people: Vec<NamedUser>,
}

/// A user with the name from their profile.
#[derive(Debug, Serialize, JsonSchema)]
struct NamedUser {
    /// The user's ID.
    user: UserId,
    /// The user's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

async fn users_of(context: CallContext<'_>, sale_id: Uuid) -> Result<Vec<UserId>, Failure> {
    check_feature_level(context)?;
    let query = saleroom::Query::from(QueryKind::People { sale_id });
    match query_sale(context, query.into()).await? {
        Answer::People(users) => Ok(users),
        _ => Err(Failure::unexpected("expected a sale's users")),
    }
}

async fn people(
    context: CallContext<'_>,
    (): (),
    query: SalePeopleQuery,
) -> Result<SalePeople, Failure> {
    let users = users_of(context, query.sale_id).await?.into_iter();
    let mut people: Vec<_> = users.map(|user| NamedUser { user, name: None }).collect();
    let names = people.iter_mut().map(|it| (Some(it.user), &mut it.name));
    add_names(context, names.collect()).await?;
    Ok(SalePeople { people })
}

/// Find an account to name as a sale's staff or as a seller. For the sale's staff.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FindSaleUser {
    /// The ID of the sale.
    sale_id: Uuid,
    /// The account's user ID, email address, phone number or login name.
    who: String,
}

async fn find_user(
    context: CallContext<'_>,
    (): (),
    sent: FindSaleUser,
) -> Result<NamedUser, Failure> {
    // Only the sale's staff gets this list.
    users_of(context, sent.sale_id).await?;
    let user = store::user_named(context.shared, &sent.who).await?;
    let name = profile::of(context.grid(), user).await?.name;
    Ok(NamedUser { user, name })
}

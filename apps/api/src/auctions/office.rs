//! Calls for a sale's office: corrections, recorded payments, consignors and their statements.

use std::collections::{BTreeMap, BTreeSet};

use app_api_core::ContextExt;
use app_api_core::calls::{command, command_with, query_entity, query_with};
use app_rules::auctions::saleroom::{
    self, Answer, ChangeBuyer, ConsignorNumbers, ConsignorsQuery, CorrectionsQuery, EditLots,
    EnterWrittenBid, InvoicePaddle, InvoicePage, InvoiceQuery, InvoiceStatus, IssueStatements,
    LotBidTaken, LotNow, LotsEdited, MarkSellersPaid, OfferLot, Paddle, PostponeSale, QueryKind,
    RecordPayment, SaleConsignors, SaleCorrections, SaleHead, SellLot, SetConsignors, SetDueDate,
    SetExemption, StatementPage, StatementQuery, StatementsIssued, UseDeposit,
};
use app_rules::domains::{self, DomainQuery};
use app_rules::{LEVEL_CONSIGNMENT, UserId};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use gateway::Failure;
use gateway::calls::Permission::Known;
use gateway::calls::{Call, CallContext, Price};
use gateway::quotas::Quota;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::saleroom::CATALOGUE_BYTES_MAX;
use crate::accounts::{profile, store};
use crate::calls::guards::Guard;

/// The profiles that one request reads at a time.
const PROFILES_IN_FLIGHT_MAX: usize = 16;

pub(crate) fn calls() -> Vec<Call> {
    let large = |call: Call| call.guarded(&Guard::Sale).at_most(CATALOGUE_BYTES_MAX);
    vec![
        large(
            command::<EditLots, LotsEdited>("edit_lots", "/v1/saleroom/edit-lots", Known)
                .quota(Quota::Commands),
        ),
        command::<PostponeSale, SaleHead>("postpone_sale", "/v1/saleroom/postpone", Known)
            .quota(Quota::Commands),
        command::<OfferLot, LotNow>("offer_lot", "/v1/saleroom/offer-lot", Known)
            .quota(Quota::Commands),
        command::<ChangeBuyer, LotNow>("change_buyer", "/v1/saleroom/change-buyer", Known)
            .quota(Quota::Commands),
        command::<SellLot, LotNow>("sell_lot", "/v1/saleroom/sell-lot", Known)
            .quota(Quota::Commands),
        command::<EnterWrittenBid, LotBidTaken>(
            "enter_written_bid",
            "/v1/saleroom/enter-written-bid",
            Known,
        )
        .quota(Quota::Commands),
        command::<InvoicePaddle, InvoiceStatus>(
            "invoice_paddle",
            "/v1/invoices/invoice-paddle",
            Known,
        )
        .quota(Quota::Commands),
        query_with(
            "sale_corrections",
            "/v1/saleroom/corrections",
            Known,
            corrections,
        ),
        command::<RecordPayment, InvoiceStatus>(
            "record_payment",
            "/v1/invoices/record-payment",
            Known,
        )
        .quota(Quota::Commands),
        command::<UseDeposit, InvoiceStatus>("use_deposit", "/v1/invoices/use-deposit", Known)
            .quota(Quota::Commands),
        command::<SetDueDate, InvoiceStatus>("set_due_date", "/v1/invoices/set-due-date", Known)
            .quota(Quota::Commands),
        command::<SetExemption, Paddle>("set_exemption", "/v1/saleroom/set-exemption", Known)
            .quota(Quota::Commands),
        large(
            command::<SetConsignors, ConsignorNumbers>(
                "set_consignors",
                "/v1/saleroom/set-consignors",
                Known,
            )
            .quota(Quota::Commands),
        ),
        query_with(
            "sale_consignors",
            "/v1/saleroom/consignors",
            Known,
            consignors,
        )
        .priced(Price::AllPartitions),
        command::<IssueStatements, StatementsIssued>(
            "issue_statements",
            "/v1/saleroom/issue-statements",
            Known,
        )
        .quota(Quota::Commands),
        query_with("statement", "/v1/saleroom/statement", Known, statement),
        large(
            command::<MarkSellersPaid, ConsignorNumbers>(
                "mark_sellers_paid",
                "/v1/saleroom/mark-sellers-paid",
                Known,
            )
            .quota(Quota::Commands),
        ),
        query_with("sale_people", "/v1/saleroom/people", Known, people)
            .priced(Price::AllPartitions),
        command_with("find_sale_user", "/v1/saleroom/find-user", Known, find_user)
            .quota(Quota::Commands),
    ]
}

/// Rejects a query that a node of the previous release would not understand.
pub(super) fn check_feature_level(context: CallContext<'_>) -> Result<(), Failure> {
    match context.grid().client.feature_level() >= LEVEL_CONSIGNMENT {
        true => Ok(()),
        false => Err(Failure::needs_upgrade("consignors and corrections")),
    }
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
    which: InvoiceQuery,
) -> Result<InvoicePage, Failure> {
    let Answer::Invoice(mut page) = query_sale(context, which.into()).await? else {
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
    which: CorrectionsQuery,
) -> Result<SaleCorrections, Failure> {
    check_feature_level(context)?;
    match query_sale(context, which.into()).await? {
        Answer::Corrections(corrections) => Ok(corrections),
        _ => Err(Failure::unexpected("expected corrections")),
    }
}

async fn consignors(
    context: CallContext<'_>,
    (): (),
    which: ConsignorsQuery,
) -> Result<SaleConsignors, Failure> {
    check_feature_level(context)?;
    let Answer::Consignors(mut page) = query_sale(context, which.into()).await? else {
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
    which: StatementQuery,
) -> Result<StatementPage, Failure> {
    check_feature_level(context)?;
    let Answer::Statement(mut page) = query_sale(context, which.into()).await? else {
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
    match query_sale(
        context,
        saleroom::Query::from(QueryKind::People { sale_id }).into(),
    )
    .await?
    {
        Answer::People(users) => Ok(users),
        _ => Err(Failure::unexpected("expected a sale's users")),
    }
}

async fn people(
    context: CallContext<'_>,
    (): (),
    which: SalePeopleQuery,
) -> Result<SalePeople, Failure> {
    let users = users_of(context, which.sale_id).await?.into_iter();
    let mut people: Vec<_> = users.map(|user| NamedUser { user, name: None }).collect();
    add_names(
        context,
        people
            .iter_mut()
            .map(|it| (Some(it.user), &mut it.name))
            .collect(),
    )
    .await?;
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

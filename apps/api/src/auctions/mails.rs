//! The template variables of emails about sales with lots.

use app_api_core::convert::zoned_text;
use app_api_core::{CoreExt, calls};
use app_rules::accounts::person::{Mail, MailKind};
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    self, Answer, InvoiceQuery, LotQuery, LotState, OwnSaleQuery, QueryKind, SaleAccount,
    SaleAccountQuery, SoldLot, Statement, StatementLine, StatementQuery,
};
use app_rules::{UserId, domains};
use gateway::{Failure, Shared};
use serde_json::{Value, json};
use uuid::Uuid;

/// The most lots that an email lists. It counts the rest.
const LOTS_LISTED_MAX: usize = 500;

/// The query that returns an email's details, if it has any.
fn query_for(user: UserId, mail: &Mail) -> Option<QueryKind> {
    use MailKind::{
        LeadingAgain, LotChanged, LotEndMoved, PassedLotOffer, SalePostponed, SaleResults,
        SecondOffer,
    };

    let sale_id = mail.about?;
    Some(match (mail.kind, mail.invoice, mail.statement, mail.lot) {
        (_, Some(number), ..) => QueryKind::Invoice(InvoiceQuery { sale_id, number }),
        (_, _, Some(number), _) => QueryKind::Statement(StatementQuery { sale_id, number }),
        (SecondOffer | PassedLotOffer | LotChanged | LeadingAgain, .., Some(_)) => {
            QueryKind::Own(OwnSaleQuery { sale_id })
        }
        (LotEndMoved, .., Some(lot)) => QueryKind::Lot(LotQuery { sale_id, lot }),
        (SalePostponed, ..) => QueryKind::Head { sale_id },
        (SaleResults, ..) => QueryKind::Account(SaleAccountQuery {
            sale_id,
            seller: mail.consignor.is_none().then_some(user),
            consignor: mail.consignor,
            skip: 0,
        }),
        _ => return None,
    })
}

/// Adds the details of an invoice, a statement, an offer, a new end, or a seller's results.
pub(crate) async fn add_sale_details(
    shared: &Shared,
    user: UserId,
    mail: &Mail,
    variables: &mut Value,
) -> Result<(), Failure> {
    variables["is_about_lot"] = mail.lot.is_some().into();
    let Some(wanted) = query_for(user, mail) else {
        return Ok(());
    };
    // The sale chose the recipient. A consignor has no user ID, and a seller's lots may have been reassigned since.
    let by = Actor::new(
        user,
        mail.consignor.is_some() || mail.kind == MailKind::SaleResults,
    );
    let query = saleroom::Query { by, wanted }.into();
    let sale_id = mail.about.unwrap_or_default();
    let until = match calls::read(shared.app_grid(), sale_id, query).await? {
        domains::Answer::Saleroom(Answer::Invoice(page)) => {
            let invoice = page.invoice;
            variables["invoice"] =
                json!({"reference": invoice.reference, "reason": invoice.reason});
            invoice.due_at
        }
        domains::Answer::Saleroom(Answer::Own(own)) => {
            let lot = own
                .lots
                .iter()
                .find(|one| Some(one.lot.now.lot) == mail.lot);
            variables["may_withdraw"] = lot.is_some_and(|lot| lot.may_withdraw_freely).into();
            lot.and_then(|lot| lot.offered_until)
        }
        domains::Answer::Saleroom(Answer::Lot(page)) => Some(page.now.ends_at),
        domains::Answer::Saleroom(Answer::Head(head)) => Some(head.last_end),
        domains::Answer::Saleroom(Answer::Account(account)) => {
            add_results(&account, variables);
            None
        }
        domains::Answer::Saleroom(Answer::Statement(page)) => {
            add_statement(&page.statement, variables);
            None
        }
        _ => {
            return Err(Failure::unexpected("expected the details of an email"));
        }
    };
    let zone = shared.core().issuer.time_zone();
    variables["until"] = until.map(|at| zoned_text(at, &zone)).into();
    Ok(())
}

fn add_results(account: &SaleAccount, variables: &mut Value) {
    let line = |SoldLot { lot, .. }: &SoldLot| {
        let price = lot.now.price.filter(|_| lot.now.state == LotState::Sold);
        json!({"label": lot.label, "title": lot.title, "is_sold": price.is_some(), "money": price.map(|money| money.to_string())})
    };
    variables["lots"] = account.lots.iter().map(line).collect();
    variables["more_lots"] = (account.total as usize - account.lots.len()).into();
    variables["money"] = account.hammer.to_string().into();
}

fn add_statement(statement: &Statement, variables: &mut Value) {
    let line = |line: &StatementLine| {
        let (label, title, settlement) = (&line.label, &line.title, &line.settlement);
        let commission = settlement.commission.minor + settlement.commission_tax.minor;
        json!({
            "label": label, "title": title, "is_reversed": settlement.is_reversed,
            "hammer": settlement.hammer.to_string(),
            "commission": settlement.commission.with(commission).to_string(),
            "money": settlement.proceeds.to_string(),
        })
    };
    let is_payable = statement
        .lines
        .iter()
        .any(|line| line.settlement.is_payable);
    variables["statement"] = json!({"reference": statement.reference});
    variables["lots"] = statement
        .lines
        .iter()
        .take(LOTS_LISTED_MAX)
        .map(line)
        .collect();
    variables["more_lots"] = statement.lines.len().saturating_sub(LOTS_LISTED_MAX).into();
    variables["balance"] = is_payable.then(|| statement.balance.to_string()).into();
}

/// The page for an email about a sale or an auction. These links never log in, because invoices get forwarded.
pub(crate) fn page_of_lots(id: Uuid, mail: &Mail) -> String {
    use MailKind::{
        ConsignmentChanged, LotResultChanged, NothingWon, PassedLotOffer, PayoutCorrected,
        ProceedsPaid, SalePostponed, SaleResults, SecondOffer, SellerPaid,
    };

    match (mail.kind, mail.invoice, mail.statement, mail.lot) {
        (SecondOffer | PassedLotOffer, ..) => "/bids".to_owned(),
        (
            ProceedsPaid | SaleResults | ConsignmentChanged | SellerPaid | LotResultChanged
            | PayoutCorrected,
            ..,
        ) => {
            format!("/selling/{id}")
        }
        (NothingWon | SalePostponed, ..) => format!("/catalogue/{id}"),
        (_, Some(number), ..) => format!("/invoice/{id}?number={number}"),
        (_, _, Some(number), _) => format!("/selling/{id}?statement={number}"),
        (.., Some(lot)) => format!("/catalogue/{id}?lot={lot}"),
        _ => format!("/auction/{id}"),
    }
}

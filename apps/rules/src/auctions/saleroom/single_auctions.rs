//! Invoices a single auction, as a sale of one lot that is created already ended. No premium was announced to its bidders, so
//! there is none, and the price includes the tax.

use super::checks::{self, invalid};
use super::lot_state::Lead;
use super::messages::{
    FinePercent, InvoiceAuction, LotEvent, LotState, NewLot, PriceReason, Rejection, SaleTerms,
    TaxRule, Taxes,
};
use super::state::Sale;
use crate::auctions::auction::{self, AuctionDomain, AuctionView, Outcome};
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::ids::{Actor, AuctionId};
use crate::messages::Context;
use crate::money::Money;

fn auction(auctions: &AuctionDomain, auction_id: AuctionId) -> Option<Box<AuctionView>> {
    match auctions
        .query(&auction::Query::Auction { auction_id }, None)
        .answer
    {
        auction::Answer::Auction(auction) => auction,
        _ => None,
    }
}

pub(super) fn sale_from_auction(
    context: Context,
    by: Actor,
    request: InvoiceAuction,
    auctions: &AuctionDomain,
) -> Result<Sale, Rejection> {
    let auction = auction(auctions, request.auction_id);
    let auction = auction.ok_or_else(|| Rejection::NotFound("auction".to_owned()))?;
    if auction.host != by.user && !by.is_manager {
        return Err(Rejection::Forbidden(
            "only the auction's host and managers may".to_owned(),
        ));
    }
    let Some(Outcome::Sold { winner, amount, .. }) = auction.outcome else {
        return invalid("auction_id", "an auction that has ended, and is sold");
    };
    if winner == by.user && context.feature_level() >= LEVEL_ACCESS_CONTROL {
        return Err(Rejection::Forbidden(
            "you won this auction: its host or another manager writes the invoice".to_owned(),
        ));
    }
    let title = auction.terms.title.replace(char::is_control, " ");
    let currency = auction.terms.currency;
    let title = title[..title.floor_char_boundary(checks::LINE_BYTES_MAX)].to_owned();
    let start = Money {
        minor: amount,
        currency,
    };
    let lot = NewLot {
        ends_at: Some(auction.end_time.into()),
        ..NewLot::new("1".to_owned(), title.clone(), start)
    };
    let terms = SaleTerms {
        title,
        description: None,
        place: None,
        currency,
        opens_at: None,
        first_end: auction.end_time.into(),
        pace_s: 0,
        extension_s: 0,
        steps: Vec::new(),
        premium: Vec::new(),
        commission: FinePercent::default(),
        tax: request.tax,
        tax_rule: TaxRule::Included,
        deposit: None,
        limit: None,
        least_reputation: None,
        pay_s: request.pay_s,
        keep_years: request.keep_years,
        issuer: request.issuer,
        promoter: None,
        staff: Vec::new(),
        fee: None,
        commission_tiers: Vec::new(),
        commission_minimum: None,
        taxes: Taxes::default(),
        tax_note: None,
        bank: None,
        promoter_weights: Vec::new(),
        grace_ms: 0,
    };
    checks::terms(&terms)?;
    let mut sale = Sale::new(request.auction_id.0, auction.host, terms, [0; 32]);
    (sale.is_single, sale.offers) = (true, 1);
    let (number, paddle) = (sale.add_lot(context, lot), sale.add_bidder(winner));
    sale.bidder_mut(paddle).bid_on.insert(number);
    sale.change_lot(number, |lot| {
        (lot.state, lot.bids) = (LotState::Sold, auction.bids);
        lot.lead = Some(Lead {
            paddle,
            price: amount,
            why: PriceReason::Bid,
        });
    });
    sale.unfinished = 0;
    sale.emit_paddle(context, paddle);
    sale.add_step(context, number, LotEvent::Ended, None);
    sale.end(context);
    Ok(sale)
}

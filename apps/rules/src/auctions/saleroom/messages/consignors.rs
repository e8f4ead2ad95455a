//! Consignors, their statements and their payouts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::payments::{PaymentMethod, RecordedPayment};
use super::tax::MarginGoods;
use super::terms::{BankAccount, Party, PremiumTier};
use super::views::Settlement;
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// Add or change consignors. If one is invalid, none is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetConsignors {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// At most 100 consignors.
    pub consignors: Vec<ConsignorEdit>,
}

/// Changes to one consignor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsignorEdit {
    /// The auction house's code for the consignor, in any case. For a seller with an account, their user ID.
    pub code: String,
    /// The details to set. Omitted details keep their values.
    #[serde(default)]
    pub details: ConsignorDetails,
    /// The details to remove.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clear: Vec<ConsignorField>,
}

macro_rules! details {
    ($($(#[doc = $about:literal])* $field:ident: $Value:ty = $Field:ident,)*) => {
        /// A consignor's contact details and terms. They are in no change event and no SQL table.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct ConsignorDetails {$(
            $(#[doc = $about])*
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub $field: Option<$Value>,
        )*}

        /// One of a consignor's details.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "snake_case")]
        pub enum ConsignorField {
            $($(#[doc = $about])* $Field,)*
        }

        impl ConsignorEdit {
            /// A consignor's details after this edit.
            pub(crate) fn applied_to(&self, before: &ConsignorDetails) -> ConsignorDetails {
                let keeps = |field| !self.clear.contains(&field);
                ConsignorDetails {$(
                    $field: (self.details.$field.clone())
                        .or_else(|| before.$field.clone().filter(|_| keeps(ConsignorField::$Field))),
                )*}
            }
        }
    };
}

details! {
    /// The name of the person or company.
    name: String = Name,
    /// The postal address, with line breaks.
    address: String = Address,
    /// The VAT number.
    tax_id: String = TaxId,
    /// The email address for results, statements and corrections.
    mail: String = Mail,
    /// The language of emails, such as `de`.
    language: String = Language,
    /// The account for payouts.
    bank: BankAccount = Bank,
    /// The consignor's commission, which replaces the sale's. It applies to lots that are not paid yet.
    commission: Vec<PremiumTier> = Commission,
    /// The minimum commission for each sold lot, which replaces the sale's.
    commission_minimum: Money = CommissionMinimum,
}

/// Issue a statement for each of these consignors who has paid or reversed lots that are on no statement yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IssueStatements {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// At most 100 consignors' codes.
    pub codes: Vec<String>,
}

/// Record that the auction house has paid consignors, or that they have repaid it. If one payout is invalid, none is recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MarkSellersPaid {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// At most 100 payouts.
    pub payouts: Vec<NewPayout>,
    /// How the money was paid.
    #[serde(default)]
    pub method: PaymentMethod,
    /// The reference of the payment or the payment run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// Whether the consignors paid the auction house, each at most their debt.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_repayment: bool,
    /// Books the counter-entry of payouts, or with `is_repayment` of repayments, that were recorded by mistake.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
}

/// An amount paid to one consignor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPayout {
    /// The consignor's code.
    pub code: String,
    /// For a payout, at most the unpaid balance of the consignor's statements.
    pub amount: Money,
    /// With `is_reversal`: the mistaken booking. Defaults to one of that method and amount: the caller's own, or else the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverses: Option<super::payments::BookingId>,
}

/// List a sale's consignors with their balances, as its staff. Those with an amount `due` are the payout list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsignorsQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// Return up to 500 consignors after this number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// The consignors that a command named.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConsignorNumbers {
    /// Their numbers, in the order of the request.
    pub consignors: Vec<u32>,
}

/// The statements that a command issued.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatementsIssued {
    /// Their numbers.
    pub statements: Vec<u32>,
}

/// A page of consignors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleConsignors {
    /// The number of consignors in the sale.
    pub total: u32,
    /// The consignors.
    pub consignors: Vec<ConsignorLine>,
}

/// A consignor with their results and balance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConsignorLine {
    /// The consignor's number in the sale, from 1. SQL identifies consignors by it.
    pub number: u32,
    /// The auction house's code for the consignor.
    pub code: String,
    /// For a seller with an account: their user ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// The contact details and terms.
    pub details: ConsignorDetails,
    /// The number of lots.
    pub lots: u32,
    /// The number of sold lots.
    pub sold: u32,
    /// The sum of the hammer prices of the sold lots.
    pub hammer: Money,
    /// The part of `hammer` that buyers have not paid yet.
    pub unpaid: Money,
    /// The number of lines for the next statement.
    pub unstated: u32,
    /// The amount to pay now. Negative if the consignor owes money, which is set off against later proceeds.
    pub due: Money,
    /// The numbers of the consignor's statements.
    pub statements: Vec<u32>,
    /// The printed number of the latest statement, with its series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statement_reference: Option<String>,
    /// The payouts so far.
    pub payouts: Vec<RecordedPayment>,
}

/// Get a seller's statement, as that seller or the sale's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatementQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The statement's number in the sale.
    pub number: u32,
}

/// A seller's statement, which is also the invoice for the commission. It never changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Statement {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// A sale's statements have their own sequence, from 1 and without gaps.
    pub number: u32,
    /// The printed number, including the sale's series.
    pub reference: String,
    /// The consignor's number.
    pub consignor: u32,
    /// When the statement was issued.
    pub issued_at: Moment,
    /// One line for each lot that was paid or reversed.
    pub lines: Vec<StatementLine>,
    /// The proceeds of the lines, less those of reversed lines.
    pub proceeds: Money,
    /// The part of `proceeds` that went through the seller's wallet.
    pub in_wallet: Money,
    /// The unpaid balance of earlier statements; negative for a debt.
    pub brought_forward: Money,
    /// `proceeds` less `in_wallet`, plus `brought_forward`.
    pub balance: Money,
}

/// A lot on a statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatementLine {
    /// The number that the catalogue prints.
    pub label: String,
    /// The lot's title.
    pub title: String,
    /// The amounts. Those of a reversed settlement are deducted.
    pub settlement: Settlement,
    /// Present if the commission includes its tax under the margin scheme. The statement must then not show that tax.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub margin_goods: Option<MarginGoods>,
}

/// A statement with all details needed to print it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatementPage {
    /// The lines and totals.
    pub statement: Statement,
    /// The sale's title.
    pub sale_title: String,
    /// When the sale ended, or is to end.
    pub sale_end: Moment,
    /// The issuer's name and address.
    pub issuer: Party,
    /// The auction house's code for the consignor.
    pub code: String,
    /// For a seller with an account: their user ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// The consignor's name, address, VAT number and bank account.
    pub details: ConsignorDetails,
}

/// A payout to a consignor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SellerPayout {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The consignor's number.
    pub consignor: u32,
    /// The payout's number among the consignor's, from 1.
    pub number: u32,
    /// When it was recorded.
    pub at: Moment,
    /// The staff member who recorded it.
    pub by: UserId,
    /// The amount; negative for a repayment, and for the reversal of a payout.
    pub amount: Money,
    /// How the money was paid.
    pub method: PaymentMethod,
    /// Whether it is the counter-entry of a mistaken payout or repayment.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
    /// For a counter-entry: the booking that it cancels. Absent below feature level 37.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverses: Option<super::payments::BookingId>,
}

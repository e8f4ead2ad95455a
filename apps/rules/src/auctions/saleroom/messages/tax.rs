//! Tax rates for the parts of a lot's price, and the amounts that result from them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::percent::FinePercent;
use crate::common::named::is_default;
use crate::money::Money;

/// A tax rate, and how it relates to the published amount.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(deny_unknown_fields)]
pub struct TaxRate {
    /// The rate.
    pub percent: FinePercent,
    /// Whether the amount already contains the tax. Otherwise the tax is added.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_included: bool,
}

impl TaxRate {
    /// The tax on an amount as it is published.
    pub(crate) fn on(self, minor: i64) -> i64 {
        match self.is_included {
            true => self.percent.included_tax(minor),
            false => self.percent.of(minor),
        }
    }
}

/// Separate tax rates. Each one replaces the rate that follows from `tax` and `tax_rule`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Taxes {
    /// The tax on the hammer price. A lot that has one is outside the margin scheme.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hammer: Option<TaxRate>,
    /// The tax on the buyer's premium, the fixed fee and shipping.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub premium: Option<TaxRate>,
    /// The tax on the seller's commission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commission: Option<TaxRate>,
    /// The party that remits the tax on the hammer price. Defaults to the seller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hammer_owed_by: Option<TaxDebtor>,
    /// The margin scheme that invoices name. Defaults to second-hand goods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub margin_goods: Option<MarginGoods>,
}

/// The party that remits a tax.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TaxDebtor {
    /// The seller gets the tax with the proceeds, and the invoice names the seller.
    #[default]
    Seller,
    /// The auction house keeps the tax in its tax account.
    House,
}

/// The kinds of goods under the margin scheme (article 226 (14) of the EU VAT directive).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MarginGoods {
    /// Second-hand goods.
    #[default]
    SecondHand,
    /// Works of art.
    WorksOfArt,
    /// Collector's items and antiques.
    Antiques,
}

/// The reason why a buyer pays no tax.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Exemption {
    /// The lots are exported.
    Export,
    /// The lots go to a business in another EU member state. It needs the buyer's VAT number, and does not apply to lots under
    /// the margin scheme.
    IntraCommunity,
    /// The buyer is exempt, such as a dealer with a resale certificate.
    Exempt,
}

/// An amount and its tax.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaxedAmount {
    /// The rate.
    pub percent: FinePercent,
    /// Whether the published amount contains the tax.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_included: bool,
    /// The taxable amount, without the tax.
    pub net: Money,
    /// The tax.
    pub tax: Money,
}

/// The taxes in a lot's cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotTaxes {
    /// The hammer price, if it is taxed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hammer: Option<TaxedAmount>,
    /// Premium and shipping together. Under the margin scheme, an invoice must not show this tax.
    pub premium: TaxedAmount,
    /// The party that remits the tax on the hammer price.
    pub hammer_owed_by: TaxDebtor,
    /// For a lot under the margin scheme: the kind of goods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub margin_goods: Option<MarginGoods>,
}

//! The terms of a sale, and the catalogue entries of its lots.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::percent::FinePercent;
use super::tax::Taxes;
use crate::common::named::is_default;
pub use crate::common::validation::PICTURES_MAX;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::{Currency, Money, code};
pub use crate::payments::billing::Party;

/// The most lots of a sale.
pub const LOTS_MAX: usize = 5_000;
/// The most lots or consignors in one command.
pub const LOTS_AT_A_TIME_MAX: usize = 100;
/// The highest bid, maximum or price, in minor units.
pub const BID_MINOR_MAX: i64 = 10_000_000_000_000;
/// The limit of a paddle that has none, in minor units. It keeps an invoice with premium and tax within the largest amount.
pub const LIMIT_MINOR_MAX: i64 = 100_000_000_000_000;

/// The terms of a sale. After it is published, only `title`, `description`, `place`, `staff`, `issuer`, `bank` and `tax_note`
/// can change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SaleTerms {
    /// The sale's title.
    pub title: String,
    /// A description of the sale for bidders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The location of the lots, where they can be picked up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// The currency code of all amounts in the sale.
    #[serde(with = "code")]
    #[schemars(with = "String")]
    pub currency: Currency,
    /// When bidding opens. Defaults to the time of publication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub opens_at: Option<Moment>,
    /// When the first lot ends.
    pub first_end: Moment,
    /// The interval between the ends of consecutive lots, in seconds.
    #[serde(default = "default_u32::<30>")]
    pub pace_s: u32,
    /// A timed lot ends no sooner than this after its last bid, in seconds.
    #[serde(default = "default_u32::<120>")]
    pub extension_s: u32,
    /// The bid increments. If empty, the increment is the highest of 1, 2, 5, 10, 20 and so on that is at most a tenth of the
    /// price.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<BidStep>,
    /// The buyer's premium, which is added to the hammer price.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub premium: Vec<PremiumTier>,
    /// The share of the hammer price that sellers pay to the auction house; at most 50 %.
    #[serde(default)]
    pub commission: FinePercent,
    /// The tax rate for the commission, and for lots without a rate of their own.
    #[serde(default)]
    pub tax: FinePercent,
    /// The tax rule for lots without a rule of their own.
    #[serde(default)]
    pub tax_rule: TaxRule,
    /// The deposit that a bidder must provide to get a paddle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposit: Option<Money>,
    /// A new paddle's limit: the maximum sum of the hammer prices of the lots that it leads or has won.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Money>,
    /// Bidders with this reputation need no deposit. Other bidders need one, and cannot register if the sale takes no deposits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub least_reputation: Option<LeastReputation>,
    /// The time until an invoice is due, in seconds. The invoice lapses after 1.5 times this period.
    #[serde(default = "default_u32::<604_800>")]
    pub pay_s: u32,
    /// How many years after the year of issue an invoice keeps the buyer's name and address.
    #[serde(default = "default_u32::<10>")]
    pub keep_years: u32,
    /// The issuer of the sale's invoices.
    pub issuer: Party,
    /// Enables random draws that double bids on silent lots, at the host's cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Promoter>,
    /// The users who run the sale, besides its host and the managers. Visible only to users who run the sale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub staff: Vec<UserId>,
    /// A fixed amount for each lot, which is added to the buyer's premium.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Money>,
    /// A commission that depends on the hammer price. It replaces `commission`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commission_tiers: Vec<PremiumTier>,
    /// The minimum commission for each sold lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commission_minimum: Option<Money>,
    /// Separate tax rates for the hammer price, the premium and the commission.
    #[serde(default, skip_serializing_if = "is_default")]
    pub taxes: Taxes,
    /// A note on every invoice, such as the legal basis of a zero rate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax_note: Option<String>,
    /// The account for bank transfers, which open invoices show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bank: Option<BankAccount>,
    /// The weights of bids in the promoter's draws. The first matching rule applies; other bids have the weight 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promoter_weights: Vec<DrawWeight>,
    /// The least time between a live lot's fair warning and its hammer, in milliseconds; at most 60,000.
    #[serde(default, skip_serializing_if = "is_default")]
    pub grace_ms: u32,
}

impl SaleTerms {
    /// Whether the terms use a feature of `LEVEL_CONSIGNMENT`.
    pub(crate) fn needs_consignment_level(&self) -> bool {
        let tiers = self.premium.iter().map(|tier| tier.percent);
        let mut percentages = tiers.chain([self.commission, self.tax]);
        percentages.any(FinePercent::has_third_decimal)
            || self.fee.or(self.commission_minimum).is_some()
            || !self.commission_tiers.is_empty()
            || !is_default(&self.taxes)
            || self.tax_note.is_some()
            || self.bank.is_some()
            || !self.promoter_weights.is_empty()
    }
}

/// A bank account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BankAccount {
    /// The account holder's name.
    pub holder: String,
    /// The IBAN, whose check digits are verified, or a national account number.
    pub number: String,
    /// The BIC, sort code or routing number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bank_code: Option<String>,
}

/// The weight in the promoter's draws of the bids that meet all given conditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DrawWeight {
    /// The bidder's reputation index was at least this when they registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reputation_from: Option<u8>,
    /// The bid is at least this amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bid_from: Option<Money>,
    /// The bid is at most this amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bid_to: Option<Money>,
    /// From 1 to 100. A bid with the weight 3 is three times as likely to be doubled as a bid with the weight 1.
    pub weight: u8,
}

pub(crate) const fn default_u32<const VALUE: u32>() -> u32 {
    VALUE
}

/// The minimum bid increment from a given price upwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BidStep {
    /// The price from which the increment applies; zero for the first step.
    pub from: Money,
    /// The minimum increment.
    pub step: Money,
}

/// The buyer's premium or the commission on the part of a hammer price between `from` and the next tier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PremiumTier {
    /// The lower bound of the tier; zero for the first tier.
    pub from: Money,
    /// The percentage of the part of the price within this tier.
    pub percent: FinePercent,
}

/// The parts of a lot's cost that are taxed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TaxRule {
    /// Only premium and shipping are taxed. The seller owes no tax.
    #[default]
    PremiumOnly,
    /// The hammer price is taxed too. That tax goes to the seller, who owes it.
    Standard,
    /// The margin scheme: premium and shipping include their tax, and invoices do not show it.
    Margin,
    /// All prices include tax, so none is added.
    Included,
}

/// The minimum reputation required of a bidder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LeastReputation {
    /// The minimum number of paid invoices.
    #[serde(default)]
    pub paid: u32,
    /// The maximum number of unpaid invoices, withdrawn bids and disputed payments together.
    #[serde(default)]
    pub faults: u32,
}

/// The schedule and odds of the draws that double a bid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Promoter {
    /// The time from the opening to the first draw, and between draws, in seconds. A sale has at most 100 draws.
    pub every_s: u32,
    /// The odds: one in this many draws doubles a bid.
    pub one_in: u32,
    /// The highest bid that can be doubled.
    pub most: Money,
    /// The amount held in the host's wallet to pay for doubled bids.
    pub budget: Money,
}

/// The bidding and closing rule of a lot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Closing {
    /// Each bid must exceed the current price, and a late bid extends the end.
    #[default]
    Timed,
    /// Each bid must exceed the bidder's own previous bid, and the end is fixed.
    Silent,
    /// A clerk opens and closes the lot. Until then, it accepts absentee bids as a timed lot does.
    Live,
}

/// A lot's catalogue entry. After the first bid, its costs and its start are fixed, and its reserve can only be lowered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLot {
    /// The number that the catalogue prints, such as `12` or `12A`. An existing label changes that lot; a new label adds a lot.
    pub label: String,
    /// The lot's title.
    pub title: String,
    /// The lot's description.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The condition report: wear and damage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// The category under which searches across all sales find the lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// The lot's section in this catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// The IDs of uploaded pictures, main picture first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures: Vec<String>,
    /// The low estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_low: Option<Money>,
    /// The high estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_high: Option<Money>,
    /// The lowest acceptable first bid.
    pub start: Money,
    /// The lowest price at which the lot is sold. Visible only to the staff and the seller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Money>,
    /// The user who gets the proceeds; defaults to the host. Visible only to the staff and the seller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seller: Option<UserId>,
    /// Whether the lot is timed, silent or live.
    #[serde(default, skip_serializing_if = "is_default")]
    pub closing: Closing,
    /// The cost of shipping. If absent, the lot must be picked up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shipping: Option<Money>,
    /// The lot's tax rate. Defaults to the sale's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax: Option<FinePercent>,
    /// The lot's tax rule. Defaults to the sale's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax_rule: Option<TaxRule>,
    /// For a new lot: the label of the lot that it follows, in the catalogue and in closing order. By default it comes last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// An end time other than the one that the lot's position gives it. After the first bid, the end can only be moved later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Moment>,
    /// The auction house's code for the consignor, who is paid from the payout list. A new code adds a consignor. Visible only
    /// to the staff and the seller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<String>,
    /// The lot's buyer's premium. Defaults to the sale's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub premium: Option<Vec<PremiumTier>>,
    /// The lot's fixed fee. Defaults to the sale's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Money>,
    /// The lot's separate tax rates. Each defaults to the sale's.
    #[serde(default, skip_serializing_if = "is_default")]
    pub taxes: Taxes,
    /// The ring of a live lot, from 1 to 8. Defaults to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ring: Option<u32>,
}

impl NewLot {
    /// A timed lot with only the required fields.
    #[must_use]
    pub fn new(label: String, title: String, start: Money) -> Self {
        Self {
            label,
            title,
            start,
            description: None,
            condition: None,
            category: None,
            section: None,
            pictures: Vec::new(),
            estimate_low: None,
            estimate_high: None,
            reserve: None,
            seller: None,
            closing: Closing::Timed,
            shipping: None,
            tax: None,
            tax_rule: None,
            after: None,
            ends_at: None,
            consignor: None,
            premium: None,
            fee: None,
            taxes: Taxes::default(),
            ring: None,
        }
    }

    /// Whether the lot has terms that a sale published below `LEVEL_CONSIGNMENT` does not apply.
    pub(crate) fn has_separate_terms(&self) -> bool {
        self.premium.is_some() || self.fee.is_some() || !is_default(&self.taxes)
    }

    /// Whether the entry uses a feature of `LEVEL_CONSIGNMENT`.
    pub(crate) fn needs_consignment_level(&self) -> bool {
        self.has_separate_terms()
            || self.consignor.is_some()
            || self.tax.is_some_and(FinePercent::has_third_decimal)
    }
}

/// The form in which lot labels are compared: `012a`, `12 A` and `12A` are the same lot.
#[must_use]
pub fn label_key(label: &str) -> String {
    let folded = crate::fold(label);
    let mut letters = folded.chars().filter(|it| !it.is_whitespace()).peekable();
    let mut key = String::with_capacity(folded.len());
    while let Some(letter) = letters.next() {
        // The zero of `1.05` is no leading one.
        let is_in_number = key.ends_with(|last: char| last.is_ascii_digit() || last == '.');
        if letter != '0' || is_in_number || !letters.peek().is_some_and(char::is_ascii_digit) {
            key.push(letter);
        }
    }
    key
}

/// How a buyer gets their lots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Handover {
    /// The buyer picks the lots up.
    #[default]
    Pickup,
    /// Lots that can be shipped are sent to the invoice's address.
    Shipping,
}

/// A payment method.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PayWith {
    /// The payer's wallet.
    #[default]
    Wallet,
    /// A card or another method on the payment provider's page.
    Provider,
}

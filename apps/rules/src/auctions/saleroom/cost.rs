//! Computes the amounts of a lot: the buyer's cost and the seller's commission. Halves are rounded up.
//!
//! Tax is rounded once for each rate. A line gets the tax on the running total of its rate, less the tax of the earlier lines, so
//! the lines always add up to the rounded tax on their sum.

use std::collections::BTreeMap;

use super::messages::{
    BidStep, Exemption, FinePercent, Handover, LotCost, LotTaxes, MarginGoods, NewLot, PremiumTier,
    SaleTerms, TaxDebtor, TaxRate, TaxRule, TaxedAmount,
};
use crate::payments::billing::rounded;

/// The sum of each tier's share of a hammer price.
pub(super) fn tiered_fee(tiers: &[PremiumTier], hammer: i64) -> i64 {
    let ends = tiers.iter().skip(1).map(|next| next.from.minor);
    let parts = tiers.iter().zip(ends.chain([hammer])).map(|(tier, end)| {
        i128::from((end.min(hammer) - tier.from.minor).max(0)) * i128::from(tier.percent.0)
    });
    rounded(parts.sum(), FinePercent::ALL.0.into())
}

/// The bid increment at a price.
pub(super) fn increment_at(terms: &SaleTerms, price: i64) -> i64 {
    let applies = |step: &&BidStep| step.from.minor <= price;
    if let Some(step) = terms.steps.iter().rfind(applies) {
        return step.step.minor;
    }
    let unit = 10_i64.pow(terms.currency.minor_digits());
    let tenth = (price / 10).max(unit);
    let power = 10_i64.pow(tenth.ilog10());
    let fits = |factor: &i64| factor * power <= tenth;
    [5, 2].into_iter().find(fits).unwrap_or(1) * power
}

/// The next amount of the published ladder above a price, which may lie between two of its amounts.
pub(super) fn next_on_ladder(terms: &SaleTerms, price: i64) -> i64 {
    let step = increment_at(terms, price);
    // A ladder such as 200, 220, 250, 280 counts from the start of each band. One whose bands start at 101 and 501 does not.
    let is_on_ladder = |from: &i64| {
        (price - from) % step == 0 || (*from > 0 && from % increment_at(terms, from - 1) == 0)
    };
    let band = terms.steps.iter().rfind(|band| band.from.minor <= price);
    let origin = band.map(|band| band.from.minor).filter(is_on_ladder);
    price - (price - origin.unwrap_or(0)) % step + step
}

/// The tax rates that apply to one lot.
#[derive(Clone, Copy, Debug)]
pub(super) struct LotRates {
    rule: TaxRule,
    hammer: Option<TaxRate>,
    premium: TaxRate,
    pub(super) commission: TaxRate,
    hammer_owed_by: TaxDebtor,
    margin_goods: MarginGoods,
}

impl LotRates {
    /// A lot's separate rates come first, then its `tax` and `tax_rule`, then the sale's separate rates, then the sale's rule.
    pub(super) fn of(terms: &SaleTerms, lot: &NewLot) -> Self {
        let (own, common) = (lot.taxes, terms.taxes);
        let rule = lot.tax_rule.unwrap_or(terms.tax_rule);
        let own_percent = lot.tax.filter(|percent| *percent != terms.tax);
        let inherited = |rate: Option<TaxRate>| {
            let rate = rate.filter(|_| rule == terms.tax_rule)?;
            let percent = own_percent.unwrap_or(rate.percent);
            Some(TaxRate { percent, ..rate })
        };
        let by_rule = TaxRate {
            percent: own_percent.unwrap_or(terms.tax),
            is_included: rule == TaxRule::Included,
        };
        let taxes_hammer = matches!(rule, TaxRule::Standard | TaxRule::Included);
        let hammer = own.hammer.or(inherited(common.hammer));
        let hammer = hammer.or(taxes_hammer.then_some(by_rule));
        let premium = own.premium.or(inherited(common.premium)).unwrap_or(by_rule);
        let rule = match hammer {
            None => rule,
            Some(hammer) if hammer.is_included && premium.is_included => TaxRule::Included,
            Some(_) => TaxRule::Standard,
        };
        // Under the margin scheme, the commission is part of the margin, so a zero-rated lot has no tax on it either.
        let is_zero_rated = rule == TaxRule::Margin && premium.percent.0 == 0;
        let standard = TaxRate {
            percent: terms.tax,
            is_included: false,
        };
        let commission = own.commission.or(is_zero_rated.then(TaxRate::default));
        Self {
            rule,
            hammer,
            premium,
            commission: commission.or(common.commission).unwrap_or(standard),
            hammer_owed_by: own
                .hammer_owed_by
                .or(common.hammer_owed_by)
                .unwrap_or_default(),
            margin_goods: own.margin_goods.or(common.margin_goods).unwrap_or_default(),
        }
    }

    /// The kind of goods, if the margin scheme forbids showing the tax that the commission contains.
    pub(super) fn hidden_commission_tax(&self) -> Option<MarginGoods> {
        let is_hidden = self.rule == TaxRule::Margin && self.commission.is_included;
        is_hidden.then_some(self.margin_goods)
    }
}

/// Adds an amount to the running total and the tax of its rate, and returns its share of the tax.
pub(super) fn add_taxed(rate: TaxRate, (total, tax): &mut (i64, i64), minor: i64) -> i64 {
    *total += minor;
    // After a reversal, the running tax can be a cent ahead.
    let share = (rate.on(*total) - *tax).clamp(0, minor);
    *tax += share;
    share
}

/// Prices the lines of one invoice.
#[derive(Debug)]
pub(super) struct Pricing<'a> {
    terms: &'a SaleTerms,
    handover: Handover,
    exemption: Option<Exemption>,
    /// By rate, and by whether the margin scheme hides the tax.
    totals: BTreeMap<(TaxRate, bool), (i64, i64)>,
}

impl<'a> Pricing<'a> {
    pub(super) const fn new(
        terms: &'a SaleTerms,
        handover: Handover,
        exemption: Option<Exemption>,
    ) -> Self {
        let totals = BTreeMap::new();
        Self {
            terms,
            handover,
            exemption,
            totals,
        }
    }

    /// The cost of the next line, by the rules under which the sale was published.
    pub(super) fn line_by_rules(
        &mut self,
        lot: &NewLot,
        hammer: i64,
        has_consignment_rules: bool,
    ) -> LotCost {
        match has_consignment_rules {
            true => self.line(lot, hammer),
            false => legacy_cost(self.terms, lot, hammer, self.handover).0,
        }
    }

    pub(super) fn line(&mut self, lot: &NewLot, hammer: i64) -> LotCost {
        let mut rates = LotRates::of(self.terms, lot);
        let is_margin = rates.rule == TaxRule::Margin;
        let tiers = lot.premium.as_ref().unwrap_or(&self.terms.premium);
        let fee = lot.fee.or(self.terms.fee).map_or(0, |fee| fee.minor);
        let mut fees = [
            tiered_fee(tiers, hammer) + fee,
            shipping(lot, self.handover),
        ];
        let is_exempt = |exemption| !is_margin || exemption != Exemption::IntraCommunity;
        if self.exemption.is_some_and(is_exempt) {
            if rates.premium.is_included {
                fees = fees.map(|minor| minor - rates.premium.on(minor));
            }
            rates.premium = TaxRate::default();
            rates.hammer = rates.hammer.map(|_| TaxRate::default());
        }
        let money = |minor| lot.start.with(minor);
        let taxed = |rate: TaxRate, minor, tax| TaxedAmount {
            percent: rate.percent,
            is_included: rate.is_included,
            net: money(if rate.is_included { minor - tax } else { minor }),
            tax: money(tax),
        };
        let mut tax_on = |rate, minor| {
            add_taxed(
                rate,
                self.totals.entry((rate, is_margin)).or_default(),
                minor,
            )
        };
        let on_hammer = rates
            .hammer
            .map(|rate| taxed(rate, hammer, tax_on(rate, hammer)));
        let taxes = fees.map(|minor| tax_on(rates.premium, minor));
        let on_fees = taxed(rates.premium, fees[0] + fees[1], taxes[0] + taxes[1]);
        if is_margin && !rates.premium.is_included {
            fees = [fees[0] + taxes[0], fees[1] + taxes[1]];
        }
        let gross = |part: TaxedAmount| part.net.minor + part.tax.minor;
        let hammer_tax = on_hammer.map_or(0, |part| part.tax.minor);
        LotCost {
            hammer: money(hammer),
            premium: money(fees[0]),
            shipping: money(fees[1]),
            tax: money(if is_margin {
                0
            } else {
                hammer_tax + on_fees.tax.minor
            }),
            tax_rule: rates.rule,
            tax_percent: rates.premium.percent,
            total: money(on_hammer.map_or(hammer, gross) + gross(on_fees)),
            taxes: Some(LotTaxes {
                hammer: on_hammer,
                premium: on_fees,
                hammer_owed_by: rates.hammer_owed_by,
                margin_goods: is_margin.then_some(rates.margin_goods),
            }),
        }
    }
}

fn shipping(lot: &NewLot, handover: Handover) -> i64 {
    let shipping = lot.shipping.filter(|_| handover == Handover::Shipping);
    shipping.map_or(0, |shipping| shipping.minor)
}

/// The parts of a buyer's cost beside the hammer price, by their recipient.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Split {
    /// The tax on the hammer price that was added, and goes to the seller.
    pub(super) sellers_tax: i64,
    /// The tax on the hammer price that the auction house owes.
    pub(super) house_tax: i64,
    /// The part of `house_tax` that the hammer price contains.
    pub(super) deducted: i64,
    /// Premium and shipping without tax.
    pub(super) fees: i64,
    pub(super) fees_tax: i64,
}

impl Split {
    pub(super) fn of(taxes: LotTaxes) -> Self {
        let mut split = Self {
            fees: taxes.premium.net.minor,
            fees_tax: taxes.premium.tax.minor,
            ..Self::default()
        };
        if let Some(TaxedAmount {
            tax, is_included, ..
        }) = taxes.hammer
        {
            match (taxes.hammer_owed_by, is_included) {
                (TaxDebtor::Seller, true) => {}
                (TaxDebtor::Seller, false) => split.sellers_tax = tax.minor,
                (TaxDebtor::House, true) => {
                    (split.house_tax, split.deducted) = (tax.minor, tax.minor)
                }
                (TaxDebtor::House, false) => split.house_tax = tax.minor,
            }
        }
        split
    }
}

/// A lot's cost in a sale that was published below feature level 20, where the tax on each part is rounded separately.
pub(super) fn legacy_cost(
    terms: &SaleTerms,
    lot: &NewLot,
    hammer: i64,
    handover: Handover,
) -> (LotCost, Split) {
    let tax_rule = lot.tax_rule.unwrap_or(terms.tax_rule);
    let rate = TaxRate {
        percent: lot.tax.unwrap_or(terms.tax),
        is_included: tax_rule == TaxRule::Included,
    };
    let mut fees = [tiered_fee(&terms.premium, hammer), shipping(lot, handover)];
    let taxes = fees.map(|minor| rate.on(minor));
    let fees_tax = taxes[0] + taxes[1];
    let (sellers_tax, shown) = match tax_rule {
        TaxRule::PremiumOnly => (0, fees_tax),
        TaxRule::Standard => (rate.on(hammer), rate.on(hammer) + fees_tax),
        TaxRule::Included => (0, rate.on(hammer) + fees_tax),
        TaxRule::Margin => {
            fees = [fees[0] + taxes[0], fees[1] + taxes[1]];
            (0, 0)
        }
    };
    let added = if rate.is_included { 0 } else { shown };
    let total = hammer + fees[0] + fees[1] + added;
    let money = |minor| lot.start.with(minor);
    let cost = LotCost {
        hammer: money(hammer),
        premium: money(fees[0]),
        shipping: money(fees[1]),
        tax: money(shown),
        tax_rule,
        tax_percent: rate.percent,
        total: money(total),
        taxes: None,
    };
    let split = Split {
        sellers_tax,
        fees: total - hammer - sellers_tax - fees_tax,
        fees_tax,
        ..Split::default()
    };
    (cost, split)
}

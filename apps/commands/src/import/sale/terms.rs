//! The terms of a sale, from the command line.

use app_rules::auctions::saleroom::{FinePercent, PremiumTier, TaxRate, TaxRule};
use app_rules::{Currency, Money};
use clap::Args;
use cli_shared::failure::Failure;
use jiff::SignedDuration;
use serde_json::{Value, json};
use sheets::amount;
use sheets::catalogue::sale::{moment, percent, tax_rate, tax_rule};

use crate::parsers::lots::Schedule;

/// The terms of a sale. Omitted terms take their defaults, or stay as they are.
#[derive(Debug, Args)]
#[command(next_help_heading = "Terms of the sale")]
#[group(requires = "sale", conflicts_with = "sale_id", multiple = true)]
pub(super) struct TermsArgs {
    /// Name of the invoice issuer
    #[arg(long, value_name = "NAME", requires = "issuer_address")]
    issuer: Option<String>,
    /// Issuer's address, as shown on invoices
    #[arg(long, value_name = "ADDRESS", requires = "issuer")]
    issuer_address: Option<String>,
    /// Issuer's VAT number
    #[arg(long, value_name = "NUMBER", requires = "issuer")]
    issuer_tax_id: Option<String>,
    /// Location of the lots, where buyers can pick them up
    #[arg(long)]
    place: Option<String>,
    /// Buyer's premium. Repeat it for tiers: 20@10000 applies 20 % to the part of a price from 10000 up
    #[arg(long, value_name = "PERCENT[@FROM]")]
    premium: Vec<String>,
    /// Fixed amount for each lot, added to the buyer's premium
    #[arg(long, value_name = "AMOUNT")]
    fee: Option<String>,
    /// Commission that sellers pay to the auction house. Repeat it for tiers, like --premium
    #[arg(long, value_name = "PERCENT[@FROM]")]
    commission: Vec<String>,
    /// Minimum commission for each sold lot
    #[arg(long, value_name = "AMOUNT")]
    commission_minimum: Option<String>,
    /// Tax rate on the commission, and on lots that specify none
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    tax: Option<FinePercent>,
    /// Tax rule for lots that specify none: premium_only, standard, margin or included [default: premium_only]
    #[arg(long, value_name = "RULE", value_parser = tax_rule)]
    tax_rule: Option<TaxRule>,
    /// Separate tax on hammer prices, such as 5 or "20 included"
    #[arg(long, value_name = "RATE", value_parser = tax_rate)]
    hammer_tax: Option<TaxRate>,
    /// Separate tax on the premium, the fee and shipping
    #[arg(long, value_name = "RATE", value_parser = tax_rate)]
    premium_tax: Option<TaxRate>,
    /// Separate tax on the commission
    #[arg(long, value_name = "RATE", value_parser = tax_rate)]
    commission_tax: Option<TaxRate>,
    /// Party that remits the tax on hammer prices [default: seller]
    #[arg(long, value_name = "PARTY", value_parser = ["seller", "house"])]
    hammer_tax_owed_by: Option<String>,
    /// IBAN or account number for bank transfers. The issuer is its holder
    #[arg(long, value_name = "NUMBER", requires = "issuer")]
    bank_account: Option<String>,
    /// BIC, sort code or routing number of that account
    #[arg(long, value_name = "CODE", requires = "bank_account")]
    bank_code: Option<String>,
    /// Deposit that a bidder pays to get a paddle
    #[arg(long, value_name = "AMOUNT")]
    deposit: Option<String>,
    /// Bidding limit of a new paddle: the maximum total of its leading and winning bids
    #[arg(long, value_name = "AMOUNT")]
    limit: Option<String>,
    /// Soft close: minimum time between a lot's last bid and its end [default: 2m]
    #[arg(long, value_name = "DURATION")]
    extension: Option<SignedDuration>,
}

impl TermsArgs {
    /// Whether the terms that a new sale needs are given.
    pub(super) const fn are_given(&self) -> bool {
        self.issuer.is_some()
    }

    /// The given terms, as `create_sale` takes them.
    pub(super) fn terms(
        &self,
        (title, currency): (&str, Currency),
        schedule: Option<Schedule>,
        pace: Option<SignedDuration>,
    ) -> Result<Value, Failure> {
        let money = |option: &str, text: &str| match amount::parse_minor(text, currency) {
            Ok(minor) => Ok(Money { minor, currency }),
            Err(error) => Err(Failure::Usage(format!("{option} {text}: {error}"))),
        };
        let optional = |option: &str, text: &Option<String>| {
            text.as_deref().map(|text| money(option, text)).transpose()
        };
        let seconds = |option: &str, span: Option<SignedDuration>| {
            let seconds = span.map(|span| u32::try_from(span.as_secs())).transpose();
            seconds.map_err(|_| {
                Failure::Usage(format!("{option} must be a duration such as 30s or 2m"))
            })
        };
        let tiers = |option: &str, texts: &[String]| {
            let tier = |text: &String| {
                let (share, from) = text.split_once('@').unwrap_or((text, "0"));
                Ok(PremiumTier {
                    from: money(&format!("{option} from"), from)?,
                    percent: percent(share)
                        .map_err(|why| Failure::Usage(format!("{option}: {why}")))?,
                })
            };
            let tiers: Result<Vec<_>, Failure> = texts.iter().map(tier).collect();
            tiers.map(|tiers| Some(tiers).filter(|tiers| !tiers.is_empty()))
        };
        // A sale has either a flat commission or tiers, so each replaces the other.
        let (commission, commission_tiers) =
            match tiers("--commission", &self.commission)?.as_deref() {
                None => (None, None),
                Some([flat]) if flat.from.minor == 0 => (Some(flat.percent), Some(Vec::new())),
                Some(tiers) => (Some(FinePercent::default()), Some(tiers.to_vec())),
            };
        let opens_at = schedule
            .map(|schedule| schedule.start)
            .filter(|start| *start > grid::time::now_utc());
        let holder = self.bank_account.as_ref().and(self.issuer.as_ref());
        let mut terms = json!({
            "title": title, "currency": currency.code(), "place": self.place,
            "opens_at": opens_at.map(moment), "first_end": schedule.map(|schedule| moment(schedule.end)),
            "pace_s": seconds("--pace", pace)?, "extension_s": seconds("--extension", self.extension)?,
            "premium": tiers("--premium", &self.premium)?, "fee": optional("--fee", &self.fee)?,
            "commission": commission, "commission_tiers": commission_tiers,
            "commission_minimum": optional("--commission-minimum", &self.commission_minimum)?,
            "tax": self.tax, "tax_rule": self.tax_rule,
            "taxes": {
                "hammer": self.hammer_tax, "premium": self.premium_tax, "commission": self.commission_tax,
                "hammer_owed_by": self.hammer_tax_owed_by,
            },
            "deposit": optional("--deposit", &self.deposit)?, "limit": optional("--limit", &self.limit)?,
            "issuer": {"name": self.issuer, "address": self.issuer_address, "tax_id": self.issuer_tax_id},
            "bank": {"holder": holder, "number": self.bank_account, "bank_code": self.bank_code},
        });
        remove_nulls(&mut terms);
        Ok(terms)
    }
}

fn remove_nulls(value: &mut Value) {
    if let Some(fields) = value.as_object_mut() {
        fields.values_mut().for_each(remove_nulls);
        fields.retain(|_, value| !value.is_null() && *value != json!({}));
    }
}

/// Sets the given terms in a sale's terms. The parts of the issuer and of the taxes that are not given stay.
pub(super) fn merge(terms: &mut Value, given: &Value) {
    for (name, value) in given.as_object().into_iter().flatten() {
        match value
            .as_object()
            .filter(|_| name == "issuer" || name == "taxes")
        {
            Some(parts) => parts
                .iter()
                .for_each(|(part, value)| terms[name][part] = value.clone()),
            None => terms[name] = value.clone(),
        }
    }
}

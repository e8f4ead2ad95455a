//! Calls for wallets and exchange rates.

use app_api_core::calls::{
    self, DomainResult, as_caller, basic_command, command, command_with, fingerprint_of, own_query,
};
use app_api_core::meters;
use app_api_core::payments::features;
use app_api_core::{AppGrid, ContextExt};
use app_rules::domains::{Answer, Command, DomainQuery};
use app_rules::payments::rates::{self, Rates, SetRates};
use app_rules::payments::wallet::{
    self, EndPayment, Exchange, Moved, Payment, Quoted, RecordWithdrawal, TopUp, Transfer, Wallets,
    Withdraw,
};
use app_rules::{LEVEL_PAYMENT_TRACKING, Money, UserId};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, Public, Staff};
use gateway::calls::{Call, CallContext};
use gateway::quotas::Quota;
use schemars::JsonSchema;
use serde::Deserialize;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        own_query::<Wallets>("wallets", "/v1/wallets", LoggedIn, |user| {
            wallet::Query::Wallets { user }.into()
        }),
        command::<Transfer, Moved>("transfer", "/v1/wallets/transfer", LoggedIn)
            .quota(Quota::Each(meters::TRANSFERS)),
        command::<TopUp, Payment>("top_up", "/v1/wallets/top-up", LoggedIn)
            .quota(Quota::Each(meters::PAYMENTS)),
        basic_command::<EndPayment, Payment>("end_payment", "/v1/wallets/end-payment").draining(),
        command::<Withdraw, Payment>("withdraw", "/v1/wallets/withdraw", LoggedIn)
            .quota(Quota::Each(meters::PAYMENTS)),
        command::<RecordWithdrawal, Moved>(
            "record_withdrawal",
            "/v1/wallets/record-withdrawal",
            Staff,
        ),
        command_with("quote", "/v1/wallets/quote", LoggedIn, quote)
            .quota(Quota::Each(meters::RECORDS)),
        command::<Exchange, Moved>("exchange", "/v1/wallets/exchange", LoggedIn)
            .quota(Quota::Each(meters::RECORDS)),
        own_query::<Rates>("rates", "/v1/rates", Public, |_| DomainQuery::Rates),
        command_with("set_rates", "/v1/rates", Staff, set_rates),
    ]
}

pub(crate) async fn of(grid: &AppGrid, user: UserId) -> Result<Wallets, Failure> {
    let query = DomainQuery::Wallet(wallet::Query::Wallets { user });
    match calls::read(grid, user.0, query).await? {
        Answer::Wallet(wallet::Answer::Wallets(wallets)) => Ok(wallets),
        _ => Err(Failure::unexpected("expected wallets")),
    }
}

async fn set_rates(context: CallContext<'_>, (): (), mut sent: SetRates) -> DomainResult<Rates> {
    let fingerprint = fingerprint_of(&sent.clone().into());
    // Earlier feature levels accept a future date without confirmation, and do not know the field.
    sent.anyway &= context.grid().client.feature_level() >= LEVEL_PAYMENT_TRACKING;
    as_caller(context, &fingerprint, sent.into()).await
}

/// Get a quote for a currency exchange.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Quote {
    /// The amount to exchange.
    sell: Money,
    /// The code of the target currency.
    #[serde(with = "app_rules::money::code")]
    #[schemars(with = "String")]
    buy: app_rules::Currency,
}

/// Adds the current rate, which a client cannot supply.
async fn quote(
    context: CallContext<'_>,
    (): (),
    Quote { sell, buy }: Quote,
) -> DomainResult<Quoted> {
    let at = |rate| Command::from(wallet::Quote { sell, buy, rate });
    features::check(context.shared, &at(None))?;
    let rates = calls::read(context.grid(), rates::RATES_ID, DomainQuery::Rates);
    let Answer::Rates(rates) = rates.await? else {
        return Err(Failure::unexpected("expected the rates"));
    };
    let rate = rates.and_then(|rates| rates.between(sell.currency, buy));
    as_caller(context, &fingerprint_of(&at(None)), at(rate)).await
}

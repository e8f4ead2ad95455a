//! Limits on payments for tickets: cash at the counter, and the providers' minimum amounts.

use std::sync::LazyLock;

use app_api_core::CoreExt;
use app_rules::{Currency, Money};
use gateway::Shared;

/// Whether the counter takes cash. By default it does not where payments need fiscal receipts, because it is not a fiscal till.
pub(crate) fn takes_cash(shared: &Shared) -> bool {
    let setup = shared.core().payments.get();
    let gives_receipts = setup.is_some_and(|setup| setup.needs_mail);
    shared
        .settings
        .counter_takes_cash
        .unwrap_or(!gives_receipts)
}

/// Checks a total against its provider's minimum amount. Zero needs no provider.
///
/// # Errors
/// The provider's limit, in words.
pub(crate) fn check_minimum(shared: &Shared, total: Money) -> Result<(), String> {
    // Unlike a list price, a total is rounded up to the hundredth when it is charged.
    let charged = match total.currency.minor_digits() {
        3 => total.with(total.minor.saturating_add(9) / 10 * 10),
        _ => total,
    };
    match shared.core().providers() {
        Some(providers) if total.minor > 0 => providers.can_charge(charged),
        _ => Ok(()),
    }
}

/// Whether any provider has a minimum amount. If none has, a checkout saves the query for its total.
pub(super) fn has_minimum_amounts(shared: &Shared) -> bool {
    static CURRENCIES: LazyLock<Vec<Currency>> =
        LazyLock::new(|| Currency::codes().filter_map(Currency::from_code).collect());
    shared.core().providers().is_some_and(|providers| {
        let is_too_small = |&currency| providers.can_charge(Money { minor: 1, currency }).is_err();
        CURRENCIES.iter().any(is_too_small)
    })
}

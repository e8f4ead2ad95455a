//! The options of an import.

use app_rules::Currency;
use sheets::amount::DecimalSign;

/// Supplements or overrides a plan. Categories match by name: exactly if possible, otherwise regardless of case and accents.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// Used if the plan names no currency.
    pub currency: Option<Currency>,
    /// Categories with their prices, as people type them.
    pub prices: Vec<(String, String)>,
    /// Categories that are held back.
    pub hold_back: Vec<String>,
    /// Categories that are on sale regardless of their names.
    pub sell: Vec<String>,
    /// Whether all categories that are not in `hold_back` are on sale.
    pub sell_others: bool,
    /// The decimal sign of a table's prices.
    pub decimal: Option<DecimalSign>,
    /// Whether the seats of a table that are not on sale are left out.
    pub only_open: bool,
}

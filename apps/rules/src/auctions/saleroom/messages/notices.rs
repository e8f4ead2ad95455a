//! The cross-partition messages to a sale. Its messages to wallets are [`SaleMoney`](crate::payments::wallet::SaleMoney).

use serde::{Deserialize, Serialize};

use crate::domain::message;
use crate::feature_level::LEVEL_SALEROOM;
use crate::money::Money;

/// A cross-partition message about a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// A wallet reports whether it holds the deposit.
    DepositHeld {
        /// Whether the balance was sufficient.
        is_there: bool,
    },
    /// A wallet reports whether it has paid an invoice.
    Collected {
        /// The invoice's number.
        number: u32,
        /// The amount paid, if the balance was sufficient.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        money: Option<Money>,
        /// Whether the wallet has released the deposit.
        used_deposit: bool,
    },
    /// Makes a user's slot emit `own_sale_changed`.
    Changed {},
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        LEVEL_SALEROOM
    }
}

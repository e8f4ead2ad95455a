//! Wallet features that the operator can turn off. The gateway rejects their commands, and pages hide them.

use grid_config::WalletSettings;
use processing_unit::accounts::gift;
use processing_unit::domains::Command;
use processing_unit::payments::wallet;

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// Rejects a command whose feature is turned off.
pub(crate) fn check(offered: WalletSettings, command: &Command) -> Result<(), Failure> {
    let transfers = (offered.transfers, "sending money to others");
    let command = match command {
        Command::Wallet(command) => command,
        Command::Gift(gift::Command::Offer(gift::Offer {
            given: gift::Given::Money(_),
            ..
        })) => return allow(transfers),
        _ => return Ok(()),
    };
    allow(match command {
        wallet::Command::Transfer(_) => transfers,
        wallet::Command::Quote(_) | wallet::Command::Exchange(_) => {
            (offered.exchange, "exchanging money")
        }
        wallet::Command::TopUp(command) if command.quote_id.is_some() => {
            (offered.exchange, "exchanging money")
        }
        wallet::Command::Withdraw(_) => (offered.withdrawals, "paying money out of wallets"),
        wallet::Command::TopUp(_) | wallet::Command::EndPayment(_) => return Ok(()),
    })
}

fn allow((is_offered, what): (bool, &str)) -> Result<(), Failure> {
    match is_offered {
        true => Ok(()),
        false => Err(Failure::new(
            ErrorCode::Forbidden,
            format!("this house does not offer {what}"),
        )),
    }
}

/// The names of the settings that are turned off, so that pages can hide their features.
pub(crate) fn not_offered(offered: WalletSettings) -> Vec<&'static str> {
    let parts = [
        ("transfers", offered.transfers),
        ("exchange", offered.exchange),
        ("withdrawals", offered.withdrawals),
    ];
    let lacking = parts.into_iter().filter(|(_, is_offered)| !is_offered);
    lacking.map(|(name, _)| name).collect()
}

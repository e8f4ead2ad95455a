//! Wallet features that the operator can turn off. The gateway rejects their commands, and pages hide them.

use app_rules::accounts::gift;
use app_rules::domains::Command;
use app_rules::payments::wallet;
use gateway::{ErrorCode, Failure, Shared};

use crate::state::CoreExt;

fn lacks_payouts(shared: &Shared) -> bool {
    let setup = shared.core().payments.get();
    setup.is_some_and(|setup| setup.lacks_payouts)
}

/// Rejects a command whose feature is turned off.
pub fn check(shared: &Shared, command: &Command) -> Result<(), Failure> {
    let offered = shared.settings.wallets;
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
        wallet::Command::Withdraw(_) if offered.withdrawals && lacks_payouts(shared) => {
            let text = "the payment provider cannot pay money out of wallets: ask the operator for a bank transfer";
            return Err(Failure::new(ErrorCode::Forbidden, text));
        }
        wallet::Command::Withdraw(_) => (offered.withdrawals, "paying money out of wallets"),
        wallet::Command::TopUp(_)
        | wallet::Command::EndPayment(_)
        | wallet::Command::RecordWithdrawal(_) => return Ok(()),
    })
}

fn allow((is_offered, what): (bool, &str)) -> Result<(), Failure> {
    match is_offered {
        true => Ok(()),
        false => Err(Failure::new(
            ErrorCode::Forbidden,
            format!("this site does not offer {what}"),
        )),
    }
}

/// The names of the settings that are turned off, so that pages can hide their features.
pub fn not_offered(shared: &Shared) -> Vec<&'static str> {
    let offered = shared.settings.wallets;
    let parts = [
        ("transfers", offered.transfers),
        ("exchange", offered.exchange),
        ("withdrawals", offered.withdrawals && !lacks_payouts(shared)),
    ];
    let lacking = parts.into_iter().filter(|(_, is_offered)| !is_offered);
    lacking.map(|(name, _)| name).collect()
}

//! Quotas on emails and text messages. The handler that picks a recipient charges them, because a call may send either kind
//! or nothing.

use app_api_core::meters;
use credentials::address::canonical_mail;
use gateway::auth::Caller;
use gateway::quotas::{Charge, Meter, Usage, charge};
use gateway::{Failure, Shared};

use crate::state::StateExt;

/// The digits of the shortest phone number with its country.
const PHONE_DIGITS_MIN: usize = 7;

/// Charges an email to `address`.
///
/// # Errors
/// `quota_exceeded`, or `bad_request` for an address of the text message service.
pub(crate) async fn charge_mail<'a>(
    shared: &'a Shared,
    caller: Caller,
    address: &str,
) -> Result<Charge<'a>, Failure> {
    let pattern = shared.settings.identity.phone_mail.as_deref();
    // Such an email is a paid text, and would bypass that quota and the list of countries.
    if pattern.is_some_and(|pattern| reaches_a_phone(pattern, address)) {
        let text = "that address forwards to a phone: give an email address";
        return Err(Failure::bad_request(text));
    }
    charge_message(shared, caller, meters::MAILS, address).await
}

/// Charges one message to `recipient`. For an email, use [`charge_mail`].
pub(crate) async fn charge_message<'a>(
    shared: &'a Shared,
    caller: Caller,
    meter: &'static Meter,
    recipient: &str,
) -> Result<Charge<'a>, Failure> {
    let usage = Usage {
        recipient: Some(shared.state().mailboxes.of(recipient)),
        ..Usage::one(meter)
    };
    Box::pin(charge(shared, caller, usage)).await
}

/// Whether an address has a number in it and the domain of `pattern`, such as `{phone}@sms.example`.
fn reaches_a_phone(pattern: &str, address: &str) -> bool {
    let (pattern, address) = (canonical_mail(pattern), canonical_mail(address));
    let domain = &pattern[pattern.rfind('@').unwrap_or(0)..];
    let fixed_part = domain.rsplit('}').next().unwrap_or(domain);
    let rest = address.strip_suffix(fixed_part).unwrap_or_default();
    rest.bytes().filter(u8::is_ascii_digit).count() >= PHONE_DIGITS_MIN
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_the_text_service_are_recognised_in_every_spelling() {
        for (pattern, address, expected) in [
            ("{phone}@sms.example", "447700900001@sms.example", true),
            ("{phone}@sms.example", "447700900001+a@SMS.example.", true),
            ("sms+{phone}@a.example", "sms+447700900001@a.example", true),
            ("a@{phone}.sms.example", "a@447700900001.sms.example", true),
            ("sms+{phone}@a.example", "ann1990@a.example", false),
            ("{phone}@sms.example", "447700900001@mysms.example", false),
        ] {
            assert_eq!(reaches_a_phone(pattern, address), expected, "{address}");
        }
    }
}

//! One-time codes and links that prove control of an email address or a phone number.

use app_api_core::meters;
use app_api_core::{ContextExt, CoreExt};
use app_rules::accounts::handle::{Code, CodeProof, HandleOp, LOGIN_CODE_MS};
use app_rules::accounts::person::{self, SetPerson};
use app_rules::{UserId, fold_code};
use gateway::Failure;
use gateway::auth::{Caller, random};
use gateway::calls::CallContext;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::handles::Name;
use super::keys::{AccountKeys, Purpose};
use super::{profile, store};
use crate::quotas::messages::{charge_mail, charge_message};
use crate::state::StateExt;

/// Send a one-time code to register, log in, or verify a new email address or phone number. The response does not
/// reveal whether an account exists.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskCode")]
pub(super) struct CodeRequest {
    /// An email address, a phone number with its country code, or a login name.
    who: String,
    /// The language of the email, such as `de`.
    language: Option<String>,
    /// The `device` token from an earlier login. Codes for a known device are counted separately from those that
    /// strangers request.
    device: Option<String>,
}

/// The request was accepted. A code is sent if there is a recipient for it.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct CodeSent {
    /// The code's lifetime, in seconds.
    good_for_s: u64,
}

/// The device's ID, if its token shows that it has logged in to this owner's account before.
pub(super) fn known_device(
    keys: &AccountKeys,
    device: Option<&str>,
    owner: Option<UserId>,
) -> Option<Uuid> {
    let (user, device) = keys.signed(Purpose::Device, device?)?;
    (Some(UserId(user)) == owner).then_some(device)
}

/// Extracts the digits of a typed or pasted code.
pub(crate) fn digits(code: &str) -> String {
    let folded = fold_code(code);
    // One more than a code has, so that a longer number is wrong.
    folded
        .chars()
        .filter(char::is_ascii_digit)
        .take(7)
        .collect()
}

pub(super) fn typed(code: &str) -> CodeProof {
    CodeProof::Digits(digits(code))
}

/// Rejects an invalid name or language.
pub(crate) fn check_person(
    name: Option<&String>,
    language: Option<&String>,
) -> Result<(), Failure> {
    let set = SetPerson {
        name: name.cloned(),
        language: language.cloned(),
        ..SetPerson::default()
    };
    person::check(&set).map_err(store::refused)
}

pub(super) async fn request_code(
    context: CallContext<'_>,
    (): (),
    sent: CodeRequest,
) -> Result<CodeSent, Failure> {
    let (shared, grid, caller) = (context.shared, context.grid(), context.by.caller);
    let keys = shared.logins().accounts()?;
    check_person(None, sent.language.as_ref())?;
    let name = store::read_name(shared, &sent.who).await?;
    let found = store::find_by_handle(grid, name.handle()).await?;
    let is_for_phone = matches!(name, Name::Phone(_));
    let is_new_to_account = found.is_none() && caller.session.is_some();
    let to = match (&name, &found) {
        (Name::Phone(number), _) => {
            let address = shared.settings.identity.sms_email_address(&number.text);
            let rule = "who: this house sends nothing to phones; use an email address";
            let address = address.ok_or_else(|| Failure::bad_request(rule))?;
            if !shared.settings.quotas.allows_texts_to(&number.text) {
                let rule =
                    "who: this site sends no text messages to that country; use an email address";
                return Err(Failure::bad_request(rule));
            }
            // Texts cost money, so an anonymous caller cannot have one sent to an unknown number.
            (found.is_some() || is_new_to_account).then_some(address)
        }
        (_, Some((_, account))) => Some(account.mail.text.clone()),
        (Name::Mail(typed), None) => Some(typed.text.clone()),
        (Name::Login(_), None) => None,
    };
    let owner = found.map(|(owner, _)| owner);
    let device = known_device(keys, sent.device.as_deref(), owner);
    // A device that has logged in before uses its owner's quotas, so that strangers cannot lock the owner out.
    let payer = match owner.filter(|_| device.is_some()) {
        Some(user) => Caller {
            user,
            is_anonymous: false,
            ..caller
        },
        None => caller,
    };
    let recipient = match &name {
        Name::Phone(number) => number.text.trim_start_matches('+'),
        _ => to.as_deref().unwrap_or(&sent.who),
    };
    let counted_as = device.map_or_else(
        || recipient.to_owned(),
        |device| format!("{device}.{recipient}"),
    );
    // Charged even if nothing is sent: an exhausted quota must not reveal which numbers have an account.
    let charge = match is_for_phone {
        true => charge_message(shared, payer, meters::TEXTS, &counted_as).await?,
        false => charge_mail(shared, payer, &counted_as).await?,
    };
    if let Some(to) = to {
        let code = Code {
            to,
            is_for_phone,
            language: sent.language,
            digits: format!("{:06}", random()? % 1_000_000),
            // No link for an address change: following it would create a second account.
            link: match is_for_phone || is_new_to_account {
                true => Uuid::nil(),
                false => Uuid::from_u128(random()?),
            },
        };
        charge.settle(Box::pin(send(context, (name.handle(), code), &counted_as)).await)?;
    } else {
        charge.refund();
    }
    let good_for_s = LOGIN_CODE_MS / 1_000;
    Ok(CodeSent { good_for_s })
}

/// Counts a code for its recipient and sends it, in one command if the handle is also the recipient's mailbox.
async fn send(
    context: CallContext<'_>,
    (handle, code): (Uuid, Code),
    counted_as: &str,
) -> Result<(), Failure> {
    let (shared, caller, key) = (
        context.shared,
        &context.by.caller,
        store::request_key(context)?,
    );
    let act = if profile::mailbox_of(shared, counted_as).await? == handle {
        shared.edge.code(caller)?;
        HandleOp::CountAndSendCode(code)
    } else {
        profile::count_for_recipient(shared, (caller, key), counted_as).await?;
        HandleOp::SendCode(code)
    };
    shared.state().login_batching.wait().await;
    store::act_once(shared.app_grid(), key, handle, act)
        .await
        .map(drop)
}

//! The fields of `log_in` that only a new account takes: its name in parts, a login name and a phone number.

use app_api_core::CoreExt;
use app_rules::LEVEL_PERSONS;
use app_rules::accounts::person::{NameParts, Registration};
use gateway::{Failure, Shared};

use super::codes::check_person;
use super::login_request::LogIn;
use super::store;

pub(super) const LOGIN_RULE: &str = "login: 3 to 32 of the letters a to z, digits, dots, hyphens and underscores, with a letter first";
pub(super) const PHONE_RULE: &str = "phone: a number with its country, such as +49 170 1234567";

/// Validates the form while its code is still unused, and sets `name` from its parts.
pub(super) async fn read(
    shared: &Shared,
    sent: &mut LogIn,
) -> Result<Option<Registration>, Failure> {
    let filled = |text: &Option<String>| {
        Some(text.as_deref()?.trim().to_owned()).filter(|it| !it.is_empty())
    };
    let [first_name, surname, login, phone] =
        [&sent.first_name, &sent.surname, &sent.login, &sent.phone].map(filled);
    if [&first_name, &surname, &login, &phone]
        .iter()
        .all(|it| it.is_none())
    {
        return Ok(None);
    }
    shared.app_grid().require(
        LEVEL_PERSONS,
        "`first_name`, `surname`, `login` and `phone`",
    )?;
    let name_parts = match (first_name, surname, &sent.name) {
        (None, None, _) => None,
        (Some(first_name), Some(surname), None) => {
            sent.name = Some(format!("{first_name} {surname}"));
            check_person(sent.name.as_ref(), None)?;
            Some(NameParts {
                first_name,
                surname,
            })
        }
        // Some people have only one name.
        (first_name, surname, None) => {
            sent.name = first_name.or(surname);
            check_person(sent.name.as_ref(), None)?;
            None
        }
        _ => return Err(Failure::bad_request("name: not with first_name or surname")),
    };
    let naming = store::naming(shared).await?;
    let phone = phone.map(|text| {
        naming
            .phone(&text)
            .ok_or_else(|| Failure::bad_request(PHONE_RULE))
    });
    let login = login.map(|text| {
        naming
            .login(&text)
            .ok_or_else(|| Failure::bad_request(LOGIN_RULE))
    });
    Ok(Some(Registration {
        name_parts,
        login: login.transpose()?,
        phone: phone.transpose()?.map(|it| it.text),
    }))
}

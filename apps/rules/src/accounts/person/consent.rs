//! Records an account's consent to the processing of personal data.

use super::messages::{Change, Consent, Consented, PERSONAL_DATA};
use super::space::PersonDomain;
use crate::ids::UserId;
use crate::messages::Context;

impl PersonDomain {
    /// Accepting a version again keeps the first time. Earlier versions remain as change events.
    ///
    /// This consent does not count against `CONSENTS_MAX`, so that other consents cannot block a registration.
    pub(super) fn accept_terms(&mut self, context: Context, user: UserId, version: String) {
        let consent = Consent {
            purpose: PERSONAL_DATA.to_owned(),
            is_given: true,
            at: context.now().into(),
            version: Some(version),
        };
        let consents = &mut self.person_mut(user).consents;
        match consents.iter_mut().find(|one| one.purpose == PERSONAL_DATA) {
            Some(known) if known.version == consent.version => return,
            Some(known) => *known = consent.clone(),
            None => consents.push(consent.clone()),
        }
        context.emit(Change::Consented(Consented { user, consent }));
    }
}

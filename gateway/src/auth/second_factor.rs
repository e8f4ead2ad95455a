//! Withholds the roles of the setting `second_factor_roles` from callers whose token has no second factor.
//!
//! This happens when a token is verified, so it covers HTTP, WebSockets and renewed tokens alike, and a changed setting applies to
//! tokens that are already issued.

use grid_config::ProtectedRole;
use processing_unit::units::Role as SdkRole;

use super::caller::Caller;
use super::roles::{Role, Roles};
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;

/// The roles that need a second factor.
#[derive(Clone, Copy, Debug, Default)]
pub struct Policy(Roles);

impl Policy {
    pub(super) fn new(protected: &[ProtectedRole]) -> Self {
        let mut roles = Roles::default();
        for role in protected {
            roles.insert(match role {
                ProtectedRole::Manager => Role::MANAGER,
                ProtectedRole::Host => Role::HOST,
                ProtectedRole::Cashier => Role::sdk(SdkRole::Cashier),
                ProtectedRole::Steward => Role::sdk(SdkRole::Steward),
                ProtectedRole::Staff => Role::NAMED_STAFF,
            });
        }
        if roles.has(Role::MANAGER) {
            roles.insert(Role::ADMIN);
        }
        Self(roles)
    }

    /// Whether this role needs a second factor.
    pub fn protects(self, role: Role) -> bool {
        self.0.has(role)
    }

    /// Moves the protected roles from `roles` to `withheld`, unless the caller has a second factor.
    pub(super) fn restrict(self, caller: Caller) -> Caller {
        if caller.has_second_factor {
            return caller;
        }
        // Only the domains know their staff, so any caller may be among them.
        let withheld =
            Roles(self.0.0 & (caller.roles.0 | const { Roles::new(&[Role::NAMED_STAFF]).0 }));
        Caller {
            is_manager: caller.is_manager && !self.protects(Role::MANAGER),
            roles: Roles(caller.roles.0 & !withheld.0),
            withheld,
            ..caller
        }
    }
}

/// The rejection of a request that needs a second factor.
pub fn needed(text: String) -> Failure {
    let reason = "second_factor_needed";
    Failure::new(ErrorCode::Forbidden, text).with(Detail::Reason { reason })
}

/// Adds the remedy to a rejection that the caller's withheld roles may have caused.
pub(crate) fn explain(failure: Failure) -> Failure {
    if failure.code != ErrorCode::Forbidden || failure.detail.is_some() {
        return failure;
    }
    needed(format!(
        "{}. Roles and staff rights count only with a second factor: log in with a passkey, set up an authenticator app \
         (start_totp), or use a second factor at your identity provider",
        failure.message
    ))
}

/// The caller with their withheld roles restored.
pub(super) fn unrestricted(caller: &Caller) -> Caller {
    Caller {
        roles: caller.roles.and(caller.withheld),
        ..*caller
    }
}

/// Whether any of the caller's roles are withheld.
pub(crate) fn is_restricted(caller: &Caller) -> bool {
    caller.withheld != Roles::default()
}

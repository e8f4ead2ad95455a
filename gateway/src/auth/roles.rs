//! The roles that tokens grant: the gateway's own, those that the SDK names, and the application's.
//!
//! The SDK's roles and the settings that name them are public API, so they also work on a grid without applications. That list is
//! closed: an application adds its roles through [`crate::application::ApiApplication::roles`].

use processing_unit::units::Role as SdkRole;

/// The roles in tokens that units and spaces do not see.
const GATEWAY_ROLES: [Role; 2] = [Role::SERVICE, Role::HOLDER];

/// A role of a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Role {
    /// The role's name in a token.
    pub name: &'static str,
    /// The role's bit in [`Roles`]: 0–15 are built in, 16–23 are the application's, and 24–31 its staff roles.
    bit: u32,
}

impl Role {
    /// Has rights over the entities that they created.
    pub const HOST: Self = Self::sdk(SdkRole::Host);
    /// Has rights over all hosts' entities.
    pub const MANAGER: Self = Self::sdk(SdkRole::Manager);
    /// A manager who can also revoke sessions.
    pub const ADMIN: Self = Self::sdk(SdkRole::Admin);
    /// A server that works for many users. It has higher limits than a user, and no further rights.
    pub const SERVICE: Self = Self::new("service", 13);
    /// A guest who came by an emailed link: reads their own data, and is otherwise anonymous.
    pub const HOLDER: Self = Self::new("holder", 14);
    /// The rights of users whom an entity names as its staff. The domains grant them, so no token has this role: it appears only
    /// among the roles that are withheld for lack of a second factor.
    pub const NAMED_STAFF: Self = Self::new("staff", 15);

    const fn new(name: &'static str, bit: u32) -> Self {
        Self { name, bit }
    }

    /// A role that deployed units and spaces can require too.
    pub const fn sdk(role: SdkRole) -> Self {
        Self::new(role.name(), role as u32)
    }

    /// An application's role. `number` is unique among its staff roles, or among its others. Staff have their own quotas.
    pub const fn application(name: &'static str, number: u32, is_staff: bool) -> Self {
        assert!(number < 8, "a set has eight bits for each kind of role");
        Self::new(name, number + if is_staff { 24 } else { 16 })
    }
}

/// A set of roles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roles(pub(super) u32);

impl Roles {
    /// The roles of every caller in mode `trusted`.
    pub(super) const TRUSTED: Self = Self::new(&[Role::sdk(SdkRole::Bidder), Role::HOST]);
    /// The staff roles other than host, manager and admin.
    pub(super) const OTHER_STAFF: Self = Self(0xff << 24).and(Self::new(&[
        Role::sdk(SdkRole::Cashier),
        Role::sdk(SdkRole::Steward),
    ]));

    pub const fn new(roles: &[Role]) -> Self {
        match roles {
            [] => Self(0),
            [first, rest @ ..] => Self(1 << first.bit).and(Self::new(rest)),
        }
    }

    /// The names of the roles in this set, each once: `app_roles` may repeat roles of the SDK.
    pub fn names(self, app_roles: &[Role]) -> Vec<String> {
        let built_in = SdkRole::ALL.into_iter().map(Role::sdk);
        let mut known: Vec<Role> = built_in.chain(GATEWAY_ROLES).collect();
        for role in app_roles {
            if !known.contains(role) {
                known.push(*role);
            }
        }
        known
            .into_iter()
            .filter(|role| self.has(*role))
            .map(|role| role.name.to_owned())
            .collect()
    }

    /// The roles with these names. Unknown names are ignored.
    pub fn of<'a>(names: impl Iterator<Item = &'a str>, app_roles: &[Role]) -> Self {
        // No token grants `anyone` or `user`.
        let [_, _, granted @ ..] = SdkRole::ALL;
        let mut roles = Self::default();
        for name in names {
            let built_in = granted.into_iter().map(Role::sdk).chain(GATEWAY_ROLES);
            let mut known = built_in.chain(app_roles.iter().copied());
            if let Some(role) = known.find(|role| role.name == name) {
                roles.insert(role);
            }
        }
        roles
    }

    pub fn insert(&mut self, role: Role) {
        self.0 |= 1 << role.bit;
    }

    /// The union of both sets.
    pub(crate) const fn and(self, others: Self) -> Self {
        Self(self.0 | others.0)
    }

    pub fn has(self, role: Role) -> bool {
        self.0 & (1 << role.bit) != 0
    }

    /// Whether the set has a staff role other than host, manager and admin.
    pub fn has_other_staff_role(self) -> bool {
        self.0 & Self::OTHER_STAFF.0 != 0
    }

    /// Whether these are the roles of a user without an account.
    pub fn is_guest(self) -> bool {
        let has = |role| self.has(Role::sdk(role));
        self.has(Role::HOLDER) || (has(SdkRole::Buyer) && !has(SdkRole::Bidder))
    }
}

#[cfg(test)]
mod tests {
    use super::{Role, Roles, SdkRole};

    #[test]
    fn a_role_of_both_the_sdk_and_the_application_is_named_once() {
        let app_roles = [
            Role::sdk(SdkRole::Bidder),
            Role::application("pilot", 0, false),
        ];
        assert_eq!(
            Roles::new(&app_roles).names(&app_roles),
            ["bidder", "pilot"]
        );
    }
}

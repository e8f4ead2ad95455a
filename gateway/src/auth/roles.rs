//! The roles that tokens grant.

/// A role of a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub enum Role {
    /// Bids and buys.
    Bidder = 1,
    /// A guest without an account: buys seats, and cannot bid.
    Buyer = 256,
    /// Offers auctions and events, and runs their own.
    Host = 2,
    /// Runs all hosts' auctions and events.
    Manager = 4,
    /// A manager who can also revoke sessions.
    Admin = 8,
    /// Confirms the payment of holds. Typically a shop's server.
    Cashier = 64,
    /// Checks tickets in at the doors.
    Steward = 128,
    /// A guest who came by an emailed link: can view and print their tickets.
    Holder = 512,
    /// The rights of the named staff of events, sales and desks. The domains grant them, so no token has this role: it appears only
    /// among the roles that are withheld for lack of a second factor.
    NamedStaff = 1024,
}

impl Role {
    /// The roles that a token can have.
    const ALL: [Self; 8] = [
        Self::Bidder,
        Self::Buyer,
        Self::Host,
        Self::Manager,
        Self::Admin,
        Self::Cashier,
        Self::Steward,
        Self::Holder,
    ];

    /// The role's name in a token.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Bidder => "bidder",
            Self::Buyer => "buyer",
            Self::Host => "host",
            Self::Manager => "manager",
            Self::Admin => "admin",
            Self::Cashier => "cashier",
            Self::Steward => "steward",
            Self::Holder => "holder",
            Self::NamedStaff => "staff",
        }
    }
}

/// A set of roles. Unknown role names are ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roles(pub u16);

impl Roles {
    pub fn of<'a>(names: impl Iterator<Item = &'a str>) -> Self {
        let mut roles = Self::default();
        for name in names {
            let found = Role::ALL.into_iter().find(|role| role.as_str() == name);
            if let Some(role) = found {
                roles.insert(role);
            }
        }
        roles
    }

    pub fn insert(&mut self, role: Role) {
        self.0 |= role as u16;
    }

    /// The union of both sets.
    pub(crate) fn and(self, others: Self) -> Self {
        Self(self.0 | others.0)
    }

    pub fn has(self, role: Role) -> bool {
        self.0 & role as u16 != 0
    }

    /// Whether the set is exactly one of the roles that a guest can have.
    pub fn is_guest_role(self) -> bool {
        self.0 == Role::Buyer as u16 || self.0 == Role::Holder as u16
    }
}

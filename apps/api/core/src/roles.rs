//! The applications' roles, and the permissions that their calls require.

use gateway::auth::Role;
use gateway::auth::authorisation::{Permission, PermissionSpec};
use gateway::auth::roles::Roles;
use processing_unit::units::Role as SdkRole;

/// Bids and buys.
pub const BIDDER: Role = Role::sdk(SdkRole::Bidder);
/// A guest without an account: buys seats, and cannot bid.
pub const BUYER: Role = Role::sdk(SdkRole::Buyer);
/// Confirms the payment of holds. Typically a shop's server.
pub const CASHIER: Role = Role::sdk(SdkRole::Cashier);
/// Checks tickets in at the doors.
pub const STEWARD: Role = Role::sdk(SdkRole::Steward);

/// Create a new role with [`Role::application`], and list it here.
pub const ROLES: &[Role] = &[BIDDER, BUYER, CASHIER, STEWARD];

pub const BIDDERS: Permission = Permission::Application(&PermissionSpec {
    roles: Roles::new(&[BIDDER]),
    description: "bidders",
    denial: "that needs the role bidder",
});
pub const BUYERS: Permission = Permission::Application(&PermissionSpec {
    roles: Roles::new(&[BIDDER, BUYER]),
    description: "bidders and buyers",
    denial: "that needs the role bidder or buyer",
});
/// [`BUYERS`], and callers who can become a guest.
pub const VISITORS: Permission = Permission::Application(&PermissionSpec {
    roles: Roles::new(&[Role::sdk(SdkRole::Anyone), BIDDER, BUYER]),
    description: "bidders, buyers and callers without a login",
    denial: "that needs the role bidder or buyer, or no login",
});
pub const PAYERS: Permission = Permission::Application(&PermissionSpec {
    roles: Roles::new(&[BIDDER, BUYER, CASHIER]),
    description: "bidders, buyers and cashiers",
    denial: "that needs the role bidder or cashier",
});
pub const SELLERS: Permission = Permission::Application(&PermissionSpec {
    roles: Roles::new(&[Role::HOST, Role::MANAGER, Role::ADMIN]),
    description: "hosts and managers",
    denial: "that needs the role host or manager",
});

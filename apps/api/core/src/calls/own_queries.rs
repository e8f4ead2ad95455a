//! The queries for a user's own data, by the type of their response.

use app_rules::UserId;
use app_rules::accounts::person::{self, OwnNotifications};
use app_rules::auctions::reputation::{self, Reputation};
use app_rules::desk::{self, OwnRequestList};
use app_rules::domains::DomainQuery;
use app_rules::payments::rates::Rates;
use app_rules::payments::wallet::{self, Wallets};
use app_rules::ticketing::order::{self, OwnOrders};

use super::builders::OwnQuery;

impl OwnQuery for OwnRequestList {
    fn for_user(user: UserId) -> DomainQuery {
        desk::Query::Own { user }.into()
    }
}

impl OwnQuery for Wallets {
    fn for_user(user: UserId) -> DomainQuery {
        wallet::Query::Wallets { user }.into()
    }
}

impl OwnQuery for Rates {
    fn for_user(_: UserId) -> DomainQuery {
        DomainQuery::Rates
    }
}

impl OwnQuery for OwnNotifications {
    fn for_user(user: UserId) -> DomainQuery {
        person::Query::News { user }.into()
    }
}

impl OwnQuery for Reputation {
    fn for_user(user: UserId) -> DomainQuery {
        reputation::Query::Of { user }.into()
    }
}

impl OwnQuery for OwnOrders {
    fn for_user(user: UserId) -> DomainQuery {
        order::Query::Own { user }.into()
    }
}

//! One topic's subscribers on this gateway, grouped by pace (their update rate).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Instant;

use processing_unit::UserId;

use super::outlet::{EndReason, Outlet};
use crate::protocol::pace::Pace;

/// A user ID and a connection number.
pub type SubscriberKey = (UserId, u64);

/// The recipients of an event, in no particular order.
pub(super) type Audience = Arc<[Arc<Outlet>]>;

/// The subscribers of one pace. Delivery uses a lazily built copy of the list, so it does not block subscribing or unsubscribing.
#[derive(Debug, Default)]
struct Group {
    outlets: BTreeMap<SubscriberKey, Arc<Outlet>>,
    audience: Option<Audience>,
}

/// A topic's subscribers, each in the group of one pace.
#[derive(Debug, Default)]
pub struct Subscribers {
    groups: [Group; Pace::COUNT],
    /// When the last subscriber left.
    idle_since: Option<Instant>,
}

impl Subscribers {
    /// Adds a subscriber, or changes its pace. Returns whether it is the only one at that pace.
    pub fn insert(&mut self, key: SubscriberKey, pace: Pace, outlet: Arc<Outlet>) -> bool {
        self.remove_from_groups(key);
        self.idle_since = None;
        let group = &mut self.groups[pace.index()];
        group.audience = None;
        group.outlets.insert(key, outlet);
        group.outlets.len() == 1
    }

    pub fn remove(&mut self, key: SubscriberKey) {
        self.remove_from_groups(key);
        if self.groups.iter().all(|group| group.outlets.is_empty()) {
            self.idle_since.get_or_insert_with(Instant::now);
        }
    }

    fn remove_from_groups(&mut self, key: SubscriberKey) {
        for group in &mut self.groups {
            if group.outlets.remove(&key).is_some() {
                group.audience = None;
            }
        }
    }

    pub fn contains(&self, key: &SubscriberKey) -> bool {
        self.pace_of(key).is_some()
    }

    pub fn pace_of(&self, key: &SubscriberKey) -> Option<Pace> {
        Pace::all().find(|pace| self.groups[pace.index()].outlets.contains_key(key))
    }

    pub fn count(&self, pace: Pace) -> usize {
        self.groups[pace.index()].outlets.len()
    }

    pub(super) fn idle_since(&self) -> Option<Instant> {
        self.idle_since
    }

    /// Whether any subscriber has this pace.
    pub fn has(&self, pace: Pace) -> bool {
        !self.groups[pace.index()].outlets.is_empty()
    }

    /// One user's connections at any of these paces.
    pub fn of(&self, user: UserId, paces: impl Iterator<Item = Pace>) -> Audience {
        paces
            .flat_map(|pace| {
                self.groups[pace.index()]
                    .outlets
                    .range(connections_of(user))
            })
            .map(|(_, outlet)| Arc::clone(outlet))
            .collect()
    }

    /// All subscribers of a pace, except one user's connections.
    pub(super) fn except(&self, user: UserId, pace: Pace) -> Audience {
        let others = self.groups[pace.index()].outlets.iter();
        let others = others.filter(|(key, _)| key.0 != user);
        others.map(|(_, outlet)| Arc::clone(outlet)).collect()
    }

    /// Removes the subscribers that `may_stay` rejects, and closes their connections. Their clients resume, and so are authorised again.
    pub(super) fn disconnect_unless(&mut self, may_stay: impl Fn(&SubscriberKey) -> bool) {
        for group in &mut self.groups {
            for (_, outlet) in group.outlets.extract_if(.., |key, _| !may_stay(key)) {
                outlet.end(EndReason::Resync);
                group.audience = None;
            }
        }
    }

    /// Like [`Self::disconnect_unless`] for one user, without visiting the others.
    pub(super) fn disconnect_user(&mut self, user: UserId) {
        for group in &mut self.groups {
            for (_, outlet) in group.outlets.extract_if(connections_of(user), |_, _| true) {
                outlet.end(EndReason::Resync);
                group.audience = None;
            }
        }
    }

    /// All subscribers of a pace.
    pub fn at(&mut self, pace: Pace) -> Audience {
        let Group { outlets, audience } = &mut self.groups[pace.index()];
        let audience = audience.get_or_insert_with(|| outlets.values().cloned().collect());
        Arc::clone(audience)
    }

    pub(super) fn outlets(&self) -> impl Iterator<Item = &Arc<Outlet>> {
        self.groups.iter().flat_map(|group| group.outlets.values())
    }
}

/// The key range of a user's connections.
fn connections_of(user: UserId) -> RangeInclusive<SubscriberKey> {
    (user, 0)..=(user, u64::MAX)
}

//! The calls and the named topics that a gateway serves.

use std::fmt::Debug;
use std::ops::Deref;

use grid_core::FixedHashMap;
use uuid::Uuid;

use super::call::Call;
use crate::auth::authorisation::Permission;

/// A kind of topic that clients subscribe to by name.
#[derive(Clone, Copy, Debug)]
pub struct TopicKind {
    pub name: &'static str,
    /// If the topic is public, all subscribers begin with the same snapshot.
    pub who: Permission,
    /// The entity of a subscription without `topic_id`, and of any subscription to a topic that is open to anybody.
    pub default_id: Uuid,
    /// A field that clients mistake for `topic_id`. It is rejected if it names another entity.
    pub mistaken_id_field: Option<&'static str>,
}

impl TopicKind {
    pub const fn new(name: &'static str, who: Permission, default_id: Uuid) -> Self {
        Self {
            name,
            who,
            default_id,
            mistaken_id_field: None,
        }
    }

    /// The topic's entity, given the ID in a message. A topic that is open to anybody has only one.
    pub fn entity_id(&self, id: Option<Uuid>) -> Uuid {
        id.filter(|_| self.who != Permission::Public)
            .unwrap_or(self.default_id)
    }
}

#[derive(Debug)]
pub struct CallTable {
    calls: Vec<Call>,
    by_name: FixedHashMap<&'static str, usize>,
    by_path: FixedHashMap<&'static str, Vec<usize>>,
    topics: Vec<TopicKind>,
}

impl CallTable {
    pub fn new(mut calls: Vec<Call>, topics: Vec<TopicKind>) -> Self {
        let mut by_name = FixedHashMap::default();
        let mut by_path = FixedHashMap::<_, Vec<usize>>::default();
        for (number, call) in calls.iter_mut().enumerate() {
            call.number = number;
            by_name.extend([(call.standard_name(), number), (call.name, number)]);
            for path in call.paths() {
                by_path.entry(path).or_default().push(number);
            }
        }
        Self {
            calls,
            by_name,
            by_path,
            topics,
        }
    }

    /// Finds a call by its standard or its released name.
    pub fn named(&self, name: &str) -> Option<&Call> {
        self.calls.get(*self.by_name.get(name)?)
    }

    /// The calls of a route's pattern, which differ in their methods.
    pub(crate) fn at_path<'a>(&'a self, pattern: &str) -> impl Iterator<Item = &'a Call> + use<'a> {
        let numbers = self.by_path.get(pattern).into_iter().flatten();
        numbers.map(move |number| &self.calls[*number])
    }

    pub fn topic(&self, name: &str) -> Option<&TopicKind> {
        self.topics.iter().find(|topic| topic.name == name)
    }
}

impl Deref for CallTable {
    type Target = [Call];

    fn deref(&self) -> &[Call] {
        &self.calls
    }
}

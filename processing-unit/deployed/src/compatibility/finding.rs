//! An incompatible change, and the classes by which a deployer accepts some of them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// What an incompatible change puts at risk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// Stored values may be lost or unreadable.
    Data,
    /// Pending timers, messages, requests or replies may fail.
    Tasks,
    /// Callers, subscribers or the receivers of webhooks may break.
    Api,
    /// A role loses access, or an event loses receivers.
    Access,
    /// Every entity of a type would get another key, so this is never accepted.
    Grouping,
    /// An index may disagree with handlers about stored values. Only `force` accepts this.
    Index,
}

impl Class {
    /// The classes that a deployer may accept by name.
    pub const WAIVABLE: [Self; 4] = [Self::Data, Self::Tasks, Self::Api, Self::Access];

    /// The name in flags and requests.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Tasks => "tasks",
            Self::Api => "api",
            Self::Access => "access",
            Self::Grouping => "grouping",
            Self::Index => "index",
        }
    }

    pub(super) fn because(self, reason: impl Into<String>) -> Break {
        Break {
            class: self,
            reason: reason.into(),
        }
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Class {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::WAIVABLE
            .into_iter()
            .find(|class| class.name() == name);
        found.ok_or_else(|| {
            let known = Self::WAIVABLE.map(Self::name).join(", ");
            format!("`{name}` is no class of change that can be allowed: use one of {known}")
        })
    }
}

/// One reason why a version cannot replace another safely.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Break {
    /// A change with several risks has a finding for each.
    pub class: Class,
    /// Names the entity type and the item.
    pub reason: String,
}

impl Break {
    /// Whether the deployer has accepted the finding, with all others (`force`) or by its class.
    #[must_use]
    pub fn is_waived(&self, force: bool, allowed: &[Class]) -> bool {
        match self.class {
            Class::Grouping => false,
            Class::Index => force,
            class => force || allowed.contains(&class),
        }
    }

    pub(super) fn within(self, place: &str) -> Self {
        self.class.because(format!("{place}: {self}"))
    }
}

impl fmt::Display for Break {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

//! The private event by which a handler removes a subscriber. Gateways read it in order with the entity's other events.

use serde::Deserialize;
use uuid::Uuid;

use crate::messages::Event;

/// A unit cannot declare a name with a dot.
pub(crate) const SUBSCRIBER_REMOVED: &str = "grid.subscriber_removed";

#[derive(Deserialize)]
struct Removal {
    user: Uuid,
}

impl Event {
    /// The user whose subscriptions to the entity end with this event.
    #[must_use]
    pub fn removed_subscriber(&self) -> Option<Uuid> {
        if self.name != SUBSCRIBER_REMOVED {
            return None;
        }
        let removal: Removal = serde_json::from_str(self.data.as_str()).ok()?;
        Some(removal.user)
    }
}

//! What a gateway needs to name a buyer's origin.

use std::sync::atomic::{AtomicBool, Ordering};

use app_rules::EventId;
use grid_core::KeySecret;

#[derive(Debug)]
pub struct Origins {
    secret: KeySecret,
    sends_mail: AtomicBool,
}

impl Origins {
    pub(crate) fn new(master_key: &[u8; 32]) -> Self {
        // Another seed than that of idempotency keys, whose input a client chooses.
        let seed = master_key.map(|byte| !byte);
        Self {
            secret: KeySecret::derive(&seed),
            sends_mail: AtomicBool::new(false),
        }
    }

    /// Whether a buyer can confirm an email address.
    pub fn sends_mail(&self) -> bool {
        self.sends_mail.load(Ordering::Relaxed)
    }

    pub fn enable_mail(&self) {
        self.sends_mail.store(true, Ordering::Relaxed);
    }

    /// A keyed hash that is the same on all gateways, and differs between events. Each kind of value has its own `kind`.
    pub fn hash(&self, event_id: EventId, kind: u8, value: &[u8]) -> u128 {
        self.secret.bind(event_id.0, &[&[kind], value].concat()).0
    }
}

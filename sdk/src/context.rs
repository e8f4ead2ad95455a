//! A handler's access to its caller, the time, its entity's collections, and effects.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::{Error, Result};
use crate::host::Host;
use crate::types::{Event, Message, Role, Row, Time, Timer, Webhook};

/// The context of one call to one entity. A query gets it read-only.
pub struct Context<'a> {
    pub(crate) host: &'a mut dyn Host,
    /// Whether the call has stored a row or a timer. The entity's state is then stored too, even if it has its default value.
    pub(crate) has_written: bool,
    pub(crate) is_deleted: bool,
}

impl<'a> Context<'a> {
    pub(crate) fn new(host: &'a mut dyn Host) -> Self {
        Self {
            host,
            has_written: false,
            is_deleted: false,
        }
    }

    /// The entity's ID, as callers write it.
    #[must_use]
    pub fn id(&self) -> String {
        self.host.entity_id()
    }

    /// The time of the log entry. It is the same on all replicas, and never goes back between an entity's commands.
    #[must_use]
    pub fn now(&self) -> Time {
        self.host.now()
    }

    /// The caller's user ID.
    ///
    /// # Errors
    /// `forbidden` for an anonymous caller. Timers, messages and migrations have no caller either.
    pub fn caller(&self) -> Result<String> {
        let caller = self.host.caller();
        caller.ok_or_else(|| Error::forbidden("log in first"))
    }

    /// Whether the caller has a role.
    #[must_use]
    pub fn has_role(&self, role: Role) -> bool {
        self.host.has_role(role.name())
    }

    /// In a message handler, the ID of the sending entity.
    #[must_use]
    pub fn sender(&self) -> Option<String> {
        let sender = self.host.sender()?;
        sender.split_once('/').map(|(_, id)| id.to_owned())
    }

    /// Returns 32 new random bytes, which are the same on all replicas.
    pub fn random(&mut self) -> [u8; 32] {
        self.host.random()
    }

    /// Returns a new random UUID.
    pub fn new_id(&mut self) -> String {
        let mut bytes = self.random();
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let mut id = String::with_capacity(36);
        for (index, byte) in bytes[..16].iter().enumerate() {
            if matches!(index, 4 | 6 | 8 | 10) {
                id.push('-');
            }
            for digit in [byte >> 4, byte & 0x0f] {
                id.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
            }
        }
        id
    }

    /// Reads a row of the collection that is declared for `R`.
    #[must_use]
    pub fn get<R: Row>(&self, key: &str) -> Option<R> {
        self.read(&row_key(R::COLLECTION, key))
    }

    /// Inserts or replaces a row.
    pub fn put<R: Row>(&mut self, key: &str, row: &R) {
        self.has_written = true;
        self.host.put(&row_key(R::COLLECTION, key), &to_json(row));
    }

    /// Deletes a row, and returns it if it existed.
    pub fn remove<R: Row>(&mut self, key: &str) -> Option<R> {
        let key = row_key(R::COLLECTION, key);
        let row = self.read(&key)?;
        self.host.delete(&key);
        Some(row)
    }

    /// The rows whose keys come after `after`, in the byte order of their keys. Pass `""` for all rows. Each row costs fuel, so
    /// use `take` on large collections.
    pub fn rows<R: Row>(&self, after: &str) -> impl Iterator<Item = (String, R)> {
        let prefix = row_key(R::COLLECTION, "");
        let mut last = row_key(R::COLLECTION, after);
        std::iter::from_fn(move || {
            last = self.host.next_key(&last)?;
            let key = last.strip_prefix(&prefix)?.to_owned();
            Some((key, self.read(&last)?))
        })
    }

    /// For migrations: converts each row of a collection. `None` deletes the row.
    pub fn convert_rows<Old: DeserializeOwned, New: Serialize>(
        &mut self,
        collection: &str,
        mut convert: impl FnMut(Old) -> Option<New>,
    ) {
        let prefix = row_key(collection, "");
        let mut last = prefix.clone();
        while let Some(key) = self.host.next_key(&last)
            && key.starts_with(&prefix)
        {
            match self.read(&key).and_then(&mut convert) {
                Some(row) => self.host.put(&key, &to_json(&row)),
                None => self.host.delete(&key),
            }
            last = key;
        }
    }

    /// Deletes the entity's state, rows and timers when the handler returns.
    pub fn delete_entity(&mut self) {
        self.is_deleted = true;
    }

    /// Emits an event, which goes to the entity's watchers, to SQL and into the audit trail.
    pub fn emit<E: Event>(&mut self, event: &E) {
        self.host.emit(E::NAME, &to_json(event));
    }

    /// Calls the timer handler of `T` on this entity, at `at` or later. It replaces a timer with the same type and key.
    pub fn set_timer<T: Timer>(&mut self, key: &str, at: Time, input: &T) {
        self.has_written = true;
        self.host.set_timer(T::NAME, key, at, &to_json(input));
    }

    /// Cancels a timer, if it exists.
    pub fn cancel_timer<T: Timer>(&mut self, key: &str) {
        self.host.cancel_timer(T::NAME, key);
    }

    /// Sends a message to an entity of this unit. It is delivered exactly once, after this entity's earlier messages to it. If its
    /// handler fails or returns `Err`, the grid keeps it for a retry, and later messages go ahead.
    pub fn send<M: Message>(&mut self, id: &str, message: &M) {
        self.host.send(M::ENTITY, id, M::NAME, &to_json(message));
    }

    /// Posts a signed webhook to the URL that the operator has assigned. It is delivered at least once, in any order.
    pub fn webhook<W: Webhook>(&mut self, data: &W) {
        self.host.webhook(W::NAME, &to_json(data));
    }

    /// Writes a line for `grid unit logs`. The line is kept even if the call fails.
    pub fn log(&mut self, text: &str) {
        self.host.log(text);
    }

    /// Unreadable state is a bug of the unit, so it panics instead of rejecting the call.
    pub(crate) fn read<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        Some(from_stored(key, &self.host.get(key)?))
    }
}

fn row_key(collection: &str, key: &str) -> String {
    [collection, "/", key].concat()
}

pub(crate) fn from_stored<T: DeserializeOwned>(key: &str, json: &[u8]) -> T {
    serde_json::from_slice(json).unwrap_or_else(|error| {
        panic!("the stored value at {key:?} does not fit its type ({error}): add a migration")
    })
}

pub(crate) fn to_json<T: Serialize>(value: &T) -> Vec<u8> {
    crate::finite::to_vec(value).unwrap_or_else(|error| panic!("cannot write JSON: {error}"))
}

//! A handler's access to its caller, the time, and effects. Rows, groups and requests have their own files.

use std::cell::{Cell, OnceCell};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{self, Lent};
use crate::error::{Error, Result};
use crate::host::Host;
use crate::types::{Event, Message, OwnRole, Role, Time, Timer, Webhook};

/// The part that the contexts of one call share.
pub(crate) struct Call<'a> {
    #[cfg_attr(target_family = "wasm", allow(dead_code, reason = "see `host`"))]
    host: &'a dyn Host,
    /// The number of the context whose entity the host has selected.
    pub(crate) selected: Cell<u32>,
    /// The highest number of a context so far.
    pub(crate) opened: Cell<u32>,
    /// The first error from the update of a member.
    pub(crate) rejection: OnceCell<Error>,
    pub(crate) is_late: Cell<bool>,
    /// The size of the call's pages so far, where the host does not count it.
    pub(crate) pages_bytes: Cell<usize>,
}

impl<'a> Call<'a> {
    pub(crate) fn new(host: &'a dyn Host) -> Self {
        Self {
            host,
            selected: Cell::new(0),
            opened: Cell::new(0),
            rejection: OnceCell::new(),
            is_late: Cell::new(false),
            pages_bytes: Cell::new(0),
        }
    }

    /// A module has only one host. Naming it lets the compiler call the imports directly.
    #[inline(always)]
    pub(crate) fn host(&self) -> &'a dyn Host {
        #[cfg(target_family = "wasm")]
        let host = &crate::module::Grid;
        #[cfg(not(target_family = "wasm"))]
        let host = self.host;
        host
    }
}

/// The context of one call to one entity. A query gets it read-only.
pub struct Context<'a> {
    pub(crate) call: &'a Call<'a>,
    /// 0 for the called entity. Members of its group count up from there.
    pub(crate) number: u32,
    /// The context that opened this member.
    pub(crate) parent: Option<&'a Context<'a>>,
    pub(crate) entity_type: &'static str,
    /// Set before the host selects another entity.
    pub(crate) id: OnceCell<String>,
    /// Whether the call has stored a row or a timer, or made a request. The entity's state is then stored too, even if it has its
    /// default value.
    pub(crate) has_written: bool,
    pub(crate) is_deleted: bool,
}

impl<'a> Context<'a> {
    pub(crate) const fn new(call: &'a Call<'a>, entity_type: &'static str) -> Self {
        Self {
            call,
            number: 0,
            parent: None,
            entity_type,
            id: OnceCell::new(),
            has_written: false,
            is_deleted: false,
        }
    }

    /// The host, with this context's entity selected. A handler may read through several contexts in turn.
    #[inline(always)]
    pub(crate) fn host(&self) -> &'a dyn Host {
        if let Some(id) = self.id.get()
            && self.call.selected.replace(self.number) != self.number
        {
            self.call.host().select(self.entity_type, id);
        }
        self.call.host()
    }

    /// The entity's ID, as callers write it.
    #[must_use]
    pub fn id(&self) -> String {
        self.host().entity_id()
    }

    /// The time of the log entry. It is the same on all replicas, and never goes back between an entity's commands.
    #[must_use]
    pub fn now(&self) -> Time {
        self.call.host().now()
    }

    /// The caller's user ID.
    ///
    /// # Errors
    /// `forbidden` for an anonymous caller. Only commands and queries have a caller.
    pub fn caller(&self) -> Result<String> {
        let caller = self.call.host().caller();
        caller.ok_or_else(|| Error::forbidden("log in first"))
    }

    /// The claims of the caller's token that the operator passes on to this unit, as a struct with a field for each.
    ///
    /// # Errors
    /// `forbidden` if a claim has another type, or is missing and not an `Option`. Only commands and queries have claims.
    pub fn claims<T: DeserializeOwned>(&self) -> Result<T> {
        #[cfg(target_family = "wasm")]
        let bytes = crate::module::Grid::claims();
        #[cfg(not(target_family = "wasm"))]
        let bytes = self.call.host().claims();
        codec::from_slice(&Lent::new(bytes)).map_err(|error| {
            let advice = "check the token, and the setting gateway.identity.unit_claims";
            Error::forbidden(format!(
                "the caller's claims do not fit ({error}): {advice}"
            ))
        })
    }

    /// Ends a user's subscriptions to this entity before any later event, also one of this call. Their client subscribes again,
    /// so the watch handler must reject them from now on. The grid rejects the call if `user` is not a UUID.
    pub fn remove_subscriber(&mut self, user: &str) {
        #[cfg(target_family = "wasm")]
        {
            // Selects this entity.
            self.host();
            crate::module::Grid::remove_subscriber(user);
        }
        #[cfg(not(target_family = "wasm"))]
        self.host().remove_subscriber(user);
    }

    /// Whether the caller has a role.
    #[must_use]
    pub fn has_role(&self, role: Role) -> bool {
        self.call.host().has_role(role.name())
    }

    /// Whether the caller has one of the unit's own roles, declared as `role referee = REFEREE;`.
    #[must_use]
    pub fn has_own_role(&self, role: OwnRole) -> bool {
        self.call.host().has_role(role.0)
    }

    /// In a message or request handler, the ID of the sending entity.
    #[must_use]
    pub fn sender(&self) -> Option<String> {
        let sender = self.call.host().sender()?;
        sender.split_once('/').map(|(_, id)| id.to_owned())
    }

    /// Returns 32 new random bytes, which are the same on all replicas.
    pub fn random(&mut self) -> [u8; 32] {
        self.call.host().random()
    }

    /// Returns a new random UUID.
    pub fn new_id(&mut self) -> String {
        self.call.host().new_id()
    }

    /// Deletes the entity's state, rows and timers when the handler returns.
    pub fn delete_entity(&mut self) {
        self.is_deleted = true;
    }

    /// Emits an event, which goes to the entity's watchers, to SQL and into the audit trail.
    pub fn emit<E: Event>(&mut self, event: &E) {
        self.host().emit(E::NAME, &lend(event));
    }

    /// Calls the timer handler of `T` on this entity, at `at` or later. It replaces a timer with the same type and key.
    pub fn set_timer<T: Timer>(&mut self, key: &str, at: Time, input: &T) {
        self.has_written = true;
        self.host().set_timer(T::NAME, key, at, &lend(input));
    }

    /// Cancels a timer, if it exists.
    pub fn cancel_timer<T: Timer>(&mut self, key: &str) {
        self.host().cancel_timer(T::NAME, key);
    }

    /// Sends a message to an entity of this unit. It is delivered exactly once, after this entity's earlier messages to it. If its
    /// handler fails or returns `Err`, the grid keeps it for a retry, and later messages go ahead.
    pub fn send<M: Message>(&mut self, id: &str, message: &M) {
        self.host().send(M::ENTITY, id, M::NAME, &lend(message));
    }

    /// Posts a signed webhook to the URL that the operator has assigned. It is delivered at least once, in any order.
    pub fn webhook<W: Webhook>(&mut self, data: &W) {
        self.host().webhook(W::NAME, &lend(data));
    }

    /// Writes a line for `grid unit logs`. The line is kept even if the call fails.
    pub fn log(&mut self, text: &str) {
        self.call.host().log(text);
    }

    #[inline(always)]
    pub(crate) fn read<T: DeserializeOwned>(&self, collection: &str, key: &str) -> Option<T> {
        Some(from_stored(
            collection,
            key,
            &Lent::new(self.host().get(collection, key)?),
        ))
    }
}

/// Unreadable state is a bug of the unit, so this panics instead of rejecting the call.
#[inline(always)]
pub(crate) fn from_stored<T: DeserializeOwned>(collection: &str, key: &str, bytes: &[u8]) -> T {
    codec::from_slice(bytes).unwrap_or_else(|error| unreadable(collection, key, &error))
}

#[cold]
#[inline(never)]
fn unreadable(collection: &str, key: &str, error: &codec::Error) -> ! {
    let slash = if collection.is_empty() { "" } else { "/" };
    panic!(
        "the stored value at \"{collection}{slash}{key}\" does not fit its type ({error}): add a migration"
    )
}

/// Encodes the argument of one import.
#[inline(always)]
pub(crate) fn lend<T: Serialize>(value: &T) -> Lent {
    Lent::new(encode(value))
}

#[inline]
pub(crate) fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    codec::to_vec(value).unwrap_or_else(|error| panic!("cannot write JSON: {error}"))
}

//! The state of one call: its inputs, its private view of the entity's values, and its buffered effects. Each import is a method.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use grid_core::Timestamp;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::interface::{Audience, Item, Kind, Role, Roles};
use crate::json::Json;
use crate::limits::{
    CALL_EVENTS_MAX, CALL_LOGS_MAX, CALL_SENDS_MAX, KEY_BYTES_MAX, MANIFEST_BYTES_MAX,
    PAYLOAD_BYTES_MAX, TASK_BYTES_MAX, TEXT_BYTES_MAX, VALUE_BYTES_MAX,
};
use crate::messages::{Cause, Failure, Outcome, Release};
use crate::names::{Address, check_name, truncate};

/// The end of the year 9999. Later timers are set to this time, so that sums of times cannot overflow.
const TIME_MS_MAX: u64 = 253_402_300_799_999;
/// The cost of copying one key of the entity's map.
const COPY_FUEL: u64 = 20;

/// An entity's ordered map.
pub(crate) type Values = BTreeMap<Arc<str>, Json>;

/// Ends the call early, with this outcome.
pub(super) type Stop = Outcome;

/// The effects of a call, which the host commits only if the call succeeds.
#[derive(Debug, Default)]
pub(crate) struct Effects {
    /// `None` deletes the key.
    pub(crate) writes: BTreeMap<Arc<str>, Option<Json>>,
    pub(crate) events: Vec<(String, Audience, Json)>,
    /// By handler name and key. `None` cancels the timer.
    pub(crate) timers: BTreeMap<(String, String), Option<(Timestamp, Json)>>,
    pub(crate) messages: Vec<(Address, String, Json)>,
    pub(crate) webhooks: Vec<(String, Json)>,
    pub(crate) logs: Vec<String>,
    pub(super) reply: Option<Json>,
    /// The host's work beyond the fixed prices of the imports.
    pub(super) extra_fuel: u64,
}

/// The inputs of a handler.
#[derive(Clone, Default)]
pub(crate) struct Inputs {
    pub(crate) input: Arc<str>,
    pub(crate) caller: Option<Uuid>,
    pub(crate) roles: Roles,
    /// A message's sender, as `type/id`.
    pub(crate) sender: Option<String>,
    pub(crate) now: Timestamp,
    /// A number from the entry's entropy, which also yields login codes. The module sees only hashes of it.
    pub(crate) entropy: u128,
}

#[derive(Default)]
pub(crate) struct Frame {
    /// `None` while the module describes itself.
    handler: Option<(Arc<Release>, Kind)>,
    /// The index of the entity type.
    pub(super) entity: usize,
    id: Arc<str>,
    inputs: Inputs,
    /// The entity's own map, until `next_key` needs a copy with this call's writes.
    values: Arc<Values>,
    has_copy: bool,
    drawn: u64,
    /// The bytes that the import `read` copies next.
    pending: Option<Pending>,
    pub(super) effects: Effects,
    pub(super) stopped: Option<Stop>,
}

enum Pending {
    Text(Arc<str>),
    Value(Json),
    Random([u8; 32]),
}

fn interface_error(message: impl Into<String>) -> Stop {
    Outcome::Failed(Failure::new(Cause::Interface, message))
}

fn limit_error(message: String) -> Stop {
    Outcome::Failed(Failure::new(Cause::Limit, message))
}

fn text(bytes: &[u8]) -> Result<&str, Stop> {
    str::from_utf8(bytes).map_err(|_| interface_error("a name or key is not UTF-8"))
}

fn message(bytes: &[u8]) -> String {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(TEXT_BYTES_MAX)]);
    truncate(&start, TEXT_BYTES_MAX).to_owned()
}

fn checked_key(bytes: &[u8]) -> Result<&str, Stop> {
    match text(bytes)? {
        key if key.len() > KEY_BYTES_MAX || key.contains(char::is_control) => Err(limit_error(
            format!("a key has at most {KEY_BYTES_MAX} bytes and no control characters"),
        )),
        key => Ok(key),
    }
}

fn json(label: &str, bytes: &[u8], bytes_max: usize) -> Result<Json, Stop> {
    Json::parse(bytes, bytes_max).map_err(|reason| limit_error(format!("{label} {reason}")))
}

fn check_count(count: usize, count_max: usize, label: &str) -> Result<(), Stop> {
    match count < count_max {
        true => Ok(()),
        false => Err(limit_error(format!(
            "one call may produce at most {count_max} {label}"
        ))),
    }
}

impl Frame {
    pub(crate) fn new(
        (release, entity, kind): (&Arc<Release>, usize, Kind),
        (id, values): (&str, Arc<Values>),
        inputs: Inputs,
    ) -> Self {
        Self {
            handler: Some((Arc::clone(release), kind)),
            entity,
            id: id.into(),
            inputs,
            values,
            ..Self::default()
        }
    }

    pub(super) fn result(&self) -> &[u8] {
        match &self.pending {
            Some(Pending::Text(text)) => text.as_bytes(),
            Some(Pending::Value(json)) => json.as_str().as_bytes(),
            Some(Pending::Random(bytes)) => bytes,
            None => &[],
        }
    }

    /// Returns the length of the value for `read`, or -1 if there is none.
    fn set_pending(&mut self, pending: Option<Pending>) -> Result<i32, Stop> {
        self.pending = pending;
        Ok(self
            .pending
            .as_ref()
            .map_or(-1, |_| self.result().len() as i32))
    }

    fn check_may_write(&self) -> Result<(), Stop> {
        match self.handler {
            Some((_, Kind::Command | Kind::Timer | Kind::Message | Kind::Migration)) => Ok(()),
            _ => Err(interface_error("a query cannot write")),
        }
    }

    /// Checks that the handler may have effects, and that an entity type (its own by default) declares the item.
    fn declared(&self, entity: Option<&str>, kind: Kind, name: &[u8]) -> Result<&Item, Stop> {
        let Some((release, Kind::Command | Kind::Timer | Kind::Message)) = &self.handler else {
            return Err(interface_error(format!(
                "a query or a migration cannot use a {}",
                kind.name()
            )));
        };
        let entity = match entity {
            Some(name) => {
                release
                    .interface
                    .entity(truncate(name, KEY_BYTES_MAX))
                    .map_err(interface_error)?
                    .1
            }
            None => &release.interface.entities[self.entity],
        };
        let name = truncate(text(name)?, KEY_BYTES_MAX);
        let missing = || {
            interface_error(format!(
                "`{}` declares no {} `{name}`",
                entity.name,
                kind.name()
            ))
        };
        Ok(entity.item(kind, name).ok_or_else(missing)?.1)
    }

    fn write(&mut self, key: &[u8], value: Option<Json>) -> Result<(), Stop> {
        self.check_may_write()?;
        let key: Arc<str> = checked_key(key)?.into();
        if self.has_copy {
            write_to(Arc::make_mut(&mut self.values), &key, value.as_ref());
        }
        self.effects.writes.insert(key, value);
        Ok(())
    }

    pub(super) fn input(&mut self) -> Result<i32, Stop> {
        self.set_pending(Some(Pending::Text(Arc::clone(&self.inputs.input))))
    }

    pub(super) fn entity_id(&mut self) -> Result<i32, Stop> {
        self.set_pending(Some(Pending::Text(Arc::clone(&self.id))))
    }

    pub(super) fn caller(&mut self) -> Result<i32, Stop> {
        self.set_pending(
            self.inputs
                .caller
                .map(|id| Pending::Text(id.to_string().into())),
        )
    }

    pub(super) fn sender(&mut self) -> Result<i32, Stop> {
        self.set_pending(
            self.inputs
                .sender
                .as_deref()
                .map(|name| Pending::Text(name.into())),
        )
    }

    pub(super) const fn now(&self) -> Result<u64, Stop> {
        Ok(self.inputs.now.as_millis())
    }

    pub(super) fn has_role(&self, name: &[u8]) -> Result<i32, Stop> {
        let is_held = |role: Role| role.name().as_bytes() == name && self.inputs.roles.has(role);
        Ok(Role::ALL.into_iter().any(is_held).into())
    }

    pub(super) fn random(&mut self) -> Result<i32, Stop> {
        self.check_may_write()
            .map_err(|_| interface_error("a query has no random numbers"))?;
        self.drawn += 1;
        let hash = Sha256::new_with_prefix("spacegrid-unit-random")
            .chain_update(self.inputs.entropy.to_le_bytes())
            .chain_update(self.drawn.to_le_bytes());
        self.set_pending(Some(Pending::Random(hash.finalize().into())))
    }

    pub(super) fn get(&mut self, key: &[u8]) -> Result<i32, Stop> {
        let key = text(key)?;
        let written = self.effects.writes.get(key).cloned();
        let value = written.unwrap_or_else(|| self.values.get(key).cloned());
        self.set_pending(value.map(Pending::Value))
    }

    pub(super) fn next_key(&mut self, key: &[u8]) -> Result<i32, Stop> {
        if !self.has_copy && !self.effects.writes.is_empty() {
            self.has_copy = true;
            self.effects.extra_fuel += COPY_FUEL * self.values.len() as u64;
            let values = Arc::make_mut(&mut self.values);
            for (key, value) in &self.effects.writes {
                write_to(values, key, value.as_ref());
            }
        }
        let above = (Bound::Excluded(text(key)?), Bound::Unbounded);
        let next = self.values.range::<str, _>(above).next();
        self.set_pending(next.map(|(key, _)| Pending::Text(Arc::clone(key))))
    }

    pub(super) fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), Stop> {
        self.write(key, Some(json("a stored value", value, VALUE_BYTES_MAX)?))
    }

    pub(super) fn delete(&mut self, key: &[u8]) -> Result<(), Stop> {
        self.write(key, None)
    }

    pub(super) fn emit(&mut self, name: &[u8], data: &[u8]) -> Result<(), Stop> {
        check_count(self.effects.events.len(), CALL_EVENTS_MAX, "events")?;
        let item = self.declared(None, Kind::Event, name)?;
        let event = (
            item.name.clone(),
            item.audience,
            json("an event", data, PAYLOAD_BYTES_MAX)?,
        );
        self.effects.events.push(event);
        Ok(())
    }

    fn timer_id(&self, name: &[u8], key: &[u8]) -> Result<(String, String), Stop> {
        let item = self.declared(None, Kind::Timer, name)?;
        Ok((item.name.clone(), checked_key(key)?.to_owned()))
    }

    pub(super) fn set_timer(
        &mut self,
        name: &[u8],
        key: &[u8],
        input: &[u8],
        at: u64,
    ) -> Result<(), Stop> {
        let at = Timestamp::from_millis(at.min(TIME_MS_MAX));
        let timer = (at, json("a timer's input", input, TASK_BYTES_MAX)?);
        self.effects
            .timers
            .insert(self.timer_id(name, key)?, Some(timer));
        Ok(())
    }

    pub(super) fn cancel_timer(&mut self, name: &[u8], key: &[u8]) -> Result<(), Stop> {
        self.effects.timers.insert(self.timer_id(name, key)?, None);
        Ok(())
    }

    pub(super) fn send(
        &mut self,
        entity: &[u8],
        id: &[u8],
        name: &[u8],
        input: &[u8],
    ) -> Result<(), Stop> {
        check_count(self.effects.messages.len(), CALL_SENDS_MAX, "messages")?;
        let entity = text(entity)?;
        let name = self
            .declared(Some(entity), Kind::Message, name)?
            .name
            .clone();
        let unit = self
            .handler
            .as_ref()
            .map_or("", |(release, _)| &release.interface.name);
        let to = Address::new(unit, entity, text(id)?).map_err(limit_error)?;
        self.effects
            .messages
            .push((to, name, json("a message", input, TASK_BYTES_MAX)?));
        Ok(())
    }

    pub(super) fn webhook(&mut self, name: &[u8], data: &[u8]) -> Result<(), Stop> {
        check_count(self.effects.webhooks.len(), CALL_SENDS_MAX, "webhooks")?;
        let name = self.declared(None, Kind::Webhook, name)?.name.clone();
        self.effects
            .webhooks
            .push((name, json("a webhook", data, PAYLOAD_BYTES_MAX)?));
        Ok(())
    }

    pub(super) fn write_log(&mut self, text: &[u8]) -> Result<(), Stop> {
        if self.effects.logs.len() < CALL_LOGS_MAX {
            self.effects.logs.push(message(text));
        }
        Ok(())
    }

    pub(super) fn reply(&mut self, output: &[u8]) -> Result<(), Stop> {
        self.effects.reply = Some(match self.handler {
            Some(_) => json("the output", output, VALUE_BYTES_MAX)?,
            None => json("the manifest", output, MANIFEST_BYTES_MAX)?,
        });
        Ok(())
    }

    pub(super) fn reject(&self, code: &[u8], text_bytes: &[u8]) -> Result<(), Stop> {
        let code = text(code)?.to_owned();
        check_name(&code).map_err(|reason| interface_error(format!("the error code {reason}")))?;
        let message = message(text_bytes);
        Err(Outcome::Rejected { code, message })
    }

    pub(super) fn fail(&self, text: &[u8]) -> Result<(), Stop> {
        Err(Outcome::Failed(Failure::new(Cause::Panic, message(text))))
    }
}

/// Inserts or deletes a key.
pub(crate) fn write_to(values: &mut Values, key: &Arc<str>, value: Option<&Json>) {
    match value {
        Some(value) => values.insert(Arc::clone(key), value.clone()),
        None => values.remove(key),
    };
}

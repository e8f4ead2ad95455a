//! The state of one call: its inputs, its drafts of entities, and its buffered effects. Each import is a method.
//!
//! An *import* is a host function that the module calls. A *member* is an entity that the call uses: the called one, or another
//! of its group. A *draft* is an entity with its uncommitted changes.

mod rows;
mod sends;

use std::sync::Arc;

use grid_core::Timestamp;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::pages::PageBudget;
use crate::interface::{Audience, Kind, Role, Roles};
use crate::json::Json;
use crate::limits::{
    CALL_LOGS_MAX, KEY_BYTES_MAX, MANIFEST_BYTES_MAX, TEXT_BYTES_MAX, VALUE_BYTES_MAX,
};
use crate::names::{Address, check_name, truncate};
use crate::outcome::{Cause, Failure, Outcome};
use crate::release::Release;
use crate::requests::Outgoing;
use crate::store::{Access, Cost, Member, Scope};

/// Ends the call early, with this outcome.
pub(super) type Stop = Outcome;

/// The effects of a call, which the host commits only if the call succeeds.
#[derive(Debug, Default)]
pub(crate) struct Effects {
    /// The called entity comes first. Each event, message, webhook and request names its sender by a position in this list.
    pub(crate) members: Vec<Member>,
    /// Each event's sender, name, audience and data.
    pub(crate) events: Vec<(usize, String, Audience, Json)>,
    /// Each message's sender, receiver, handler name and input.
    pub(crate) messages: Vec<(usize, Address, String, Json)>,
    /// Each webhook's sender, name and data.
    pub(crate) webhooks: Vec<(usize, String, Json)>,
    pub(crate) requests: Vec<Outgoing>,
    pub(crate) request_senders: Vec<usize>,
    /// The cost of migrating the rows and members that the call has read.
    pub(crate) migration: Cost,
    /// Whether the call has failed because of [`Access::StateOnly`].
    pub(crate) needs_rows: bool,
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
    pub(crate) own_roles: Vec<String>,
    /// A JSON object, or empty.
    pub(crate) claims: String,
    /// A message's sender, as `type/id`.
    pub(crate) sender: Option<String>,
    pub(crate) now: Timestamp,
    /// A number from the log entry's entropy, which also yields login codes. The module sees only hashes of it.
    pub(crate) entropy: u128,
    /// Whether pages end by bytes and fuel in a logged call, as they do from `LEVEL_UNIT_CHANGES` on. In queries they always do.
    pub(crate) has_page_budget: bool,
}

#[derive(Default)]
pub(crate) struct Frame {
    /// `None` while the module describes itself.
    handler: Option<(Arc<Release>, Kind)>,
    /// The index of the called entity's type.
    pub(super) entity: usize,
    /// The position of the member that the imports apply to.
    selected: usize,
    inputs: Inputs,
    access: Access,
    /// `None` in migrations.
    scope: Option<Scope>,
    /// This field and the next determine the fuel cost of `next_key` with [`Access::Legacy`].
    has_written: bool,
    uncopied_rows: u64,
    /// See [`Self::take_fuel`].
    fuel: u64,
    random_counter: u64,
    /// The bytes that the import `read` copies next.
    pending: Option<Pending>,
    pub(super) page: PageBudget,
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

/// A value from a module: JSON text, or a value that is already decoded.
pub(crate) trait Argument {
    /// `label` names the value in an error.
    fn checked(self, label: &str, bytes_max: usize) -> Result<Json, Stop>;
}

impl Argument for &[u8] {
    fn checked(self, label: &str, bytes_max: usize) -> Result<Json, Stop> {
        Json::parse(self, bytes_max).map_err(|reason| limit_error(format!("{label} {reason}")))
    }
}

impl Argument for Json {
    fn checked(self, label: &str, bytes_max: usize) -> Result<Json, Stop> {
        match self.as_str().len() <= bytes_max {
            true => Ok(self),
            false => Err(limit_error(format!(
                "{label} is longer than {bytes_max} bytes"
            ))),
        }
    }
}

fn no_entity() -> Stop {
    interface_error("a row migration or an initialiser cannot use stored data")
}

impl Frame {
    pub(crate) fn new(
        (release, kind): (&Arc<Release>, Kind),
        member: Member,
        (access, scope): (Access, Option<Scope>),
        inputs: Inputs,
    ) -> Self {
        Self {
            handler: Some((Arc::clone(release), kind)),
            entity: member.entity,
            inputs,
            access,
            scope,
            uncopied_rows: member.draft.totals().rows,
            effects: Effects {
                members: vec![member],
                ..Effects::default()
            },
            ..Self::default()
        }
    }

    /// A row migration sees only its input, so its result is the same whenever it runs.
    pub(crate) fn for_row(release: &Arc<Release>, entity: usize, input: Arc<str>) -> Self {
        Self {
            handler: Some((Arc::clone(release), Kind::RowMigration)),
            entity,
            inputs: Inputs {
                input,
                ..Inputs::default()
            },
            ..Self::default()
        }
    }

    /// The host's work for the last import, beyond its fixed price.
    pub(super) fn take_fuel(&mut self) -> u64 {
        match self.access {
            Access::Legacy => 0,
            Access::Full | Access::StateOnly => std::mem::take(&mut self.fuel),
        }
    }

    pub(super) const fn inputs(&self) -> &Inputs {
        &self.inputs
    }

    pub(super) fn kind(&self) -> Option<Kind> {
        self.handler.as_ref().map(|(_, kind)| *kind)
    }

    /// The selected entity's ID.
    pub(super) fn id(&self) -> &str {
        self.member()
            .map_or("", |member| &member.draft.address().id)
    }

    fn member(&self) -> Result<&Member, Stop> {
        self.effects
            .members
            .get(self.selected)
            .ok_or_else(no_entity)
    }

    fn member_mut(&mut self) -> Result<&mut Member, Stop> {
        self.effects
            .members
            .get_mut(self.selected)
            .ok_or_else(no_entity)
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

    /// `None` unless the handler may have effects beyond its writes.
    fn release_for_effects(&self) -> Option<&Release> {
        match &self.handler {
            Some((
                release,
                Kind::Command | Kind::Timer | Kind::Message | Kind::Request | Kind::Reply,
            )) => Some(release),
            _ => None,
        }
    }

    fn check_may_write(&self) -> Result<(), Stop> {
        match self.kind() {
            Some(Kind::Query | Kind::Watch) => Err(interface_error("a query cannot write")),
            _ => self.member().map(drop),
        }
    }

    pub(super) fn input(&mut self) -> Result<i32, Stop> {
        self.set_pending(Some(Pending::Text(Arc::clone(&self.inputs.input))))
    }

    pub(super) fn entity_id(&mut self) -> Result<i32, Stop> {
        self.set_pending(Some(Pending::Text(self.id().into())))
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
        let is_in = |roles: &[String]| roles.iter().any(|role| role.as_bytes() == name);
        // A token's `UNIT:admin` must not pass for the built-in role, so only declared names count.
        let is_own = is_in(&self.inputs.own_roles)
            && self
                .handler
                .as_ref()
                .is_some_and(|(release, _)| is_in(&release.interface.roles));
        Ok((is_own || Role::ALL.into_iter().any(is_held)).into())
    }

    pub(super) fn random(&mut self) -> Result<i32, Stop> {
        let bytes = self.random_bytes()?;
        self.set_pending(Some(Pending::Random(bytes)))
    }

    pub(super) fn random_bytes(&mut self) -> Result<[u8; 32], Stop> {
        self.member().map_err(|_| {
            interface_error("a row migration or an initialiser has no random numbers")
        })?;
        self.check_may_write()
            .map_err(|_| interface_error("a query has no random numbers"))?;
        self.random_counter += 1;
        let hash = Sha256::new_with_prefix("spacegrid-unit-random")
            .chain_update(self.inputs.entropy.to_le_bytes())
            .chain_update(self.random_counter.to_le_bytes());
        Ok(hash.finalize().into())
    }

    pub(super) fn write_log(&mut self, text: &[u8]) -> Result<(), Stop> {
        if self.effects.logs.len() < CALL_LOGS_MAX {
            self.effects.logs.push(message(text));
        }
        Ok(())
    }

    pub(super) fn reply(&mut self, output: impl Argument) -> Result<(), Stop> {
        self.effects.reply = Some(match self.handler {
            Some(_) => output.checked("the output", VALUE_BYTES_MAX)?,
            None => output.checked("the manifest", MANIFEST_BYTES_MAX)?,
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

//! The imports that buffer the selected entity's events, timers, messages, webhooks and requests.
//!
//! An *import* is a host function that the module calls. The *selected* entity is the called one, or the member of its group that
//! the module has chosen with `select`.

use grid_core::Timestamp;
use uuid::Uuid;

use super::{Argument, Frame, Stop, checked_key, interface_error, limit_error, no_entity, text};
use crate::interface::{Audience, Item, Kind};
use crate::json::Json;
use crate::limits::{
    CALL_EVENTS_MAX, CALL_SENDS_MAX, KEY_BYTES_MAX, PAYLOAD_BYTES_MAX, TASK_BYTES_MAX,
};
use crate::names::{Address, truncate};
use crate::requests::{Outgoing, Route, Target};
use crate::subscribers::SUBSCRIBER_REMOVED;

/// The end of the year 9999. Later timers are set to this time, so that sums of times cannot overflow.
const TIME_MS_MAX: u64 = 253_402_300_799_999;
/// The cost of finding the key of a group's member.
const MEMBER_KEY_FUEL: u64 = 2_000;

fn check_count(count: usize, count_max: usize, label: &str) -> Result<(), Stop> {
    match count < count_max {
        true => Ok(()),
        false => Err(limit_error(format!(
            "one call may produce at most {count_max} {label}"
        ))),
    }
}

impl Frame {
    /// Checks that the handler may have effects, and that an entity type (the selected one by default) declares the item.
    fn declared(&self, entity: Option<&str>, kind: Kind, name: &[u8]) -> Result<&Item, Stop> {
        let Some(release) = self.release_for_effects() else {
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
            None => &release.interface.entities[self.member()?.entity],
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

    pub(crate) fn emit(&mut self, name: &[u8], data: impl Argument) -> Result<(), Stop> {
        check_count(self.effects.events.len(), CALL_EVENTS_MAX, "events")?;
        let item = self.declared(None, Kind::Event, name)?;
        let data = data.checked("an event", PAYLOAD_BYTES_MAX)?;
        let event = (self.selected, item.name.clone(), item.audience, data);
        self.effects.events.push(event);
        Ok(())
    }

    pub(crate) fn remove_subscriber(&mut self, user: &[u8]) -> Result<(), Stop> {
        if self.release_for_effects().is_none() {
            return Err(interface_error(
                "a query or a migration cannot remove a subscriber",
            ));
        }
        check_count(self.effects.events.len(), CALL_EVENTS_MAX, "events")?;
        // The ID usually comes from the input, so a wrong one is no fault of the unit.
        let user = Uuid::try_parse_ascii(user).map_err(|_| Stop::Rejected {
            code: "bad_request".to_owned(),
            message: "name the subscriber to remove by their user ID, which is a UUID".to_owned(),
        })?;
        let data = Json::object(&[("user", Json::text(&user.to_string()))]);
        let name = SUBSCRIBER_REMOVED.to_owned();
        let event = (self.selected, name, Audience::Private, data);
        self.effects.events.push(event);
        Ok(())
    }

    fn replace_timer(
        &mut self,
        name: &[u8],
        key: &[u8],
        timer: Option<(Timestamp, Json)>,
    ) -> Result<(), Stop> {
        let item = self.declared(None, Kind::Timer, name)?;
        let id = (item.name.clone(), checked_key(key)?.to_owned());
        self.member_mut()?.timers.insert(id, timer);
        Ok(())
    }

    pub(crate) fn set_timer(
        &mut self,
        name: &[u8],
        key: &[u8],
        input: impl Argument,
        at: u64,
    ) -> Result<(), Stop> {
        let at = Timestamp::from_millis(at.min(TIME_MS_MAX));
        let input = input.checked("a timer's input", TASK_BYTES_MAX)?;
        self.replace_timer(name, key, Some((at, input)))
    }

    pub(crate) fn cancel_timer(&mut self, name: &[u8], key: &[u8]) -> Result<(), Stop> {
        self.replace_timer(name, key, None)
    }

    /// The address of another entity, and the name of its handler.
    fn receiver(
        &mut self,
        (entity, id): (&[u8], &[u8]),
        kind: Kind,
        name: &[u8],
    ) -> Result<(Address, String), Stop> {
        let entity = text(entity)?;
        let name = self.declared(Some(entity), kind, name)?.name.clone();
        let interface = &self.release_for_effects().ok_or_else(no_entity)?.interface;
        let is_grouped = interface
            .entity(entity)
            .is_ok_and(|(_, declared)| declared.grouped);
        let to =
            Address::of(&interface.name, entity, text(id)?, is_grouped).map_err(limit_error)?;
        self.fuel += u64::from(is_grouped) * MEMBER_KEY_FUEL;
        Ok((to, name))
    }

    pub(crate) fn send(
        &mut self,
        entity: &[u8],
        id: &[u8],
        name: &[u8],
        input: impl Argument,
    ) -> Result<(), Stop> {
        check_count(self.effects.messages.len(), CALL_SENDS_MAX, "messages")?;
        let (to, name) = self.receiver((entity, id), Kind::Message, name)?;
        let input = input.checked("a message", TASK_BYTES_MAX)?;
        self.effects.messages.push((self.selected, to, name, input));
        Ok(())
    }

    pub(crate) fn webhook(&mut self, name: &[u8], data: impl Argument) -> Result<(), Stop> {
        check_count(self.effects.webhooks.len(), CALL_SENDS_MAX, "webhooks")?;
        let name = self.declared(None, Kind::Webhook, name)?.name.clone();
        let data = data.checked("a webhook", PAYLOAD_BYTES_MAX)?;
        self.effects.webhooks.push((self.selected, name, data));
        Ok(())
    }

    fn push_request(
        &mut self,
        (target, name, input): (Target, String, Json),
        (reply, context): (&[u8], Json),
        timeout_ms: u64,
    ) -> Result<(), Stop> {
        check_count(self.effects.requests.len(), CALL_SENDS_MAX, "requests")?;
        let reply = self.declared(None, Kind::Reply, reply)?.name.clone();
        let context = context.checked("a request's context", TASK_BYTES_MAX)?;
        let request = Outgoing::new(target, name, input, (reply, context), timeout_ms);
        self.effects.requests.push(request.map_err(limit_error)?);
        self.effects.request_senders.push(self.selected);
        Ok(())
    }

    #[expect(clippy::too_many_arguments, reason = "those of the import")]
    pub(crate) fn request(
        &mut self,
        entity: &[u8],
        id: &[u8],
        name: &[u8],
        input: Json,
        reply: &[u8],
        context: Json,
        timeout_ms: u64,
    ) -> Result<(), Stop> {
        let (to, name) = self.receiver((entity, id), Kind::Request, name)?;
        let input = input.checked("a request", TASK_BYTES_MAX)?;
        self.push_request(
            (Target::Entity(to), name, input),
            (reply, context),
            timeout_ms,
        )
    }

    pub(crate) fn call_service(
        &mut self,
        name: &[u8],
        route: &[u8],
        input: Json,
        reply: &[u8],
        context: Json,
        timeout_ms: u64,
    ) -> Result<(), Stop> {
        let name = self.declared(None, Kind::Service, name)?.name.clone();
        let route = Route::parse(text(route)?).map_err(limit_error)?;
        let input = input.checked("a request", PAYLOAD_BYTES_MAX)?;
        self.push_request(
            (Target::Service(route), name, input),
            (reply, context),
            timeout_ms,
        )
    }
}

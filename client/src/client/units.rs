//! Commands, queries and subscriptions for the entities of deployed units.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::{Client, is_due, is_postponed};
use crate::engine::Kind;
use crate::error::Error;
use crate::find::{Find, Found};
use crate::finite;
use crate::message::Request;
use crate::unit_subscriptions::UnitUpdate;
use crate::update::Update;

/// The result of [`Client::next_any_update`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum AnyUpdate {
    /// An update of an auction, an event or a waiting room.
    BuiltIn(Update),
    /// An update of a deployed unit's entity.
    Unit(UnitUpdate),
}

#[derive(Serialize)]
struct UnitCall<'a, I> {
    entity: &'a str,
    name: &'a str,
    input: &'a I,
}

/// Rejects NaN and the infinities, which the unit would receive as `null`.
fn check_input(input: &impl Serialize) -> Result<(), Error> {
    finite::to_vec(input)
        .map(drop)
        .map_err(|error| Error::unsendable(&error))
}

impl Client {
    /// Runs a command on an entity, such as `counter/counter/visits`, and returns its output. For a command without input,
    /// pass `&()`. [`Error::unit_rejection`] returns the unit's own error code.
    pub async fn unit_command<T: DeserializeOwned>(
        &mut self,
        entity: &str,
        name: &str,
        input: &impl Serialize,
    ) -> Result<T, Error> {
        check_input(input)?;
        let call = UnitCall {
            entity,
            name,
            input,
        };
        self.call("unit_command", &call).await
    }

    /// Runs a query on an entity, and returns its output.
    pub async fn unit_query<T: DeserializeOwned>(
        &mut self,
        entity: &str,
        name: &str,
        input: &impl Serialize,
    ) -> Result<T, Error> {
        check_input(input)?;
        let call = UnitCall {
            entity,
            name,
            input,
        };
        self.query_units("unit_query", &call).await
    }

    /// Reads one page of a listing or an index. `T` is the type of the state or the row.
    pub async fn unit_find<T: DeserializeOwned>(&mut self, find: &Find) -> Result<Found<T>, Error> {
        match &find.error {
            Some(reason) => Err(Error::unsendable(reason)),
            None => self.query_units("unit_find", find).await,
        }
    }

    async fn query_units<T: DeserializeOwned>(
        &mut self,
        name: &str,
        call: &impl Serialize,
    ) -> Result<T, Error> {
        let data = serde_json::to_string(call).map_err(|_| Error::Nonsense)?;
        let request = Request::Call { name, data: &data };
        let id = self.new_id();
        let reply = self.send(id, request.write(id), Kind::Query).await?;
        serde_json::from_str(&reply).map_err(|_| Error::Nonsense)
    }

    /// Subscribes to an entity. [`Self::next_unit_update`] then returns its current state, followed by each event.
    pub async fn subscribe_unit(&mut self, entity: &str) -> Result<(), Error> {
        self.units.remove(entity);
        self.check_subscription_limit()?;
        self.units.add(entity);
        let opened = self.open_unit(entity, Kind::Query).await;
        if opened.is_err() {
            self.units.remove(entity);
        }
        opened
    }

    /// Ends the subscription to an entity.
    pub async fn unsubscribe_unit(&mut self, entity: &str) -> Result<(), Error> {
        self.units.remove(entity);
        let id = self.new_id();
        let request = json!({"type": "unsubscribe", "id": id, "topic": "unit", "entity": entity});
        let reply = self.send(id, request.to_string(), Kind::Query).await;
        reply.map(drop)
    }

    /// Like [`Self::next_update`], for the subscriptions to entities. It is cancel safe too.
    pub async fn next_unit_update(&mut self) -> Result<UnitUpdate, Error> {
        loop {
            if let Some(update) = self.units.take_update() {
                return Ok(update);
            }
            match self.units.closed() {
                Some((at, entity)) if is_due(at) => self.open_unit(&entity, Kind::Resume).await?,
                closed => self.listen(closed.and_then(|(at, _)| at)).await?,
            }
        }
    }

    /// Waits for the next update of either kind of subscription. This method is cancel safe.
    pub async fn next_any_update(&mut self) -> Result<AnyUpdate, Error> {
        loop {
            if let Some(update) = self.topics.take_update() {
                return Ok(AnyUpdate::BuiltIn(update));
            }
            if let Some(update) = self.units.take_update() {
                return Ok(AnyUpdate::Unit(update));
            }
            match (self.topics.closed(), self.units.closed()) {
                (Some((at, topic)), _) if is_due(at) => self.open(topic, Kind::Resume).await?,
                (_, Some((at, entity))) if is_due(at) => {
                    self.open_unit(&entity, Kind::Resume).await?
                }
                (topic, unit) => {
                    let times = [topic.and_then(|(at, _)| at), unit.and_then(|(at, _)| at)];
                    self.listen(times.into_iter().flatten().min()).await?;
                }
            }
        }
    }

    async fn open_unit(&mut self, entity: &str, kind: Kind) -> Result<(), Error> {
        loop {
            let latest = self.units.request_id(entity);
            let id = self.subscribe_id(latest);
            let Some(text) = self.units.subscribe_request(entity, id) else {
                return Ok(());
            };
            match self.send(id, text, kind.clone()).await {
                Ok(_) => return Ok(()),
                Err(error) if is_postponed(&kind, &error) => {
                    let is_late = self
                        .units
                        .retries(entity)
                        .is_some_and(|retries| retries.postpone(&error, self.deadline));
                    return if is_late { Err(error) } else { Ok(()) };
                }
                Err(error) if self.keeps_subscription(&error) => return Err(error),
                // The gateway may have rejected the cursor. Try again without it, to get a snapshot.
                Err(_) if self.units.clear_cursor(entity) => {}
                Err(error) => {
                    self.units.remove(entity);
                    return Err(error);
                }
            }
        }
    }
}

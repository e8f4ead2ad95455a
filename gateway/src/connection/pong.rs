//! The reply to a `ping`. On request it tells a client which calls this gateway serves without forwarding them.

use std::collections::BTreeMap;

use grid_core::PartitionId;
use serde::Deserialize;
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use crate::auth::Caller;
use crate::convert::now;
use crate::shared::Shared;

const ENTITY_TYPES_MAX: usize = 64;
/// Fits that many types, and bounds the memory for parsing them.
const PING_BYTES_MAX: usize = 16 << 10;

#[derive(Deserialize)]
struct Ping {
    /// Entity types, as `unit/type`.
    routes: Option<Vec<String>>,
}

/// A ping with other fields, or with malformed `routes`, remains a valid sign of life.
pub(super) fn answer(shared: &Shared, caller: &Caller, message: &str) -> Value {
    let is_cut_off = shared.is_cut_off();
    let mut pong =
        json!({"timestamp": now().as_millis(), "cut_off": is_cut_off, "lineage": shared.lineage});
    if message.len() <= PING_BYTES_MAX
        && let Ok(ping) = serde_json::from_str::<Ping>(message)
        && let Some(entity_types) = ping.routes
        && !is_cut_off
        && !is_crowded(shared, caller)
    {
        pong["routes"] = routes(shared, &entity_types);
    }
    pong
}

/// Without routes, clients close their extra connections, so those never keep another client from its first.
fn is_crowded(shared: &Shared, caller: &Caller) -> bool {
    shared.connections.count() > shared.settings.connections_max as u64 / 2
        || shared.edge.is_crowded(caller)
}

fn routes(shared: &Shared, entity_types: &[String]) -> Value {
    let (layout, node) = (shared.grid.layout, shared.node().ok());
    let is_led_here = |partition: &PartitionId| {
        let leadership = shared.grid.client.leadership(*partition).ok();
        let leader = leadership.and_then(|known| known.borrow().leader);
        node.is_some_and(|node| leader == Some(node.node_id()))
    };
    let leads: Vec<PartitionId> = layout.iter().filter(is_led_here).collect();
    let grouped: BTreeMap<&String, bool> = entity_types
        .iter()
        .take(ENTITY_TYPES_MAX)
        .filter_map(|name| {
            let (unit, entity_type) = name.split_once('/')?;
            Some((name, shared.units.cached(unit)?.is_grouped(entity_type)?))
        })
        .collect();
    // A hash, because nodes without TLS admit a peer by the grid's ID.
    let grid = format!(
        "{:016x}",
        xxh3_64(&shared.grid.client.grid_id().to_le_bytes())
    );
    json!({"grid": grid, "partitions": layout.partitions(), "leads": leads, "grouped": grouped})
}

#[cfg(test)]
mod tests {
    use grid_core::Slot;
    use processing_unit::units::Address;
    use processing_unit::units::spaces::Key;
    use serde_json::Value;

    #[test]
    fn the_slots_in_the_clients_tests_are_the_grids() {
        let cases = include_str!("../../../client/tests/slots.json");
        let cases: Vec<(Value, bool, u16)> = serde_json::from_str(cases).unwrap();
        for (data, is_grouped, slot) in cases {
            let key = data.pointer("/operations/0/key").unwrap_or(&data["key"]);
            let id = match data["entity"].as_str().map(Address::parse) {
                Some(address) if is_grouped => address.unwrap().into_grouped().key,
                Some(address) => address.unwrap().key,
                None => Key::id_of("jobs", key.as_str().unwrap()).unwrap(),
            };
            assert_eq!(Slot::of(id).number(), slot, "{data}");
        }
    }
}

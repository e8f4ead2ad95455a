//! Binds the imports of `spacegrid_v2` to a [`Frame`]. It converts values between JSON and the binary form, and sets the prices.
//!
//! An *import* is a host function that the module calls. Prices are in fuel. An import that yields bytes returns their length,
//! and the module then fetches them with `read`.

use std::ops::Bound;

use uuid::Uuid;
use wasmi::{Caller, Error, Linker};

use super::frame::{Frame, Stop};
use super::host::{Buffers, Host, out_of_range, run_import, slice};
use crate::interface::Kind;
use crate::json::Json;
use crate::json::binary::{Encoder, LIST, NULL, TEXT};
use crate::limits::{MANIFEST_BYTES_MAX, PAYLOAD_BYTES_MAX, TASK_BYTES_MAX, VALUE_BYTES_MAX};
use crate::module::rewrite::IMPORTS_V2;
use crate::ordering::{Edge, Range};
use crate::outcome::{Cause, Failure, Outcome};
use crate::store::Batch;

// The fixed fuel costs of imports. Each byte of an argument or a result costs one more.
const PLAIN: u64 = 40;
const LOOKUP: u64 = 150;
const EFFECT: u64 = 600;
/// For each byte of JSON that outlasts the call: it is hashed, kept in the change feed and stored in SQL.
const STORED_BYTE_FUEL: u64 = 4;

// The flags of a scan. Those of the upper bound are shifted.
const HAS_BOUND: u32 = 1;
const IS_EXCLUDED: u32 = 2;
const UPPER_SHIFT: u32 = 2;
const IS_REVERSE: u32 = 16;
const STARTS_PAGE: u32 = 32;
const CONTINUES_PAGE: u32 = 64;

/// The returned length if there is no result.
const ABSENT: i32 = -1;

type Bytes<'a> = &'a [u8];

fn failure(cause: Cause, message: String) -> Stop {
    Outcome::Failed(Failure::new(cause, message))
}

fn unreadable(reason: &str) -> Stop {
    failure(Cause::Interface, format!("a stored value {reason}"))
}

const fn bound(value: Bytes<'_>, flags: u32) -> Bound<Bytes<'_>> {
    match (flags & HAS_BOUND, flags & IS_EXCLUDED) {
        (0, _) => Bound::Unbounded,
        (_, 0) => Bound::Included(value),
        _ => Bound::Excluded(value),
    }
}

impl Buffers {
    /// Sets the result for `read`, and returns its length.
    fn respond(
        &mut self,
        write: impl FnOnce(&mut Encoder) -> Result<(), Stop>,
    ) -> Result<i32, Stop> {
        self.result.out.clear();
        write(&mut self.result)?;
        self.fuel += self.result.out.len() as u64;
        Ok(self.result.out.len() as i32)
    }

    fn respond_bytes(&mut self, bytes: Option<Bytes<'_>>) -> Result<i32, Stop> {
        let length = self.respond(|result| {
            result.out.extend_from_slice(bytes.unwrap_or_default());
            Ok(())
        })?;
        Ok(bytes.map_or(ABSENT, |_| length))
    }

    fn respond_id(&mut self, id: Option<Uuid>) -> Result<i32, Stop> {
        let text = &mut Uuid::encode_buffer();
        self.respond_bytes(id.map(|id| id.hyphenated().encode_lower(text).as_bytes()))
    }

    fn respond_batch(&mut self, batch: &Batch) -> Result<i32, Stop> {
        self.respond(|result| {
            let (whole, rows) = (result.open(), result.open());
            for row in &batch.rows {
                let pair = result.open();
                result.scalar(TEXT, row.row_key().as_bytes());
                result.json(row.value()).map_err(unreadable)?;
                result.close(pair, LIST, 2);
            }
            result.close(rows, LIST, batch.rows.len());
            match &batch.next {
                Some(next) => result.scalar(TEXT, next.as_bytes()),
                None => result.scalar(NULL, &[]),
            }
            result.close(whole, LIST, 2);
            Ok(())
        })
    }

    fn decode(&mut self, label: &str, bytes: Bytes<'_>, bytes_max: usize) -> Result<Json, Stop> {
        let decoded = self.decoder.decode(bytes, bytes_max);
        let json = decoded.map_err(|reason| failure(Cause::Limit, format!("{label} {reason}")))?;
        self.fuel += json.as_str().len() as u64;
        Ok(json)
    }

    fn decode_to_store(
        &mut self,
        label: &str,
        bytes: Bytes<'_>,
        bytes_max: usize,
    ) -> Result<Json, Stop> {
        let json = self.decode(label, bytes, bytes_max)?;
        self.fuel += STORED_BYTE_FUEL * json.as_str().len() as u64;
        Ok(json)
    }

    fn full_key(&mut self, collection: Bytes<'_>, key: Bytes<'_>) -> Bytes<'_> {
        self.key.clear();
        if !collection.is_empty() {
            self.key.extend_from_slice(collection);
            self.key.push(b'/');
        }
        self.key.extend_from_slice(key);
        &self.key
    }

    fn edge(&mut self, value: Bytes<'_>, flags: u32) -> Result<Option<Edge>, Stop> {
        if flags & HAS_BOUND == 0 {
            return Ok(None);
        }
        Ok(Some(Edge {
            value: self.decode("a scan's bound", value, TASK_BYTES_MAX)?,
            inclusive: flags & IS_EXCLUDED == 0,
        }))
    }

    fn range(
        &mut self,
        [equal, lower, upper, after]: [Bytes<'_>; 4],
        flags: u32,
        limit: u32,
    ) -> Result<Range, Stop> {
        let equal = self.decode_to_store("a scan's condition", equal, TASK_BYTES_MAX)?;
        let not_a_list = |_| {
            failure(
                Cause::Interface,
                "a scan's `equal` is not a list".to_owned(),
            )
        };
        Ok(Range {
            equal: serde_json::from_str(equal.as_str()).map_err(not_a_list)?,
            lower: self.edge(lower, flags)?,
            upper: self.edge(upper, flags >> UPPER_SHIFT)?,
            after: (!after.is_empty()).then(|| String::from_utf8_lossy(after).into_owned()),
            reverse: flags & IS_REVERSE != 0,
            limit,
        })
    }
}

fn input(frame: &Frame, buffers: &mut Buffers) -> Result<i32, Stop> {
    let text = &frame.inputs().input;
    // Whitespace takes time to parse, but is not in the result, whose bytes are charged.
    buffers.fuel += text.len() as u64 / 4;
    buffers.respond(|result| {
        result.json(text).map_err(|reason| Outcome::Rejected {
            code: "bad_request".to_owned(),
            message: format!("the input {reason}"),
        })
    })
}

fn claims(frame: &Frame, buffers: &mut Buffers) -> Result<i32, Stop> {
    let text = match frame.inputs().claims.as_str() {
        "" => "{}",
        text => text,
    };
    buffers.respond(|result| {
        result
            .json(text)
            .map_err(|reason| failure(Cause::Interface, format!("a claim {reason}")))
    })
}

fn budget_batch(frame: &mut Frame, flags: u32, fuel_left: u64) {
    let applies =
        frame.inputs().has_page_budget || matches!(frame.kind(), Some(Kind::Query | Kind::Watch));
    match flags & (STARTS_PAGE | CONTINUES_PAGE) {
        STARTS_PAGE if applies => frame.page.start_page(fuel_left),
        CONTINUES_PAGE if applies => frame.page.continue_page(fuel_left),
        _ => frame.page.end_batch(),
    }
}

fn put(
    frame: &mut Frame,
    buffers: &mut Buffers,
    [collection, key, value]: [Bytes<'_>; 3],
) -> Result<(), Stop> {
    let value = buffers.decode("a stored value", value, VALUE_BYTES_MAX)?;
    // The SDK stores the state after every handler, because comparing is far cheaper here.
    if collection.is_empty()
        && key.is_empty()
        && !matches!(
            frame.kind(),
            Some(Kind::Query | Kind::Watch | Kind::Migration)
        )
        && frame.value(key)?.as_ref() == Some(&value)
    {
        return Ok(());
    }
    buffers.fuel += EFFECT + STORED_BYTE_FUEL * (key.len() + value.as_str().len()) as u64;
    frame.put(buffers.full_key(collection, key), value)
}

fn read(mut caller: Caller<'_, Host>, to: u32) -> Result<(), Error> {
    let (start, length) = (to as usize, caller.data().buffers.result.out.len());
    run_import(
        &mut caller,
        PLAIN + length as u64 / 16,
        |_, buffers, memory| {
            let target = memory
                .get_mut(start..)
                .and_then(|rest| rest.get_mut(..length));
            target
                .ok_or_else(out_of_range)?
                .copy_from_slice(&buffers.result.out);
            buffers.note_write(start..start + length);
            Ok(())
        },
    )
}

/// Defines imports. A pair of names stands for a pointer and a length; in the body, the first is the slice.
macro_rules! define {
    ($linker:ident, $frame:ident, $buffers:tt:
        $($price:ident $name:ident($($start:ident $length:ident),* $(; $($number:ident: $Number:ty),*)?) => $body:expr;)*
    ) => {$(
        $linker.func_wrap(
            IMPORTS_V2,
            stringify!($name),
            |mut caller: Caller<'_, Host> $(, $start: u32, $length: u32)* $($(, $number: $Number)*)?| {
                run_import(&mut caller, $price $(+ u64::from($length))*, |$frame, $buffers, _memory| {
                    $(let $start = slice(_memory, $start, $length)?;)*
                    $body
                })
            },
        )?;
    )*};
}

pub(super) fn define(linker: &mut Linker<Host>) -> Result<(), Error> {
    linker.func_wrap(IMPORTS_V2, "read", read)?;
    define! { linker, frame, _:
        PLAIN now() => frame.now();
        PLAIN has_role(role a) => frame.has_role(role);
        PLAIN write_log(text a) => frame.write_log(text);
        PLAIN reject(code a, message b) => frame.reject(code, message);
        PLAIN fail(message a) => frame.fail(message);
        LOOKUP count(collection a) => frame.count(collection);
        LOOKUP select(entity a, id b) => frame.select(entity, id);
        EFFECT remove_subscriber(user a) => frame.remove_subscriber(user);
        EFFECT delete_entity() => frame.delete_entity();
        EFFECT cancel_timer(name a, key b) => frame.cancel_timer(name, key);
    }
    define! { linker, frame, buffers:
        PLAIN input() => input(frame, buffers);
        PLAIN entity_id() => buffers.respond_bytes(Some(frame.id().as_bytes()));
        PLAIN caller() => buffers.respond_id(frame.inputs().caller);
        PLAIN claims() => claims(frame, buffers);
        PLAIN sender() => buffers.respond_bytes(frame.inputs().sender.as_deref().map(str::as_bytes));
        LOOKUP random() => buffers.respond_bytes(Some(&frame.random_bytes()?));
        LOOKUP new_id() => {
            let random = frame.random_bytes()?.first_chunk().copied();
            buffers.respond_id(random.map(|bytes| uuid::Builder::from_random_bytes(bytes).into_uuid()))
        };
        LOOKUP get(collection a, key b) => match frame.value(buffers.full_key(collection, key))? {
            Some(value) => buffers.respond(|result| result.json(value.as_str()).map_err(unreadable)),
            None => buffers.respond_bytes(None),
        };
        LOOKUP next_key(key a) => {
            let exists = frame.next_key(key)? != ABSENT;
            buffers.respond_bytes(exists.then(|| frame.result()))
        };
        LOOKUP put(collection a, key b, value c) => put(frame, buffers, [collection, key, value]);
        EFFECT delete(collection a, key b) => frame.delete(buffers.full_key(collection, key));
        EFFECT scan(collection a, lower b, upper c; flags: u32, limit: u32) => {
            let (lower, upper) = (bound(lower, flags), bound(upper, flags >> UPPER_SHIFT));
            budget_batch(frame, flags, buffers.fuel_left);
            buffers.respond_batch(&frame.scan(collection, lower, upper, flags & IS_REVERSE != 0, limit)?)
        };
        EFFECT scan_index(index a, equal b, lower c, upper d, after e; flags: u32, limit: u32) => {
            let range = buffers.range([equal, lower, upper, after], flags, limit)?;
            budget_batch(frame, flags, buffers.fuel_left);
            buffers.respond_batch(&frame.scan_index(index, range)?)
        };
        EFFECT emit(name a, data b) => frame.emit(name, buffers.decode_to_store("an event", data, PAYLOAD_BYTES_MAX)?);
        EFFECT webhook(name a, data b) => frame.webhook(name, buffers.decode_to_store("a webhook", data, PAYLOAD_BYTES_MAX)?);
        EFFECT set_timer(name a, key b, input c; at: u64) =>
            frame.set_timer(name, key, buffers.decode_to_store("a timer's input", input, TASK_BYTES_MAX)?, at);
        EFFECT send(entity a, id b, name c, input d) =>
            frame.send(entity, id, name, buffers.decode_to_store("a message", input, TASK_BYTES_MAX)?);
        EFFECT request(entity a, id b, name c, input d, reply e, context f; timeout_ms: u64) => {
            let input = buffers.decode_to_store("a request", input, TASK_BYTES_MAX)?;
            let context = buffers.decode_to_store("a request's context", context, TASK_BYTES_MAX)?;
            frame.request(entity, id, name, input, reply, context, timeout_ms)
        };
        EFFECT call_service(name a, method b, path c, input d, reply e, context f; timeout_ms: u64) => {
            let input = buffers.decode_to_store("a request", input, PAYLOAD_BYTES_MAX)?;
            let context = buffers.decode_to_store("a request's context", context, TASK_BYTES_MAX)?;
            let route = if path.is_empty() { method.to_vec() } else { [method, path].join(&b' ') };
            frame.call_service(name, &route, input, reply, context, timeout_ms)
        };
        LOOKUP reply(output a) => {
            let output = match frame.kind() {
                Some(_) => buffers.decode("the output", output, VALUE_BYTES_MAX)?,
                None => buffers.decode("the manifest", output, MANIFEST_BYTES_MAX)?,
            };
            frame.reply(output)
        };
    }
    Ok(())
}

//! Binds the imports of `spacegrid_v1` to a [`Frame`]. It checks memory ranges and charges fuel.

use wasmi::{Caller, Engine, Error, Global, Linker, Memory, Val};

use super::frame::{Frame, Stop};
use crate::messages::{Cause, Failure, Outcome};
use crate::module::rewrite::IMPORT_MODULE;

/// The cost of an import: for the call, and for each byte of its arguments.
type FuelCost = (u64, u64);

const READ: FuelCost = (100, 1);
/// A write is checked, hashed, kept in the change feed and stored in SQL.
const WRITE: FuelCost = (1_000, 12);
const DELETE: FuelCost = (500, 1);

/// The data of an instance's store.
#[derive(Default)]
pub(super) struct Host {
    /// The module's memory and its fuel counter.
    pub(super) exports: Option<(Memory, Global)>,
    /// Present during a call.
    pub(super) frame: Option<Frame>,
}

fn stopped() -> Error {
    Error::i32_exit(1)
}

fn out_of_range() -> Stop {
    let text = "the module passed a pointer outside its memory";
    Outcome::Failed(Failure::new(Cause::Interface, text))
}

/// Pays `fuel`, then runs `work` on the frame and the memory. A [`Stop`] ends the call.
fn run_import<T>(
    caller: &mut Caller<'_, Host>,
    fuel: u64,
    work: impl FnOnce(&mut Frame, &mut [u8]) -> Result<T, Stop>,
) -> Result<T, Error> {
    let (memory, counter) = caller.data().exports.ok_or_else(stopped)?;
    let left = counter.get(&*caller).i64().ok_or_else(stopped)? - fuel.cast_signed();
    counter.set(&mut *caller, Val::I64(left))?;
    if left < 0 {
        return Err(stopped());
    }
    let (memory, host) = memory.data_and_store_mut(caller);
    let frame = host.frame.as_mut().ok_or_else(stopped)?;
    work(frame, memory).map_err(|outcome| {
        frame.stopped = Some(outcome);
        stopped()
    })
}

fn slice(memory: &[u8], start: u32, length: u32) -> Result<&[u8], Stop> {
    let rest = memory.get(start as usize..);
    rest.and_then(|rest| rest.get(..length as usize))
        .ok_or_else(out_of_range)
}

/// Defines each import as the frame's method of the same name. A pair of names stands for a pointer and a length.
macro_rules! define {
    ($linker:ident: $($cost:ident $name:ident($($start:ident $length:ident),* $(; $number:ident)?);)*) => {$(
        $linker.func_wrap(
            IMPORT_MODULE,
            stringify!($name),
            |mut caller: Caller<'_, Host> $(, $start: u32, $length: u32)* $(, $number: u64)?| {
                let fuel = $cost.0 $(+ $cost.1 * u64::from($length))*;
                run_import(&mut caller, fuel, |frame, _memory| {
                    frame.$name($(slice(_memory, $start, $length)?,)* $($number)?)
                })
            },
        )?;
    )*};
}

pub(super) fn linker(engine: &Engine) -> Result<Linker<Host>, Error> {
    let mut linker = Linker::new(engine);
    linker.func_wrap(
        IMPORT_MODULE,
        "read",
        |mut caller: Caller<'_, Host>, to: u32| {
            let length = caller
                .data()
                .frame
                .as_ref()
                .map_or(0, |frame| frame.result().len());
            run_import(&mut caller, READ.0 + length as u64 / 16, |frame, memory| {
                let target = memory
                    .get_mut(to as usize..)
                    .and_then(|rest| rest.get_mut(..length));
                target
                    .ok_or_else(out_of_range)?
                    .copy_from_slice(frame.result());
                Ok(())
            })
        },
    )?;
    define! { linker:
        READ input();
        READ entity_id();
        READ caller();
        READ sender();
        READ now();
        READ has_role(role role_length);
        READ get(key key_length);
        READ next_key(key key_length);
        READ write_log(text text_length);
        READ reject(code code_length, message message_length);
        READ fail(message message_length);
        WRITE random();
        WRITE put(key key_length, value value_length);
        DELETE delete(key key_length);
        WRITE emit(name name_length, data data_length);
        WRITE set_timer(name name_length, key key_length, input input_length; at);
        WRITE cancel_timer(name name_length, key key_length);
        WRITE send(entity entity_length, id id_length, name name_length, input input_length);
        WRITE webhook(name name_length, data data_length);
        WRITE reply(output output_length);
    }
    Ok(linker)
}

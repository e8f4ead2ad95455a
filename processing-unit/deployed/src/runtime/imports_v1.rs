//! Binds the imports of `spacegrid_v1` to the methods of a frame.
//!
//! An *import* is a host function that the module calls. A *frame* is the host's state of one call. An import that yields bytes
//! returns their length, and the module then fetches them with `read`.

use wasmi::{Caller, Error, Linker};

use super::host::{Host, out_of_range, run_import, slice};
use crate::module::rewrite::IMPORTS_V1;

/// The cost of an import: for the call, and for each byte of its arguments.
type FuelCost = (u64, u64);

const READ: FuelCost = (100, 1);
/// A write is checked, hashed, kept in the change feed and stored in SQL.
const WRITE: FuelCost = (1_000, 12);
const DELETE: FuelCost = (500, 1);

/// Defines each import as the frame's method of the same name. A pair of names stands for a pointer and a length.
macro_rules! define {
    ($linker:ident: $($cost:ident $name:ident($($start:ident $length:ident),* $(; $number:ident)?);)*) => {$(
        $linker.func_wrap(
            IMPORTS_V1,
            stringify!($name),
            |mut caller: Caller<'_, Host> $(, $start: u32, $length: u32)* $(, $number: u64)?| {
                let fuel = $cost.0 $(+ $cost.1 * u64::from($length))*;
                run_import(&mut caller, fuel, |frame, _, _memory| {
                    frame.$name($(slice(_memory, $start, $length)?,)* $($number)?)
                })
            },
        )?;
    )*};
}

pub(super) fn define(linker: &mut Linker<Host>) -> Result<(), Error> {
    linker.func_wrap(
        IMPORTS_V1,
        "read",
        |mut caller: Caller<'_, Host>, to: u32| {
            let length = caller
                .data()
                .frame
                .as_ref()
                .map_or(0, |frame| frame.result().len());
            run_import(
                &mut caller,
                READ.0 + length as u64 / 16,
                |frame, _, memory| {
                    let target = memory
                        .get_mut(to as usize..)
                        .and_then(|rest| rest.get_mut(..length));
                    target
                        .ok_or_else(out_of_range)?
                        .copy_from_slice(frame.result());
                    Ok(())
                },
            )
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
    Ok(())
}

//! Bounds the native stack that the interpreter can use.
//!
//! The interpreter goes from one instruction to the next by a tail call, which is several times as fast as a loop. The compiler
//! does not guarantee tail calls, and each missed one leaves a native frame, so a unit's loop could overflow the node's stack.
//! Suspending a call unwinds those frames. The interpreter's own fuel serves only this purpose: no outcome depends on it.

use wasmi::{Error, Store, TypedFunc, TypedResumableCall, WasmParams};

use super::host::Host;

/// A call is suspended after about this many instructions. A frame has a few hundred bytes, and a thread's stack has 2 MiB.
const SLICE_INSTRUCTIONS: u64 = 2_000;

pub(super) fn call_in_slices<Arguments: WasmParams>(
    store: &mut Store<Host>,
    function: TypedFunc<Arguments, ()>,
    arguments: Arguments,
) -> Result<(), Error> {
    store.set_fuel(SLICE_INSTRUCTIONS)?;
    let mut call = function.call_resumable(&mut *store, arguments)?;
    loop {
        call = match call {
            TypedResumableCall::Finished(()) => return Ok(()),
            // The import has recorded its reason in the frame or in the fuel counter.
            TypedResumableCall::HostTrap(_) => return Err(Error::i32_exit(1)),
            TypedResumableCall::OutOfFuel(suspended) => {
                store.set_fuel(suspended.required_fuel().max(SLICE_INSTRUCTIONS))?;
                suspended.resume(&mut *store)?
            }
        };
    }
}

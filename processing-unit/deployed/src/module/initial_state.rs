//! Makes the memory and globals after `spacegrid_init` the initial state of the stored module. Replicas never run the initialiser.

use wasm_encoder::{
    ConstExpr, DataSection, GlobalSection, GlobalType, MemorySection, RawSection, ValType,
};
use wasmi::Val;
use wasmparser::{GlobalSectionReader, Parser, Payload};

use super::rewrite::{global_name, invalid, memory_type};
use crate::runtime::Initialised;

/// Zeros are left out of the data in chunks of this size. The largest module then stays below the validator's 100,000 segments.
const CHUNK_BYTES: usize = 32;

pub(super) fn embed(module: &[u8], state: &Initialised) -> Result<Vec<u8>, String> {
    let mut out = wasm_encoder::Module::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload.map_err(invalid)? {
            Payload::MemorySection(original) => {
                let mut memories = MemorySection::new();
                let mut grown = Some(state.memory.len() as u64 >> 16);
                for memory in original {
                    let memory = memory.map_err(invalid)?;
                    memories.memory(memory_type(
                        grown.take().unwrap_or(memory.initial),
                        memory.maximum,
                    ));
                }
                out.section(&memories);
            }
            Payload::GlobalSection(original) => {
                out.section(&globals(module, original, state)?);
            }
            Payload::DataSection(_) | Payload::DataCountSection { .. } => {}
            other => {
                if let Some((id, range)) = other.as_section() {
                    let data = &module[range];
                    out.section(&RawSection { id, data });
                }
            }
        }
    }
    out.section(&data(&state.memory));
    Ok(out.finish())
}

fn globals(
    module: &[u8],
    original: GlobalSectionReader<'_>,
    state: &Initialised,
) -> Result<GlobalSection, String> {
    let mut globals = GlobalSection::new();
    for (index, global) in (0..).zip(original.into_iter_with_offsets()) {
        let (start, global) = global.map_err(invalid)?;
        let (val_type, value) =
            match state.globals.get(&global_name(index)) {
                Some(Val::I32(value)) => (ValType::I32, ConstExpr::i32_const(*value)),
                Some(Val::I64(value)) => (ValType::I64, ConstExpr::i64_const(*value)),
                Some(Val::F32(value)) => (ValType::F32, ConstExpr::f32_const(value.to_float())),
                Some(Val::F64(value)) => (ValType::F64, ConstExpr::f64_const(value.to_float())),
                Some(_) => return Err(
                    "a module with an initialiser cannot have a mutable global of a reference type"
                        .to_owned(),
                ),
                None => {
                    globals.raw(&module[start..global.init_expr.get_binary_reader().range().end]);
                    continue;
                }
            };
        let (mutable, shared) = (true, false);
        globals.global(
            GlobalType {
                val_type,
                mutable,
                shared,
            },
            &value,
        );
    }
    Ok(globals)
}

fn data(memory: &[u8]) -> DataSection {
    let (mut section, mut start) = (DataSection::new(), 0);
    let (chunks, _) = memory.as_chunks::<CHUNK_BYTES>();
    for run in chunks.split(|chunk| *chunk == [0; CHUNK_BYTES]) {
        let bytes = run.as_flattened();
        if !bytes.is_empty() {
            section.active(
                0,
                &ConstExpr::i32_const(start as i32),
                bytes.iter().copied(),
            );
        }
        start += bytes.len() + CHUNK_BYTES;
    }
    section
}

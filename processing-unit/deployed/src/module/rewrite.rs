//! Validates a module and rewrites its sections. The result has no custom sections, counts its own fuel and stack depth, and
//! exports every mutable global so that the host can reset it. A module of interface 2 also records its writes to memory.

use wasm_encoder::{
    CodeSection, ConstExpr, ExportKind, ExportSection, GlobalSection, GlobalType, MemorySection,
    MemoryType, RawSection, ValType,
};
use wasmparser::{
    BinaryReaderError, Encoding, ExportSectionReader, ExternalKind, GlobalSectionReader,
    ImportSectionReader, Parser, Payload, TypeRef, ValidPayload, Validator, WasmFeatures,
};

use super::meter::{self, Counters};
use crate::limits::MEMORY_PAGES_MAX;
use crate::names::truncate;

/// The import modules of the two versions of the module interface.
pub(crate) const IMPORTS_V1: &str = "spacegrid_v1";
pub(crate) const IMPORTS_V2: &str = "spacegrid_v2";
pub(crate) const INIT: &str = "spacegrid_init";
/// The added memory with the dirty marks: one byte for each [`BLOCK_BYTES`] of the module's own memory.
pub(crate) const MARKS: &str = "marks";
pub(crate) const MEMORY: &str = "memory";
pub(crate) const CALL: &str = "spacegrid_call";
pub(crate) const DESCRIBE: &str = "spacegrid_describe";
/// The global with the remaining fuel, which is negative once it is exhausted.
pub(crate) const FUEL: &str = "fuel";
/// The global that says why the metering code has trapped: [`STOP_STACK`], [`STOP_MEMORY`], or 0.
pub(crate) const STOP: &str = "stop";
pub(crate) use super::writes::BLOCK_BYTES;
pub(crate) use meter::{STOP_MEMORY, STOP_STACK};

const FUNCTIONS_MAX: u32 = 20_000;
const GLOBALS_MAX: u32 = 64;
const TABLE_ELEMENTS_MAX: u64 = 20_000;
/// The parameters of a function or block type, and its results.
const TYPE_VALUES_MAX: (usize, usize) = (64, 16);

/// The features that compilers use by default. All are deterministic, given canonical NaNs.
const FEATURES: WasmFeatures = WasmFeatures::WASM2.difference(WasmFeatures::SIMD);

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
pub(super) fn invalid(error: BinaryReaderError) -> String {
    let message = error.to_string();
    format!(
        "the module is invalid, or uses an unsupported feature: {}",
        truncate(&message, 300)
    )
}

fn check_limit(count: impl Into<u64>, limit: impl Into<u64>, label: &str) -> Result<(), String> {
    match (count.into(), limit.into()) {
        (count, limit) if count > limit => Err(format!(
            "the module has {count} {label}, and the limit is {limit}"
        )),
        _ => Ok(()),
    }
}

#[derive(Default)]
struct Rewriter {
    out: wasm_encoder::Module,
    globals: GlobalSection,
    mutable_globals: Vec<u32>,
    /// Known once the exports are written.
    counters: Option<Counters>,
    code: CodeSection,
    functions_left: u32,
    is_v2: bool,
    has_initialiser: bool,
}

pub(super) struct Rewritten {
    pub(super) module: Vec<u8>,
    /// The version of the module interface that it imports.
    pub(super) interface: u32,
    pub(super) has_initialiser: bool,
}

/// The name under which a mutable global is exported.
pub(super) fn global_name(index: u32) -> String {
    format!("global{index}")
}

pub(super) const fn memory_type(minimum: u64, maximum: Option<u64>) -> MemoryType {
    MemoryType {
        minimum,
        maximum,
        memory64: false,
        shared: false,
        page_size_log2: None,
    }
}

pub(super) fn rewrite(file: &[u8]) -> Result<Rewritten, String> {
    if !file.starts_with(b"\0asm") {
        return Err("the file is not a WebAssembly module: deploy the .wasm file that `cargo build --release --target \
                    wasm32-unknown-unknown` writes"
            .to_owned());
    }
    let mut validator = Validator::new_with_features(FEATURES);
    let mut rewriter = Rewriter::default();
    for payload in Parser::new(0).parse_all(file) {
        let payload = payload.map_err(invalid)?;
        if let Payload::Version {
            encoding: Encoding::Component,
            ..
        } = payload
        {
            return Err("the file is a WebAssembly component: build a core module, for wasm32-unknown-unknown".to_owned());
        }
        match validator.payload(&payload).map_err(invalid)? {
            ValidPayload::Func(function, body) => {
                let counters = rewriter.counters.ok_or_else(|| missing_export(CALL))?;
                rewriter
                    .code
                    .raw(&meter::meter(function, &body, counters, rewriter.is_v2)?);
                rewriter.functions_left -= 1;
                if rewriter.functions_left == 0 {
                    rewriter.out.section(&rewriter.code);
                }
            }
            _ => rewriter.section(file, &payload)?,
        }
    }
    rewriter.counters.ok_or_else(|| missing_export(CALL))?;
    Ok(Rewritten {
        module: rewriter.out.finish(),
        interface: if rewriter.is_v2 { 2 } else { 1 },
        has_initialiser: rewriter.has_initialiser,
    })
}

fn missing_export(name: &str) -> String {
    format!(
        "the module is not a Spacegrid unit: it does not export `{name}`. Declare the unit with the SDK's `unit!`"
    )
}

impl Rewriter {
    fn section(&mut self, file: &[u8], payload: &Payload<'_>) -> Result<(), String> {
        match payload {
            Payload::CustomSection(_) => return Ok(()),
            Payload::GlobalSection(globals) => return self.read_globals(file, globals),
            Payload::ExportSection(exports) => return self.write_exports(exports),
            Payload::CodeSectionStart { count, .. } => {
                self.functions_left = *count;
                return Ok(());
            }
            Payload::StartSection { .. } => {
                return Err("the module has a start function, which units cannot have".to_owned());
            }
            Payload::ImportSection(imports) => self.is_v2 = check_imports(imports)?,
            Payload::FunctionSection(functions) => {
                check_limit(functions.count(), FUNCTIONS_MAX, "functions")?
            }
            Payload::TypeSection(types) => {
                for function in types.clone().into_iter_err_on_gc_types() {
                    let function = function.map_err(invalid)?;
                    let (parameters, results) = TYPE_VALUES_MAX;
                    check_limit(
                        function.params().len() as u64,
                        parameters as u64,
                        "parameters in one type",
                    )?;
                    check_limit(
                        function.results().len() as u64,
                        results as u64,
                        "results in one type",
                    )?;
                }
            }
            Payload::TableSection(tables) => {
                check_limit(tables.count(), 1_u32, "tables")?;
                for table in tables.clone() {
                    check_limit(
                        table.map_err(invalid)?.ty.initial,
                        TABLE_ELEMENTS_MAX,
                        "table elements",
                    )?;
                }
            }
            Payload::MemorySection(memories) => {
                let mut with_marks = MemorySection::new();
                for memory in memories.clone() {
                    let memory = memory.map_err(invalid)?;
                    with_marks.memory(memory_type(memory.initial, memory.maximum));
                    check_limit(
                        memory.initial * 64,
                        MEMORY_PAGES_MAX * 64,
                        "KiB of memory at its start",
                    )?;
                }
                if self.is_v2 {
                    self.out.section(with_marks.memory(memory_type(1, Some(1))));
                    return Ok(());
                }
            }
            _ => {}
        }
        if let Some((id, range)) = payload.as_section() {
            let data = &file[range];
            self.out.section(&RawSection { id, data });
        }
        Ok(())
    }

    fn read_globals(
        &mut self,
        file: &[u8],
        globals: &GlobalSectionReader<'_>,
    ) -> Result<(), String> {
        check_limit(globals.count(), GLOBALS_MAX, "globals")?;
        for (index, global) in (0..).zip(globals.clone().into_iter_with_offsets()) {
            let (start, global) = global.map_err(invalid)?;
            let end = global.init_expr.get_binary_reader().range().end;
            self.globals.raw(&file[start..end]);
            self.mutable_globals
                .extend(global.ty.mutable.then_some(index));
        }
        Ok(())
    }

    /// Also writes the globals, which come just before the exports, with the counters appended.
    fn write_exports(&mut self, original: &ExportSectionReader<'_>) -> Result<(), String> {
        let mut add = |val_type, zero| {
            let (mutable, shared) = (true, false);
            self.globals.global(
                GlobalType {
                    val_type,
                    mutable,
                    shared,
                },
                &zero,
            );
            self.globals.len() - 1
        };
        let counters = Counters {
            fuel: add(ValType::I64, ConstExpr::i64_const(0)),
            depth: add(ValType::I32, ConstExpr::i32_const(0)),
            stop: add(ValType::I32, ConstExpr::i32_const(0)),
        };
        let mut exports = ExportSection::new();
        let needed = [
            (CALL, ExternalKind::Func, ExportKind::Func),
            (DESCRIBE, ExternalKind::Func, ExportKind::Func),
            (MEMORY, ExternalKind::Memory, ExportKind::Memory),
        ];
        let find = |name, kind| {
            let mut all = original.clone().into_iter().flatten();
            all.find(|export| export.name == name && export.kind == kind)
        };
        for (name, kind, export_kind) in needed {
            let found = find(name, kind).ok_or_else(|| missing_export(name))?;
            exports.export(name, export_kind, found.index);
        }
        exports.export(FUEL, ExportKind::Global, counters.fuel);
        exports.export(STOP, ExportKind::Global, counters.stop);
        for index in &self.mutable_globals {
            exports.export(&global_name(*index), ExportKind::Global, *index);
        }
        if self.is_v2 {
            // Not a `global_name`, so `initial_state::embed` does not store the depth that the initialiser leaves.
            exports.export("depth", ExportKind::Global, counters.depth);
            exports.export(MARKS, ExportKind::Memory, 1);
            if let Some(init) = find(INIT, ExternalKind::Func) {
                exports.export(INIT, ExportKind::Func, init.index);
                self.has_initialiser = true;
            }
        } else {
            exports.export(
                &global_name(counters.depth),
                ExportKind::Global,
                counters.depth,
            );
        }
        self.out.section(&self.globals).section(&exports);
        self.counters = Some(counters);
        Ok(())
    }
}

/// Returns whether the module uses interface 2.
fn check_imports(imports: &ImportSectionReader<'_>) -> Result<bool, String> {
    let mut interface = None;
    for import in imports.clone() {
        let import = import.map_err(invalid)?;
        let advice = match import.module {
            IMPORTS_V1 | IMPORTS_V2 if *interface.get_or_insert(import.module) != import.module => {
                "A unit uses one version of the module interface: build all of it with the same SDK"
            }
            IMPORTS_V1 | IMPORTS_V2 if matches!(import.ty, TypeRef::Func(_)) => continue,
            module if module.starts_with("wasi") => {
                "Units have no WASI, because files, clocks and the network differ between replicas: build for wasm32-unknown-unknown"
            }
            module if module.contains("wbindgen") || import.name.starts_with("__wb") => {
                "A library expects a browser, usually for the time or for random numbers; `cargo tree --target \
                 wasm32-unknown-unknown -i wasm-bindgen` names it. Use chrono with `default-features = false`, and uuid without \
                 `v4`, `v7` and `js`. Take the time from `context.now()`, and new IDs from `context.new_id()`"
            }
            module if module.starts_with("spacegrid_") && interface != Some(module) => {
                "This grid supports versions 1 and 2 of the module interface: upgrade the grid, or use its SDK"
            }
            _ => {
                "A unit may import only the functions of the module interface: remove the library that needs this import"
            }
        };
        let (module, name) = (truncate(import.module, 64), truncate(import.name, 64));
        return Err(format!(
            "the module imports {name:?} from {module:?}. {advice}"
        ));
    }
    check_limit(imports.count(), 64_u32, "imports")?;
    Ok(interface == Some(IMPORTS_V2))
}

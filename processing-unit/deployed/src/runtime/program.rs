//! A stored module, with its compiled form and idle instances as caches. No outcome depends on those caches.
//!
//! *Fuel* measures work: one unit is about one WebAssembly instruction. A *mark* is the dirty flag of one block of the module's
//! memory.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wasmi::{
    CompilationMode, Config, Engine, Global, Linker, Memory, Module, Store, TrapCode, TypedFunc,
    Val,
};

use super::frame::{Effects, Frame};
use super::host::Host;
use super::memory_image::MemoryImage;
use super::slices::call_in_slices;
use super::{imports_v1, imports_v2};
use crate::json::Json;
use crate::limits::{DESCRIBE_FUEL_MAX, MEMORY_PAGES_MAX, STACK_VALUES_MAX};
use crate::module::rewrite::{
    CALL, DESCRIBE, FUEL, INIT, MARKS, MEMORY, STOP, STOP_MEMORY, STOP_STACK,
};
use crate::outcome::{Cause, Failure, Outcome};

/// The imports that builds below `LEVEL_UNIT_CHANGES` lack.
const UNIT_CHANGES_IMPORTS: &[&str] = &["claims", "remove_subscriber"];
/// The host's own work for a call.
const CALL_FUEL: u64 = 3_000;
/// The fuel of `spacegrid_init`.
const INIT_FUEL_MAX: u64 = 1_000_000_000;
/// Resetting the memory costs one unit of fuel for this many bytes.
const RESET_BYTES_PER_FUEL: usize = 32;
/// Memory cannot shrink, so a call that has grown it pays for a new instance: one unit for this many bytes of the module.
const INSTANCE_BYTES_PER_FUEL: usize = 8;
/// One instance applies the log and one answers queries. Each may need another for a row migration inside a call.
const IDLE_INSTANCES_MAX: usize = 4;
/// Instances of interface 1 with a larger initial memory are not kept.
const IDLE_MEMORY_BYTES_MAX: usize = 2 << 20;

/// A module with its metering code.
pub struct Program {
    bytes: Vec<u8>,
    compiled: OnceLock<Result<Compiled, String>>,
}

struct Compiled {
    module: Module,
    linker: Linker<Host>,
    initial_memory: OnceLock<Arc<MemoryImage>>,
    #[expect(
        clippy::vec_box,
        reason = "an instance is large, and moves in every call"
    )]
    idle: Mutex<Vec<Box<Instance>>>,
}

struct Instance {
    store: Store<Host>,
    call: TypedFunc<(u32, u32), ()>,
    describe: TypedFunc<(), ()>,
    memory: Memory,
    fuel: Global,
    /// The global in which the metering code records why it has trapped.
    stop: Global,
    initial_globals: Vec<(Global, Val)>,
    initial_memory: Arc<MemoryImage>,
    exports: wasmi::Instance,
    /// Where a module of interface 2 records its writes.
    marks: Option<Memory>,
    /// A buffer for the marked blocks.
    marked: Vec<usize>,
}

#[derive(Clone, Copy)]
enum Export {
    Init,
    Describe,
    /// The indexes of an entity type and an item.
    Call(u32, u32),
}

/// The state that `spacegrid_init` leaves.
pub(crate) struct Initialised {
    pub(crate) memory: Vec<u8>,
    /// By the names of their exports.
    pub(crate) globals: BTreeMap<String, Val>,
}

fn output(outcome: Outcome) -> Result<Json, String> {
    match outcome {
        Outcome::Done(output) => Ok(output),
        Outcome::Failed(Failure { message, .. })
        | Outcome::Rejected { message, .. }
        | Outcome::Unknown(message)
        | Outcome::Busy(message) => Err(message),
    }
}

/// The result of running a handler. The effects count only if the outcome is [`Outcome::Done`], except for the log lines.
pub(crate) struct Run {
    pub(crate) outcome: Outcome,
    pub(crate) effects: Effects,
    pub(crate) fuel: u64,
}

impl Program {
    pub(crate) const fn new(bytes: Vec<u8>) -> Self {
        Self {
            bytes,
            compiled: OnceLock::new(),
        }
    }

    /// The size of the stored module, in bytes.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.bytes.len()
    }

    /// An import of the module that needs `LEVEL_UNIT_CHANGES`, if it has one.
    #[must_use]
    pub fn unit_changes_import(&self) -> Option<&'static str> {
        let module = &self.compiled().ok()?.module;
        let mut names = UNIT_CHANGES_IMPORTS.iter().copied();
        names.find(|name| module.imports().any(|import| import.name() == *name))
    }

    /// Compiles the module now, so that its first call need not.
    pub fn warm_up(&self) {
        // A call reports the error.
        let _ = self.compiled();
    }

    fn compiled(&self) -> Result<&Compiled, String> {
        let compiled = self
            .compiled
            .get_or_init(|| Compiled::new(&self.bytes).map_err(|e| e.to_string()));
        compiled.as_ref().map_err(Clone::clone)
    }

    /// Returns the module's manifest.
    pub(crate) fn describe(&self) -> Result<Json, String> {
        let run = self.execute(Export::Describe, Frame::default(), DESCRIBE_FUEL_MAX);
        output(run.outcome).map_err(|reason| format!("the module cannot describe itself: {reason}"))
    }

    /// Runs the initialiser of a metered module.
    pub(crate) fn initialise(module: &[u8]) -> Result<Initialised, String> {
        let loaded = Compiled::new(module).and_then(|compiled| {
            let instance = compiled.instantiate()?;
            instance
                .exports
                .get_typed_func::<(), ()>(&instance.store, INIT)?;
            Ok(instance)
        });
        let mut instance = loaded.map_err(|error| format!("the module does not load: {error}"))?;
        let run = instance.run(Export::Init, Frame::default(), INIT_FUEL_MAX);
        output(run.outcome)
            .map_err(|reason| format!("the module's initialiser failed: {reason}"))?;
        let store = &instance.store;
        let globals = instance
            .exports
            .exports(store)
            .filter_map(|one| Some((one.name().to_owned(), one.into_global()?.get(store))));
        Ok(Initialised {
            memory: instance.memory.data(store).to_vec(),
            globals: globals.collect(),
        })
    }

    /// Runs an item of the frame's entity type.
    pub(crate) fn run(&self, item: usize, frame: Frame, fuel_max: u64) -> Run {
        self.execute(
            Export::Call(frame.entity as u32, item as u32),
            frame,
            fuel_max,
        )
    }

    fn execute(&self, export: Export, frame: Frame, fuel_max: u64) -> Run {
        let started = self
            .compiled()
            .and_then(|compiled| Ok((compiled, compiled.instance()?)));
        let (compiled, mut instance) = match started {
            Ok(started) => started,
            Err(error) => {
                let failure = Failure::new(Cause::Interface, format!("it does not load: {error}"));
                return Run {
                    outcome: Outcome::Failed(failure),
                    effects: Effects::default(),
                    fuel: CALL_FUEL,
                };
            }
        };
        let mut run = instance.run(export, frame, fuel_max);
        let restored = instance.reset();
        let reset_bytes = restored.unwrap_or(instance.initial_memory.size());
        run.fuel += CALL_FUEL + (reset_bytes / RESET_BYTES_PER_FUEL) as u64;
        if restored.is_none() {
            let bytes = self.bytes.len() + 4 * instance.initial_memory.size();
            run.fuel += (bytes / INSTANCE_BYTES_PER_FUEL) as u64;
        } else if let Ok(mut idle) = compiled.idle.lock()
            && idle.len() < IDLE_INSTANCES_MAX
        {
            idle.push(instance);
        }
        run
    }
}

impl Compiled {
    fn new(bytes: &[u8]) -> Result<Self, wasmi::Error> {
        // The module's own limit must always come first, so the interpreter's limits are far above it.
        let values = STACK_VALUES_MAX as usize;
        let mut config = Config::default();
        config
            .compilation_mode(CompilationMode::Eager)
            .consume_fuel(true)
            .set_max_recursion_depth(values)
            .set_max_stack_height(values * 256);
        // An engine never frees compiled code, so each module has its own.
        let engine = Engine::new(&config);
        let mut linker = Linker::new(&engine);
        imports_v1::define(&mut linker)?;
        imports_v2::define(&mut linker)?;
        Ok(Self {
            module: Module::new(&engine, bytes)?,
            linker,
            initial_memory: OnceLock::new(),
            idle: Mutex::default(),
        })
    }

    fn instance(&self) -> Result<Box<Instance>, String> {
        let idle = self.idle.lock().ok().and_then(|mut idle| idle.pop());
        idle.map_or_else(|| self.instantiate().map_err(|e| e.to_string()), Ok)
    }

    fn instantiate(&self) -> Result<Box<Instance>, wasmi::Error> {
        let mut store = Store::new(self.linker.engine(), Host::default());
        let instance = self
            .linker
            .instantiate_and_start(&mut store, &self.module)?;
        let missing = |name| wasmi::Error::new(format!("`{name}` is not exported"));
        let global = |name| {
            instance
                .get_global(&store, name)
                .ok_or_else(|| missing(name))
        };
        let (fuel, stop) = (global(FUEL)?, global(STOP)?);
        let memory = instance
            .get_memory(&store, MEMORY)
            .ok_or_else(|| missing(MEMORY))?;
        store.data_mut().exports = Some((memory, fuel));
        let globals = instance.exports(&store).filter_map(|one| one.into_global());
        Ok(Box::new(Instance {
            exports: instance,
            marks: instance.get_memory(&store, MARKS),
            marked: Vec::new(),
            call: instance.get_typed_func(&store, CALL)?,
            describe: instance.get_typed_func(&store, DESCRIBE)?,
            initial_globals: globals.map(|one| (one, one.get(&store))).collect(),
            initial_memory: Arc::clone(
                self.initial_memory
                    .get_or_init(|| Arc::new(MemoryImage::capture(memory.data(&store)))),
            ),
            store,
            memory,
            fuel,
            stop,
        }))
    }
}

impl Instance {
    fn run(&mut self, export: Export, frame: Frame, fuel_max: u64) -> Run {
        let store = &mut self.store;
        store.data_mut().frame = Some(frame);
        let fuel_set = self.fuel.set(&mut *store, Val::I64(fuel_max.cast_signed()));
        let result = fuel_set
            .map_err(wasmi::Error::from)
            .and_then(|()| match export {
                Export::Call(entity, item) => call_in_slices(store, self.call, (entity, item)),
                Export::Init => {
                    let init = self.exports.get_typed_func(&*store, INIT)?;
                    call_in_slices(store, init, ())
                }
                Export::Describe => call_in_slices(store, self.describe, ()),
            });
        let left = self.fuel.get(&*store).i64().unwrap_or(-1);
        let frame = store.data_mut().frame.take();
        let (stopped, mut effects) = frame
            .map(|one| (one.stopped, one.effects))
            .unwrap_or_default();
        let outcome = match (result, stopped) {
            (_, Some(outcome)) => outcome,
            (Ok(()), None) => Outcome::Done(effects.reply.take().unwrap_or_else(Json::null)),
            (Err(_), None) if left < 0 => {
                let advice = match (export, self.marks) {
                    (Export::Call(..), Some(_)) => {
                        ". Give each scan a limit, and build costly statics, such as a Regex, in the unit's `init` function"
                    }
                    _ => "",
                };
                let text = format!(
                    "the call used all of its {fuel_max} units of fuel: look for an endless loop, or split the work{advice}"
                );
                Outcome::Failed(Failure::new(Cause::Fuel, text))
            }
            (Err(error), None) => Outcome::Failed(self.trap(&error)),
        };
        Run {
            outcome,
            fuel: fuel_max - left.max(0).cast_unsigned() + effects.extra_fuel,
            effects,
        }
    }

    /// The error messages are replicated, so they never quote the interpreter.
    fn trap(&self, error: &wasmi::Error) -> Failure {
        let text = match (self.stop.get(&self.store).i32(), error.as_trap_code()) {
            (Some(STOP_STACK), _) => {
                return Failure::new(
                    Cause::Stack,
                    "the call stack is too deep: look for endless recursion",
                );
            }
            (Some(STOP_MEMORY), _) => {
                let text = format!(
                    "the call needs more than {} MiB of memory",
                    MEMORY_PAGES_MAX / 16
                );
                return Failure::new(Cause::Memory, text);
            }
            (_, Some(TrapCode::UnreachableCodeReached)) => "the module reached `unreachable`",
            (_, Some(TrapCode::MemoryOutOfBounds)) => {
                "the module accessed memory out of bounds. In Rust this is usually a stack overflow: look for deep recursion or \
                 large local variables"
            }
            (_, Some(TrapCode::IntegerDivisionByZero)) => "the module divided by zero",
            _ => "the module ran an invalid instruction",
        };
        Failure::new(Cause::Trap, text)
    }

    /// Restores the state of a new instance. Returns the number of restored bytes, or `None` if the instance cannot be used again.
    fn reset(&mut self) -> Option<usize> {
        let (image, store) = (&self.initial_memory, &mut self.store);
        let size = self.memory.data_size(&*store);
        let restored = match self.marks {
            _ if size != image.size() => return None,
            Some(marks) => {
                let (marks, host) = marks.data_and_store_mut(&mut *store);
                host.buffers.finish_call(marks);
                image.take_marks(marks, &mut self.marked);
                image.restore_marked(self.memory.data_mut(&mut *store), &self.marked)
            }
            None if size > IDLE_MEMORY_BYTES_MAX => return None,
            None => {
                image.restore(self.memory.data_mut(&mut *store), 0..size);
                size
            }
        };
        for (global, value) in &self.initial_globals {
            global.set(&mut *store, value.clone()).ok()?;
        }
        Some(restored)
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Program({} bytes)", self.bytes.len())
    }
}

impl PartialEq for Program {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for Program {}

impl Serialize for Program {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.bytes)
    }
}

impl<'de> Deserialize<'de> for Program {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        serde_bytes::deserialize(deserializer).map(Self::new)
    }
}

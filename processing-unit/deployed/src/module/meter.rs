//! Adds the code that counts fuel and stack depth to one function.
//!
//! Fuel is paid in advance at *charge points*. Each instruction is assigned to a charge point that runs before it, and at least as
//! often. The function's start and each loop's start are charge points; further ones follow branches once the current one has
//! [`CHARGE_FUEL_MIN`]. A call thus pays a little for branches that it skips, and most branches need no metering code.

use wasm_encoder::{BlockType, Encode as _, InstructionSink, ValType};
use wasmparser::{FuncToValidate, FunctionBody, Operator, ValidatorResources};

use super::rewrite::invalid;
use super::writes::{Mark, Tracker};
use crate::limits::{MEMORY_PAGES_MAX, STACK_VALUES_MAX};

pub(crate) const STOP_STACK: i32 = 1;
pub(crate) const STOP_MEMORY: i32 = 2;

const CHARGE_FUEL_MIN: u64 = 48;
/// The cost of a charge point itself.
const CHARGE_FUEL: u64 = 4;
/// The interpreter folds locals and constants into the instruction that uses them. In interface 2, this many in a row are free.
const FREE_OPERANDS_MAX: u32 = 2;
/// The cost of growing the memory by one page.
const GROW_FUEL: i64 = 10_000;
/// Copying or filling memory costs one unit of fuel for 2^4 bytes.
const COPY_SHIFT: i64 = 4;
/// The locals and operands of one function. This is far below the limits of interpreters.
const FRAME_VALUES_MAX: u32 = 4_096;
const FRAME_OVERHEAD_VALUES: u32 = 8;

/// The indexes of the added globals.
#[derive(Clone, Copy)]
pub(super) struct Counters {
    pub(super) fuel: u32,
    /// The stack depth of the calling function, in values.
    pub(super) depth: u32,
    pub(super) stop: u32,
}

enum Insertion {
    Charge(u64),
    BeforeCall,
    BeforeCopy,
    BeforeGrow,
    BeforeWrite(Mark),
}

/// The insertions with their offsets in the file, in ascending order.
#[derive(Default)]
struct Plan {
    insertions: Vec<(usize, Insertion)>,
    /// The index of the charge point that pays for the next instruction.
    current: usize,
    /// For each open block, the charge point at its start.
    enclosing: Vec<usize>,
    is_after_branch: bool,
    has_calls: bool,
    is_v2: bool,
    /// The number of directly preceding instructions that only name an operand.
    operands: u32,
}

impl Plan {
    fn add_charge_point(&mut self, offset: usize) {
        self.current = self.insertions.len();
        self.insertions
            .push((offset, Insertion::Charge(CHARGE_FUEL)));
    }

    /// Returns the charge point's new total.
    fn charge(&mut self, fuel: u64) -> u64 {
        match &mut self.insertions[self.current].1 {
            Insertion::Charge(total) => {
                *total += fuel;
                *total
            }
            _ => 0,
        }
    }

    fn add(&mut self, operator: &Operator<'_>, offset: usize, end: usize) -> Result<(), String> {
        use Operator as O;

        if !matches!(operator, O::End | O::Else)
            && std::mem::take(&mut self.is_after_branch)
            && self.charge(0) >= CHARGE_FUEL_MIN
        {
            self.add_charge_point(offset);
        }
        self.operands = match operator {
            O::LocalGet { .. } | O::I32Const { .. } | O::I64Const { .. } => self.operands + 1,
            _ => 0,
        };
        if !(self.is_v2 && (1..=FREE_OPERANDS_MAX).contains(&self.operands)) {
            self.charge(fuel_of(operator));
        }
        match operator {
            O::Block { .. } | O::If { .. } => self.enclosing.push(self.current),
            O::Loop { .. } => {
                self.enclosing.push(self.current);
                self.add_charge_point(end);
            }
            O::Else => self.current = self.enclosing.last().copied().unwrap_or(0),
            O::End => self.current = self.enclosing.pop().unwrap_or(0),
            O::Call { .. } | O::CallIndirect { .. } => {
                self.has_calls = true;
                self.insertions.push((offset, Insertion::BeforeCall));
            }
            O::MemoryCopy { .. } | O::MemoryFill { .. } => {
                self.insertions.push((offset, Insertion::BeforeCopy))
            }
            O::MemoryGrow { .. } => self.insertions.push((offset, Insertion::BeforeGrow)),
            // The host resets only memory and globals between calls.
            O::TableSet { .. }
            | O::TableGrow { .. }
            | O::TableFill { .. }
            | O::TableCopy { .. }
            | O::TableInit { .. }
            | O::ElemDrop { .. }
            | O::MemoryInit { .. }
            | O::DataDrop { .. } => {
                return Err(format!(
                    "the module changes tables or uses passive segments, which units cannot do: {operator:?}"
                ));
            }
            _ => {}
        }
        self.is_after_branch |=
            matches!(operator, O::If { .. } | O::Else | O::End | O::BrIf { .. });
        Ok(())
    }
}

const fn fuel_of(operator: &Operator<'_>) -> u64 {
    use Operator as O;

    match operator {
        O::Block { .. } | O::Loop { .. } | O::End | O::Nop => 0,
        O::Call { .. } | O::MemoryCopy { .. } | O::MemoryFill { .. } => 16,
        O::CallIndirect { .. } | O::MemoryGrow { .. } => 24,
        O::BrTable { .. }
        | O::I32DivS
        | O::I32DivU
        | O::I32RemS
        | O::I32RemU
        | O::I64DivS
        | O::I64DivU
        | O::I64RemS
        | O::I64RemU
        | O::F32Div
        | O::F64Div
        | O::F32Sqrt
        | O::F64Sqrt => 6,
        _ => 1,
    }
}

/// Validates a function, and returns its new body.
pub(super) fn meter(
    function: FuncToValidate<ValidatorResources>,
    body: &FunctionBody<'_>,
    counters: Counters,
    is_v2: bool,
) -> Result<Vec<u8>, String> {
    let mut validator = function.into_validator(Default::default());
    let mut reader = body.get_binary_reader();
    validator.read_locals(&mut reader).map_err(invalid)?;
    reader.set_features(*validator.features());
    let (locals, code_start) = (validator.len_locals(), reader.original_position());
    let (mut plan, mut operands) = (
        Plan {
            is_v2,
            ..Plan::default()
        },
        0,
    );
    plan.add_charge_point(code_start);
    // The interpreter clears the locals.
    plan.charge(u64::from(locals / 4));
    let tracker = is_v2.then(|| Tracker::new(body));
    let mut tracker = tracker.transpose().map_err(invalid)?;
    while !reader.eof() {
        let offset = reader.original_position();
        let operator = reader.read_operator().map_err(invalid)?;
        let height = validator.operand_stack_height();
        validator.op(offset, &operator).map_err(invalid)?;
        operands = validator.operand_stack_height().max(operands);
        plan.add(&operator, offset, reader.original_position())?;
        if let Some(tracker) = &mut tracker
            && let Some(mark) = tracker.add(&operator, (height, validator.operand_stack_height()))
        {
            plan.charge(mark.fuel());
            plan.insertions.push((offset, Insertion::BeforeWrite(mark)));
        }
    }
    validator
        .finish(reader.original_position())
        .map_err(invalid)?;
    if locals + operands > FRAME_VALUES_MAX {
        return Err(format!(
            "a function has more than {FRAME_VALUES_MAX} locals and operands: split it"
        ));
    }

    let part = |from: usize, to: usize| {
        &body.as_bytes()[from - body.range().start..to - body.range().start]
    };
    let groups = body.get_locals_reader().map_err(invalid)?;
    let mut out = Vec::with_capacity(body.as_bytes().len() * 3 / 2);
    (groups.get_count() + 2).encode(&mut out);
    out.extend(part(groups.original_position(), code_start));
    let i32_locals = if is_v2 { 4 } else { 2 };
    for (count, added) in [(1_u32, ValType::I64), (i32_locals, ValType::I32)] {
        count.encode(&mut out);
        added.encode(&mut out);
    }
    let writer = Writer {
        counters,
        fuel: locals,
        depth: locals + 1,
        operand: locals + 2,
    };
    // A function without calls adds at most one frame, for which the interpreter has room.
    if plan.has_calls {
        writer.enter(&mut out, locals + operands + FRAME_OVERHEAD_VALUES);
    }
    let mut copied = code_start;
    for (offset, insertion) in &plan.insertions {
        out.extend(part(copied, *offset));
        copied = *offset;
        writer.insert(&mut out, insertion);
    }
    out.extend(part(copied, body.range().end));
    Ok(out)
}

/// Writes metering code. The `u32` fields are the indexes of added locals.
struct Writer {
    counters: Counters,
    fuel: u32,
    /// The stack depth with this function's frame. Each call passes it on, so returns need no code.
    depth: u32,
    operand: u32,
}

impl Writer {
    fn enter(&self, out: &mut Vec<u8>, frame_values: u32) {
        let mut code = InstructionSink::new(out);
        code.global_get(self.counters.depth)
            .i32_const(frame_values.cast_signed())
            .i32_add();
        code.local_tee(self.depth)
            .i32_const(STACK_VALUES_MAX.cast_signed())
            .i32_gt_u();
        self.stop_if(&mut code, STOP_STACK);
    }

    fn insert(&self, out: &mut Vec<u8>, insertion: &Insertion) {
        let mut code = InstructionSink::new(out);
        let fuel = self.counters.fuel;
        match insertion {
            Insertion::BeforeCall => {
                code.local_get(self.depth).global_set(self.counters.depth);
                return;
            }
            Insertion::BeforeWrite(mark) => return mark.write(&mut code, self.fuel, self.operand),
            Insertion::Charge(cost) => code.global_get(fuel).i64_const(cost.cast_signed()),
            Insertion::BeforeCopy => {
                code.local_tee(self.operand).global_get(fuel);
                code.local_get(self.operand)
                    .i64_extend_i32_u()
                    .i64_const(COPY_SHIFT)
                    .i64_shr_u()
            }
            Insertion::BeforeGrow => {
                code.local_tee(self.operand)
                    .local_get(self.operand)
                    .i64_extend_i32_u();
                code.memory_size(0).i64_extend_i32_u().i64_add();
                code.i64_const(MEMORY_PAGES_MAX.cast_signed()).i64_gt_u();
                self.stop_if(&mut code, STOP_MEMORY);
                code.global_get(fuel)
                    .local_get(self.operand)
                    .i64_extend_i32_u();
                code.i64_const(GROW_FUEL).i64_mul()
            }
        };
        code.i64_sub().local_tee(self.fuel).global_set(fuel);
        code.local_get(self.fuel).i64_const(0).i64_lt_s();
        code.if_(BlockType::Empty).unreachable().end();
    }

    fn stop_if(&self, code: &mut InstructionSink<'_>, reason: i32) {
        code.if_(BlockType::Empty)
            .i32_const(reason)
            .global_set(self.counters.stop);
        code.unreachable().end();
    }
}

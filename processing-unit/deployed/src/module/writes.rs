//! Adds the code that records which parts of its memory a function writes, so that the host need reset only those.
//!
//! A second memory, which the module's own code cannot address, has a byte for each block of the first. A mark there covers its
//! block *and the next one*. So one mark for a pointer serves all stores at small offsets from it, and most stores need no code.

use wasm_encoder::{BlockType, InstructionSink, MemArg, ValType};
use wasmparser::{BinaryReaderError, FunctionBody, Operator as O};

const BLOCK_SHIFT: i32 = 10;
pub(crate) const BLOCK_BYTES: usize = 1 << BLOCK_SHIFT;
/// The largest offset from a marked address at which every store is covered.
const OFFSET_MAX: u64 = BLOCK_BYTES as u64 - 8;
const MARKS: MemArg = MemArg {
    offset: 0,
    align: 0,
    memory_index: 1,
};
/// The operands whose origin is remembered.
const OPERANDS_MAX: usize = 16;

/// A bit set of locals. A local with an index of 128 or more is never a member.
type Locals = u128;

fn local_bit(local: u32) -> Locals {
    Locals::checked_shl(1, local).unwrap_or(0)
}

#[derive(Clone, Copy)]
enum Operand {
    Unknown,
    Constant(u32),
    /// A local's current value, plus a constant.
    Local(u32, u32),
}

/// The address that a write must mark.
#[derive(Clone, Copy)]
pub(super) enum Mark {
    Local(u32),
    Constant(u32),
    /// The operand below a value of this type, plus an offset.
    Operand(ValType, u32),
    /// The target of `memory.copy` or `memory.fill`.
    Range,
}

struct Block {
    /// The locals that are marked on every branch to the block's end so far.
    at_end: Locals,
    /// The locals that are marked when an `if` skips its first arm.
    skipped: Locals,
    is_loop: bool,
}

/// Follows a function's instructions, and knows which locals hold an address that is marked on every path.
pub(super) struct Tracker {
    marked: Locals,
    blocks: Vec<Block>,
    /// The top of the operand stack.
    operands: Vec<Operand>,
    /// For each loop that is not reached yet, the locals that it assigns.
    loops: std::vec::IntoIter<Locals>,
}

impl Tracker {
    pub(super) fn new(body: &FunctionBody<'_>) -> Result<Self, BinaryReaderError> {
        let (mut loops, mut open, mut assigned) = (Vec::new(), Vec::new(), 0);
        for operator in body.get_operators_reader()? {
            match operator? {
                O::LocalSet { local_index } | O::LocalTee { local_index } => {
                    assigned |= local_bit(local_index)
                }
                O::Block { .. } | O::If { .. } => open.push(None),
                O::Loop { .. } => {
                    open.push(Some((loops.len(), std::mem::take(&mut assigned))));
                    loops.push(Locals::MAX);
                }
                O::End => {
                    if let Some((index, before)) = open.pop().flatten() {
                        loops[index] = assigned;
                        assigned |= before;
                    }
                }
                _ => {}
            }
        }
        Ok(Self {
            marked: 0,
            blocks: Vec::new(),
            operands: Vec::new(),
            loops: loops.into_iter(),
        })
    }

    /// Takes a validated instruction, with the operand stack's height before and after it.
    pub(super) fn add(&mut self, operator: &O<'_>, (before, after): (u32, u32)) -> Option<Mark> {
        let mark = match operator {
            O::I32Store { memarg } | O::I32Store8 { memarg } | O::I32Store16 { memarg } => {
                self.store(ValType::I32, memarg.offset)
            }
            O::I64Store { memarg }
            | O::I64Store8 { memarg }
            | O::I64Store16 { memarg }
            | O::I64Store32 { memarg } => self.store(ValType::I64, memarg.offset),
            O::F32Store { memarg } => self.store(ValType::F32, memarg.offset),
            O::F64Store { memarg } => self.store(ValType::F64, memarg.offset),
            O::MemoryCopy { .. } | O::MemoryFill { .. } => Some(Mark::Range),
            _ => None,
        };
        if self.follow_control(operator) {
            self.operands.clear();
            return None;
        }
        if let O::LocalSet { local_index } | O::LocalTee { local_index } = *operator {
            self.marked &= !local_bit(local_index);
            for operand in &mut self.operands {
                if matches!(*operand, Operand::Local(local, _) if local == local_index) {
                    *operand = Operand::Unknown;
                }
            }
        }
        // The remaining instructions have at most one result. One without a result merely makes the top operand unknown.
        let top = match (operator, &self.operands[..]) {
            (O::LocalGet { local_index } | O::LocalTee { local_index }, _) => {
                Operand::Local(*local_index, 0)
            }
            (O::I32Const { value }, _) => Operand::Constant(value.cast_unsigned()),
            (O::I32Add, [.., Operand::Local(local, 0), Operand::Constant(added)]) => {
                Operand::Local(*local, *added)
            }
            _ => Operand::Unknown,
        };
        let replaced = (before + 1).saturating_sub(after) as usize;
        self.operands
            .truncate(self.operands.len().saturating_sub(replaced));
        if self.operands.len() == OPERANDS_MAX {
            self.operands.remove(0);
        }
        self.operands.push(top);
        mark
    }

    /// A store whose address wraps around traps, so its mark does not matter.
    fn store(&mut self, value: ValType, offset: u64) -> Option<Mark> {
        match self.operands[..] {
            [.., Operand::Local(local, added), _]
                if self.marked & local_bit(local) != 0
                    && offset + u64::from(added) <= OFFSET_MAX =>
            {
                None
            }
            [.., Operand::Local(local, 0), _] if offset <= OFFSET_MAX => {
                self.marked |= local_bit(local);
                Some(Mark::Local(local))
            }
            [.., Operand::Constant(address), _] => {
                Some(Mark::Constant(address.wrapping_add(offset as u32)))
            }
            _ => Some(Mark::Operand(value, offset as u32)),
        }
    }

    /// Returns whether the instruction transfers control. In unreachable code, every local counts as marked.
    fn follow_control(&mut self, operator: &O<'_>) -> bool {
        match operator {
            O::Block { .. } | O::If { .. } | O::Loop { .. } => {
                let is_loop = matches!(operator, O::Loop { .. });
                if is_loop {
                    self.marked &= !self.loops.next().unwrap_or(Locals::MAX);
                }
                let skipped = match operator {
                    O::If { .. } => self.marked,
                    _ => Locals::MAX,
                };
                self.blocks.push(Block {
                    at_end: Locals::MAX,
                    skipped,
                    is_loop,
                });
            }
            O::Else => {
                if let Some(block) = self.blocks.last_mut() {
                    block.at_end &= self.marked;
                    self.marked = std::mem::replace(&mut block.skipped, Locals::MAX);
                }
            }
            O::End => {
                self.marked &= self
                    .blocks
                    .pop()
                    .map_or(0, |block| block.at_end & block.skipped)
            }
            O::BrIf { relative_depth } => self.branch(*relative_depth),
            O::Br { relative_depth } => {
                self.branch(*relative_depth);
                self.marked = Locals::MAX;
            }
            O::BrTable { targets } => {
                for depth in targets.targets().flatten().chain([targets.default()]) {
                    self.branch(depth);
                }
                self.marked = Locals::MAX;
            }
            O::Return | O::Unreachable => self.marked = Locals::MAX,
            O::Call { .. } | O::CallIndirect { .. } => {}
            _ => return false,
        }
        true
    }

    fn branch(&mut self, depth: u32) {
        if let Some(block) = self.blocks.iter_mut().nth_back(depth as usize)
            && !block.is_loop
        {
            block.at_end &= self.marked;
        }
    }
}

impl Mark {
    pub(super) const fn fuel(self) -> u64 {
        match self {
            Self::Local(_) | Self::Constant(_) => 2,
            Self::Operand(..) | Self::Range => 6,
        }
    }

    /// `scratch_i64` is a local, and `scratch_i32` the first of three locals. A mark outside the second memory traps, as the
    /// write itself would.
    pub(super) fn write(self, code: &mut InstructionSink<'_>, scratch_i64: u32, scratch_i32: u32) {
        let (address, value, length) = (scratch_i32, scratch_i32 + 1, scratch_i32 + 2);
        let mark = |code: &mut InstructionSink<'_>| {
            code.i32_const(BLOCK_SHIFT)
                .i32_shr_u()
                .i32_const(1)
                .i32_store8(MARKS);
        };
        match self {
            Self::Local(local) => mark(code.local_get(local)),
            Self::Constant(address) => {
                code.i32_const((address >> BLOCK_SHIFT).cast_signed())
                    .i32_const(1)
                    .i32_store8(MARKS);
            }
            Self::Operand(stored, offset) => {
                match stored {
                    ValType::I64 => code.local_set(scratch_i64),
                    ValType::F64 => code.i64_reinterpret_f64().local_set(scratch_i64),
                    ValType::F32 => code.i32_reinterpret_f32().local_set(value),
                    _ => code.local_set(value),
                };
                code.local_tee(address);
                if u64::from(offset) > OFFSET_MAX {
                    code.i32_const(offset.cast_signed()).i32_add();
                }
                mark(code);
                code.local_get(address);
                match stored {
                    ValType::I64 => code.local_get(scratch_i64),
                    ValType::F64 => code.local_get(scratch_i64).f64_reinterpret_i64(),
                    ValType::F32 => code.local_get(value).f32_reinterpret_i32(),
                    _ => code.local_get(value),
                };
            }
            Self::Range => {
                mark(code.local_set(length).local_set(value).local_tee(address));
                code.local_get(length)
                    .i32_const(1 << BLOCK_SHIFT)
                    .i32_gt_u()
                    .if_(BlockType::Empty);
                code.local_get(address)
                    .i32_const(BLOCK_SHIFT)
                    .i32_shr_u()
                    .i32_const(1);
                code.local_get(length).i32_const(BLOCK_SHIFT).i32_shr_u();
                code.i32_const(1)
                    .i32_add()
                    .memory_fill(MARKS.memory_index)
                    .end();
                code.local_get(address).local_get(value).local_get(length);
            }
        }
    }
}

//! Runs one handler of a module on wasmi.

mod frame;
mod imports;
mod memory_image;
mod program;
mod slices;

pub(crate) use frame::{Effects, Frame, Inputs, Values, write_to};
pub use program::Program;
pub(crate) use program::Run;

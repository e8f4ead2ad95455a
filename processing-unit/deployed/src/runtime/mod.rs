//! Runs one handler of a module on wasmi.

mod frame;
mod host;
mod imports_v1;
mod imports_v2;
mod memory_image;
mod pages;
mod program;
mod slices;

pub(crate) use frame::{Effects, Frame, Inputs};
pub use program::Program;
pub(crate) use program::{Initialised, Run};

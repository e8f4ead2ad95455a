//! The tests of the public interface.

mod budgets;
mod deprecated;
mod partition;

//! The tables that every grid derives from its change events, and the building blocks of an application's tables.

pub mod binary;
pub mod changes;
pub mod records;
pub mod rows;
pub mod spaces;
pub mod statement_builder;
pub mod values;

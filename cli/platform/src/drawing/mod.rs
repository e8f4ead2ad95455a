//! Axes, shared by report charts and replay pictures.

pub mod axis;

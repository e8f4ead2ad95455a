//! SVG shapes and axes, shared by report charts and replay pictures.

pub(crate) mod axis;

pub(crate) use cli_shared::svg;

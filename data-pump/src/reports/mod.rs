//! The SQL reports: views named `report_…`, for users and their tools.
//!
//! ```text
//!   reports/NAME.sql ──► Report (this catalogue) ──► installed at a start if it has changed (install)
//!                            │                        └► granted to `grid_report` (role)
//!                            └► query: rows as text, or CSV that is safe from formula injection
//! ```
//!
//! A view's file also has the comments on the view and its columns, which `psql` shows. Logic that several reports share
//! is in the views of `reports/base/`.
//!
//! Reports are not cached or precomputed. Each is a plain view, and so as fresh as the tables.

pub(crate) mod catalogue;
mod install;
mod plain_csv;
mod query;
mod role;

pub use catalogue::{Chart, IdFilter, Report};
pub use install::install_views;
pub(crate) use install::{LOCK_VIEWS, YIELD_TO_READERS};
pub use query::{
    ColumnKind, REPORT_ROWS_MAX, ReportColumn, ReportError, ReportTable, Selection, connect, run,
    statement, write_csv,
};
pub use role::{REPORT_ROLE, RoleState};
pub(crate) use role::{ensure_role, grant_views, role_exists};

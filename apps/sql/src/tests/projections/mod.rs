//! Tests of the projections.

mod planner;
mod ticketing;

//! Generates the sample files, so that they are reproducible.

mod arena;
mod arena_plan;
mod catalogue;
pub(crate) mod command;
pub(crate) mod pictures;
pub(crate) mod programme;
mod sale;
mod theatre;

pub(crate) use arena::venue;
pub(crate) use arena_plan::arena_plan;
pub(crate) use catalogue::{Sample, lots};
pub(crate) use sale::{charity, live, sale, table};

/// A hand-written seats.io chart of a club with a standing floor, tables and a gallery.
pub(crate) const CLUB: &str = include_str!("../../../../samples/club.seatsio.json");

#[cfg(test)]
mod tests {
    use std::path::Path;

    #[test]
    fn the_committed_samples_match_the_generator() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../samples");
        for (name, made) in [
            ("arena.json", super::venue().expect("made")),
            ("lots.csv", super::lots().expect("made")),
        ] {
            let committed = std::fs::read_to_string(folder.join(name)).expect("committed");
            assert!(
                committed == made,
                "regenerate samples/{name} with `grid sample`"
            );
        }
    }
}

//! The venues, lots, shows and pictures of `grid sample` and the demo.

mod arena_plan;
mod catalogue;
pub(crate) mod command;
pub(crate) mod pictures;
pub(crate) mod programme;
mod sale;
mod theatre;

pub(crate) use arena_plan::arena_plan;
pub(crate) use catalogue::SampleLot;
pub(crate) use sale::{charity, live, sale, table};

/// The request body for an arena of exactly 20,000 seats: a floor, a lower bowl, club boxes, an upper bowl.
pub(crate) const ARENA: &str = include_str!("../../../../samples/arena.json");
pub(crate) const LOTS: &str = include_str!("../../../../samples/lots.csv");
/// A hand-written seats.io chart of a club with a standing floor, tables and a gallery.
pub(crate) const CLUB: &str = include_str!("../../../../samples/club.seatsio.json");

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_arena_has_its_seats() {
        let venue: Value = serde_json::from_str(ARENA).expect("JSON");
        let sections = venue["sections"].as_array().expect("sections");
        let rows: Vec<&Value> = sections
            .iter()
            .flat_map(|section| section["rows"].as_array().expect("rows"))
            .collect();
        let seats: u64 = rows
            .iter()
            .map(|row| row["seats"].as_u64().expect("a number"))
            .sum();
        assert_eq!(seats, 20_000);
        let longest = rows.iter().filter_map(|row| row["seats"].as_u64()).max();
        assert!(longest.is_some_and(|seats| seats <= 40), "{longest:?}");
    }

    #[test]
    fn each_sale_has_its_lots() {
        assert_eq!(
            [sale(), charity(), live()].map(|lots| lots.len()),
            [500, 8, 16]
        );
    }
}

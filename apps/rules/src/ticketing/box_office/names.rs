//! Finds a hall's rows and seats by name, and reports names that occur twice.
//!
//! The index holds no strings. Its keys are sorted by a hash of the name, and equal hashes by the name itself, so a hall
//! of 200,000 rows is indexed by sorting numbers, and colliding names cost no more than sorting them would.

use std::hash::Hash;
use std::ops::Range;

use grid_core::{FixedHashMap, fixed_hash};

use super::messages::{Row, RowSeats, Section};

/// A seat by its row's number in the hall and its place in that row, both from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub row: u32,
    pub place: u32,
}

/// The name of a seat. The label "7" and the seventh seat of a numbered row have the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SeatName<'a> {
    Number(u32),
    Text(&'a str),
}

impl<'a> SeatName<'a> {
    /// Only a positive number without sign or leading zeros counts as a number.
    pub fn parse(text: &'a str) -> Self {
        let is_plain = matches!(text.as_bytes().first(), Some(b'1'..=b'9'));
        let number = is_plain.then(|| text.parse().ok()).flatten();
        number.map_or(Self::Text(text), Self::Number)
    }

    pub(super) fn of(seats: &'a RowSeats, place: u32) -> Self {
        let label = seats.labels().get(place as usize);
        label.map_or(Self::Number(place + 1), |label| Self::parse(label))
    }
}

/// The first name of each kind, in the hall's order, that repeats an earlier one.
#[derive(Clone, Copy, Debug, Default)]
pub struct DuplicateNames {
    pub row_in_part: Option<u32>,
    pub seat_in_row: Option<Position>,
    /// Among the rows that share a name, because seats were added to a row later.
    pub seat_in_section: Option<Position>,
}

/// Each method takes the sections that the index was built from. Edits that add no section keep it valid.
#[derive(Debug, Default)]
pub struct Names {
    section_by_name: FixedHashMap<String, u32>,
    /// Parts with the same name form one section.
    section_of_part: Vec<u32>,
    rows: Vec<IndexedRow>,
    pub row_keys: Vec<(u32, u32)>,
    seat_keys: Vec<(u32, Position)>,
    pub repeats: DuplicateNames,
}

#[derive(Debug)]
struct IndexedRow {
    part: u32,
    number_in_part: u32,
    /// The first row of the section with this name.
    first: u32,
    /// Empty for numbered seats. Of several rows with one name, the first has the keys of all.
    seat_keys: Range<u32>,
}

impl Names {
    /// The sections may be invalid, but the caller has bounded their number of seats.
    pub fn new(sections: &[Section]) -> Self {
        let row_count = sections.iter().map(|section| section.rows.len()).sum();
        let mut names = Self {
            rows: Vec::with_capacity(row_count),
            ..Self::default()
        };
        let mut row_keys = Vec::with_capacity(row_count);
        for (part, terms) in (0..).zip(sections) {
            let next = names.section_by_name.len() as u32;
            let known = names.section_by_name.entry(terms.name.clone());
            let section = *known.or_insert(next);
            names.section_of_part.push(section);
            for (number_in_part, row) in (0..).zip(&terms.rows) {
                let number = names.rows.len() as u32;
                row_keys.push((hash(&(section, row.name.as_str())), number));
                names.rows.push(IndexedRow {
                    part,
                    number_in_part,
                    first: number,
                    seat_keys: 0..0,
                });
                if !row.seats.labels().is_empty() {
                    let repeat = names.index_seats(sections, &[number]);
                    keep_first(&mut names.repeats.seat_in_row, repeat);
                }
            }
        }
        sort(&mut row_keys, |row| names.row_name(sections, row));
        let shared = repeated(&row_keys, |row| names.row_name(sections, row));
        let shared: Vec<Vec<u32>> = shared
            .map(|keys| keys.iter().map(|(_, row)| *row).collect())
            .collect();
        for rows in shared {
            names.join_rows(sections, &rows);
        }
        Self { row_keys, ..names }
    }

    /// Treats rows of one name, ascending, as one row.
    fn join_rows(&mut self, sections: &[Section], rows: &[u32]) {
        for pair in rows.windows(2) {
            let earlier_part = self.rows[pair[0] as usize].part;
            let later = &mut self.rows[pair[1] as usize];
            later.first = rows[0];
            let repeat = (later.part == earlier_part).then_some(pair[1]);
            keep_first(&mut self.repeats.row_in_part, repeat);
        }
        let repeat = self.index_seats(sections, rows);
        keep_first(&mut self.repeats.seat_in_section, repeat);
    }

    /// Indexes the seats of some rows under the first of them, and returns the first seat that repeats a name.
    fn index_seats(&mut self, sections: &[Section], rows: &[u32]) -> Option<Position> {
        let mut keys = std::mem::take(&mut self.seat_keys);
        let start = keys.len();
        for &row in rows {
            let seats = &self.row(sections, row).seats;
            let key = |place| (hash(&SeatName::of(seats, place)), Position { row, place });
            keys.extend((0..seats.count() as u32).map(key));
        }
        let name_of = |seat| self.seat_name(sections, seat);
        sort(&mut keys[start..], name_of);
        let repeats = repeated(&keys[start..], name_of).map(|equal| equal[1].1);
        let repeat = repeats.min();
        self.rows[rows[0] as usize].seat_keys = start as u32..keys.len() as u32;
        self.seat_keys = keys;
        repeat
    }

    pub fn section(&self, name: &str) -> Option<u32> {
        self.section_by_name.get(name).copied()
    }

    pub(super) fn section_of_part(&self, part: u32) -> u32 {
        self.section_of_part[part as usize]
    }

    /// The first row of its section with the same name as this one.
    pub(super) fn first_of(&self, row: u32) -> u32 {
        self.rows[row as usize].first
    }

    /// The numbers of a row's part, and of the row in that part.
    pub(super) fn path_of(&self, row: u32) -> (usize, usize) {
        let row = &self.rows[row as usize];
        (row.part as usize, row.number_in_part as usize)
    }

    pub(super) fn row<'a>(&self, sections: &'a [Section], row: u32) -> &'a Row {
        let (part, number) = self.path_of(row);
        &sections[part].rows[number]
    }

    /// Whether a row of this number exists, and has this section and name.
    pub(super) fn is_named(&self, sections: &[Section], row: u32, name: (u32, &str)) -> bool {
        (row as usize) < self.rows.len() && self.row_name(sections, row) == name
    }

    /// The rows of a section with this name, ascending.
    pub fn rows_named<'a>(
        &'a self,
        sections: &'a [Section],
        name: (u32, &'a str),
    ) -> impl Iterator<Item = u32> {
        find(&self.row_keys, name, |row| self.row_name(sections, row))
    }

    /// Finds a seat in `row`, or in another row of its section with the same name.
    pub fn seat(&self, sections: &[Section], row: u32, name: SeatName<'_>) -> Option<Position> {
        let row = self.first_of(row);
        let keys = &self.rows[row as usize].seat_keys;
        if !keys.is_empty() {
            let keys = &self.seat_keys[keys.start as usize..keys.end as usize];
            return find(keys, name, |seat| self.seat_name(sections, seat)).next();
        }
        let SeatName::Number(number) = name else {
            return None;
        };
        let place = number - 1;
        ((place as usize) < self.row(sections, row).seats.count())
            .then_some(Position { row, place })
    }

    fn row_name<'a>(&self, sections: &'a [Section], row: u32) -> (u32, &'a str) {
        let section = self.section_of_part(self.rows[row as usize].part);
        (section, &self.row(sections, row).name)
    }

    fn seat_name<'a>(&self, sections: &'a [Section], seat: Position) -> SeatName<'a> {
        SeatName::of(&self.row(sections, seat.row).seats, seat.place)
    }
}

fn hash(name: &impl Hash) -> u32 {
    (fixed_hash(name) >> 32) as u32
}

fn keep_first<T: Ord>(first: &mut Option<T>, other: Option<T>) {
    *first = first.take().into_iter().chain(other).min();
}

fn sort<T: Copy + Ord, N: Ord>(keys: &mut [(u32, T)], name_of: impl Fn(T) -> N) {
    keys.sort_unstable_by_key(|(hash, _)| *hash);
    for colliding in keys.chunk_by_mut(|one, other| one.0 == other.0) {
        colliding.sort_unstable_by_key(|(_, value)| (name_of(*value), *value));
    }
}

/// The runs of two or more sorted keys with one name.
fn repeated<T: Copy, N: Eq>(
    keys: &[(u32, T)],
    name_of: impl Fn(T) -> N,
) -> impl Iterator<Item = &[(u32, T)]> {
    keys.chunk_by(move |one, other| one.0 == other.0 && name_of(one.1) == name_of(other.1))
        .filter(|equal| equal.len() > 1)
}

fn find<T: Copy, N: Ord + Hash>(
    keys: &[(u32, T)],
    name: N,
    name_of: impl Fn(T) -> N,
) -> impl Iterator<Item = T> {
    let wanted = hash(&name);
    let compare =
        move |(hash, value): &(u32, T)| hash.cmp(&wanted).then_with(|| name_of(*value).cmp(&name));
    let start = keys.partition_point(|key| compare(key).is_lt());
    let equal = keys[start..].iter();
    equal
        .take_while(move |key| compare(key).is_eq())
        .map(|(_, value)| *value)
}

//! A hall during its import. Rows may arrive in any order and in pieces; duplicate seats are rejected.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::Currency;
use app_rules::ticketing::box_office::{ESCAPED_HYPHEN, LABEL_BYTES_MAX, SEATS_MAX, SECTIONS_MAX};
use sheets::plain_text::one_line;

use crate::categories::{Categories, Marks};
use crate::geometry::Vec2;

/// The section of a hall without sections.
pub(crate) const ONLY_SECTION: &str = "Hall";
/// The only row of a standing area.
pub(crate) const STANDING_ROW: &str = "GA";
pub(crate) const EMPTY_ROWS: &str = "left out, rows without seats";
pub(crate) const EMPTY_SECTIONS: &str = "left out, sections without seats";
/// Reading stops after this many errors.
pub(crate) const ERRORS_MAX: usize = 200;
/// The most notes of a plan. If there are more, the last one says so.
const NOTES_MAX: usize = 50;
/// The most examples that one note lists.
const EXAMPLES_MAX: usize = 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    Seats,
    Standing,
    WholeTable,
    /// A table that is sold seat by seat. All its seats are adjacent.
    SharedTable,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Seat {
    pub(crate) name: String,
    pub(crate) category: usize,
    pub(crate) marks: Marks,
    pub(crate) at: Option<Vec2>,
    pub(crate) aisle_after: bool,
}

impl Seat {
    pub(crate) fn new(name: String, category: usize) -> Self {
        Self {
            name,
            category,
            ..Self::default()
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Row {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) seats: Vec<Seat>,
    /// Whether the plan gives the number of seats instead of their names.
    pub(crate) is_counted: bool,
    pub(crate) rank: Option<u32>,
    pub(crate) floor: Option<String>,
    pub(crate) outline: Vec<Vec2>,
    /// The focal point of the row's zone, which takes precedence over that of its floor.
    pub(crate) focus: Option<Vec2>,
}

#[derive(Debug)]
pub(crate) struct Section {
    pub(crate) name: String,
    pub(crate) rank: Option<u32>,
    /// The category of the section's own price, if the plan has one.
    pub(crate) category: Option<usize>,
    pub(crate) rows: Vec<Row>,
}

#[derive(Debug)]
pub(crate) struct Landmark {
    pub(crate) label: String,
    pub(crate) outline: Vec<Vec2>,
    pub(crate) floor: Option<String>,
    /// Whether the plan marks it as the stage, regardless of its label.
    pub(crate) is_stage: bool,
}

/// The hall as far as it has been read.
#[derive(Debug, Default)]
pub(crate) struct Draft {
    pub(crate) title: Option<String>,
    pub(crate) currency: Option<Currency>,
    pub(crate) categories: Categories,
    pub(crate) sections: Vec<Section>,
    pub(crate) landmarks: Vec<Landmark>,
    /// The focal points, with their floors.
    pub(crate) focuses: Vec<(Option<String>, Vec2)>,
    pub(crate) notes: Vec<String>,
    /// For each kind of guess or omission: its first examples, and whether there are more.
    examples: BTreeMap<&'static str, (Vec<String>, bool)>,
    seats: usize,
    /// By the name before it was shortened.
    section_numbers: BTreeMap<String, usize>,
    /// By section and name: a row's number there, and the names of its seats.
    rows: BTreeMap<(usize, String), (usize, BTreeSet<String>)>,
}

/// A name as the box office stores it, with three bytes for a hyphen.
fn stored_name(name: &str) -> String {
    name.replace('-', ESCAPED_HYPHEN)
}

/// Truncates a name to the length of a label.
pub(crate) fn truncated(name: &str) -> &str {
    name[..name.floor_char_boundary(LABEL_BYTES_MAX)].trim_end()
}

pub(crate) fn check_name(name: &str) -> Result<(), String> {
    let hyphens = name.bytes().filter(|byte| *byte == b'-').count();
    match name.len() + hyphens * (ESCAPED_HYPHEN.len() - 1) {
        0 => Err("has no name: give it one".to_owned()),
        1..=LABEL_BYTES_MAX => Ok(()),
        _ => Err(format!(
            "the name {}… has more than {LABEL_BYTES_MAX} bytes: shorten it",
            truncated(name)
        )),
    }
}

/// Converts a label from a file to one line of plain text.
pub(crate) fn clean_label(label: &str) -> String {
    match label.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        true => label.to_owned(),
        false => one_line(label),
    }
}

impl Draft {
    /// Adds a note for the organiser, unless it is a duplicate.
    pub(crate) fn note(&mut self, note: impl Into<String>) {
        let note = note.into();
        if self.notes.len() <= NOTES_MAX && !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Adds an example to the one note that begins with `kind`.
    pub(crate) fn note_example(&mut self, kind: &'static str, example: &str) {
        let example = &example[..example.floor_char_boundary(2 * LABEL_BYTES_MAX)];
        let (examples, has_more) = self.examples.entry(kind).or_default();
        if !examples.iter().any(|known| known == example) {
            match examples.len() < EXAMPLES_MAX {
                true => examples.push(example.to_owned()),
                false => *has_more = true,
            }
        }
    }

    /// All notes, for the finished plan.
    pub(crate) fn take_notes(&mut self) -> Vec<String> {
        let mut notes = std::mem::take(&mut self.notes);
        let room = NOTES_MAX - self.examples.len();
        if notes.len() > room {
            notes.truncate(room - 1);
            notes.push("there are more notes than can be listed".to_owned());
        }
        notes.extend(self.examples.iter().map(|(kind, (examples, has_more))| {
            let more = if *has_more { ", and more" } else { "" };
            format!("{kind}: {}{more}", examples.join(", "))
        }));
        notes
    }

    /// Counts seats before they are allocated, because one number can claim four billion.
    pub(crate) fn reserve_seats(&mut self, more: u64) -> Result<(), String> {
        let more = usize::try_from(more).unwrap_or(usize::MAX);
        self.seats = self.seats.saturating_add(more);
        match self.exceeds_seat_limit() {
            true => Err(format!(
                "more than {SEATS_MAX} seats, which is the most that an event has: make several of it"
            )),
            false => Ok(()),
        }
    }

    pub(crate) const fn seats(&self) -> usize {
        self.seats
    }

    /// Whether the limit of seats is exceeded, after which reading stops.
    pub(crate) const fn exceeds_seat_limit(&self) -> bool {
        self.seats > SEATS_MAX
    }

    /// A row of `count` places, numbered from 1.
    pub(crate) fn numbered_row(
        &mut self,
        name: &str,
        count: u64,
        category: usize,
    ) -> Result<Row, String> {
        self.reserve_seats(count)?;
        let seats = (1..=count).map(|number| Seat::new(number.to_string(), category));
        Ok(Row {
            name: name.to_owned(),
            seats: seats.collect(),
            is_counted: true,
            ..Row::default()
        })
    }

    /// Finds or adds a section, and returns its index.
    pub(crate) fn section(&mut self, name: &str) -> Result<usize, String> {
        if let Some(number) = self.section_numbers.get(name) {
            return Ok(*number);
        }
        let number = self.sections.len();
        if number == SECTIONS_MAX {
            return Err(format!("more than {SECTIONS_MAX} sections: join some"));
        }
        let mut short = truncated(name).to_owned();
        if self.sections.iter().any(|known| known.name == short) {
            let suffix = format!(" #{}", number + 1);
            let room = short.floor_char_boundary(LABEL_BYTES_MAX - suffix.len());
            short.replace_range(room.., &suffix);
        }
        if short != name {
            self.note(format!(
                "a section's name has {LABEL_BYTES_MAX} bytes at most: one is shortened to {short}"
            ));
        }
        self.section_numbers.insert(name.to_owned(), number);
        self.sections.push(Section {
            name: short,
            rank: None,
            category: None,
            rows: Vec::new(),
        });
        Ok(number)
    }

    /// Adds a row whose seats were counted. If its name is known, it continues that row after an aisle.
    pub(crate) fn add(&mut self, section: usize, mut row: Row) -> Result<(), String> {
        let Section { name, rows, .. } = &mut self.sections[section];
        check_name(&row.name).map_err(|reason| format!("a row of {name}: {reason}"))?;
        let label = format!("{name}-{}", row.name);
        if row.seats.is_empty() {
            self.note_example(EMPTY_ROWS, &label);
            return Ok(());
        }
        let (number, names) = self
            .rows
            .entry((section, stored_name(&row.name)))
            .or_insert_with(|| (rows.len(), BTreeSet::new()));
        let mut checked = Ok(());
        for seat in &row.seats {
            checked = check_name(&seat.name).map_err(|why| format!("a seat of {label}: {why}"));
            if checked.is_ok() && !names.insert(stored_name(&seat.name)) {
                checked = Err(format!("seat {label}-{} is there twice", seat.name));
            }
            if checked.is_err() {
                break;
            }
        }
        let Some(known) = rows.get_mut(*number) else {
            rows.push(row);
            return checked;
        };
        checked?;
        if (known.kind, &known.floor) != (row.kind, &row.floor) {
            return Err(format!(
                "{label} is there twice, as different kinds of row or on two floors: rename one"
            ));
        }
        if let Some(last) = known.seats.last_mut() {
            last.aisle_after = true;
        }
        known.is_counted = false;
        known.seats.append(&mut row.seats);
        Ok(())
    }
}

//! Decimal marks and thousands separators. `1.234` has two meanings, so the whole file decides how a cell is read.

use clap::ValueEnum;

use super::cells;

/// These separate thousands in both notations.
const GROUP_MARKS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Notation {
    Point,
    Comma,
}

impl Notation {
    pub(super) const ALL: [Self; 2] = [Self::Point, Self::Comma];

    /// The decimal mark and the thousands separator.
    const fn marks(self) -> (char, char) {
        match self {
            Self::Point => ('.', ','),
            Self::Comma => (',', '.'),
        }
    }

    /// The JSON of a cell that is a number in this notation.
    pub(super) fn number(self, cell: &str, allows_groups: bool) -> Option<String> {
        let (cell, (decimal, thousands)) = (cell.trim(), self.marks());
        let (whole, fraction) = cell.split_at(cell.find(decimal).unwrap_or(cell.len()));
        let mut groups = whole.split(|c| c == thousands || GROUP_MARKS.contains(&c));
        let mut json = groups.next()?.to_owned();
        let may_continue = allows_groups && (1..=3).contains(&json.trim_start_matches('-').len());
        for group in groups {
            if !may_continue || group.len() != 3 || !cells::is_digits(group) {
                return None;
            }
            json.push_str(group);
        }
        json.push_str(&fraction.replace(decimal, "."));
        cells::is_quantity(&json).then_some(json)
    }

    /// The notation of a number whose decimal mark cannot be a thousands separator.
    pub(super) fn shown_by(cell: &str) -> Option<Self> {
        let only = match Self::ALL.map(|notation| notation.number(cell, true).is_some()) {
            [true, false] => Self::Point,
            [false, true] => Self::Comma,
            _ => return None,
        };
        cell.contains(only.marks().0).then_some(only)
    }

    /// Decides by the notations that the cells have shown. In a file with commas between its cells, `"1,5"` may be a list.
    pub(super) fn of_file(shown: &[Self], is_comma_separated: bool) -> Option<Self> {
        match (
            Self::ALL.map(|one| shown.contains(&one)),
            is_comma_separated,
        ) {
            ([true, false], _) | ([true, true] | [false, false], true) => Some(Self::Point),
            ([false, true], false) => Some(Self::Comma),
            _ => None,
        }
    }
}

/// Whether the cell is a number in any notation.
pub(super) fn is_numeric(cell: &str) -> bool {
    Notation::ALL
        .iter()
        .any(|notation| notation.number(cell, true).is_some())
}

//! Reads a hall in the API's own JSON format, and reports each error with its line. Order, ranks and coordinates are kept.
//!
//! Each section becomes a category, and so does each other price within it.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::Currency;
use app_rules::ticketing::box_office::{CORNERS_MAX, LABEL_BYTES_MAX, Point};
use app_rules::ticketing::show;
use sheets::located::{Document, Fields, Located};
use sheets::{InputError, amount};

use crate::draft::{Draft, Kind, Landmark, Row, STANDING_ROW, Seat, check_name};
use crate::geometry::Vec2;

const SECTION_FIELDS: &[&str] = &["name", "price", "rank", "standing", "capacity", "rows"];
const ROW_FIELDS: &[&str] = &[
    "name",
    "seats",
    "standing",
    "table",
    "aisles_after",
    "held_back",
    "taken_out",
    "accessible",
    "companion",
    "poor_view",
    "prices",
    "rank",
    "floor",
    "points",
    "outline",
];

type Mark = fn(&mut Seat);

/// The fields of a row that name some of its seats.
const MARKS: [(&str, Mark); 6] = [
    ("aisles_after", |seat| seat.aisle_after = true),
    ("held_back", |seat| seat.marks.held_back = true),
    ("taken_out", |seat| seat.marks.taken_out = true),
    ("accessible", |seat| seat.marks.accessible = true),
    ("companion", |seat| seat.marks.companion = true),
    ("poor_view", |seat| seat.marks.poor_view = true),
];

struct Reader<'a> {
    document: Document<'a>,
    draft: Draft,
    section_names: BTreeSet<String>,
}

pub(crate) fn read(json: &str, currency: Option<Currency>) -> Result<Draft, Vec<InputError>> {
    let (document, root) = Document::parse(json)?;
    let mut reader = Reader {
        document,
        draft: Draft::default(),
        section_names: BTreeSet::new(),
    };
    let read = reader.venue(&root, currency);
    reader.document.finish(read.map(|()| reader.draft))
}

impl<'a> Reader<'a> {
    /// Returns the value, or records its error.
    fn check<T>(&mut self, value: &Located<'a>, result: Result<T, String>) -> Option<T> {
        result
            .map_err(|why| self.document.add_error(value, why))
            .ok()
    }

    fn non_empty_array(&mut self, value: &Located<'a>, what: &str) -> Vec<Located<'a>> {
        let elements = self.document.array(value);
        if elements.as_ref().is_some_and(Vec::is_empty) {
            let reason = format!("must have at least one {what}");
            self.document.add_error(value, reason);
        }
        elements.unwrap_or_default()
    }

    fn flag(&mut self, fields: &Fields<'a>, name: &str) -> bool {
        let value = fields.get(name);
        value.and_then(|value| self.document.typed(&value)) == Some(true)
    }

    fn rank(&mut self, fields: &Fields<'a>) -> Option<u32> {
        self.document.typed(&fields.get("rank")?)
    }

    fn venue(&mut self, root: &Located<'a>, currency: Option<Currency>) -> Option<()> {
        let fields = self.document.object(root)?;
        let title = fields.get("venue").or_else(|| fields.get("name"));
        self.draft.title = title.and_then(|title| serde_json::from_str(title.json()).ok());
        self.draft.currency = match (fields.get("currency"), currency) {
            (None, Some(currency)) => Some(currency),
            _ => self.currency(&fields),
        };
        let about = fields.get("about");
        let about = about.and_then(|about| self.document.object(&about));
        let landmarks = about.and_then(|about| about.get("landmarks"));
        if let Some(value) = landmarks.or_else(|| fields.get("landmarks")) {
            let landmarks = self.document.typed::<Vec<show::Landmark>>(&value);
            let landmarks = landmarks.into_iter().flatten().map(|landmark| Landmark {
                label: landmark.label,
                outline: landmark.outline.into_iter().map(Vec2::from).collect(),
                floor: landmark.floor,
                is_stage: false,
            });
            self.draft.landmarks = landmarks.collect();
        }
        let sections = self.document.required(&fields, "sections")?;
        for section in self.non_empty_array(&sections, "section") {
            self.section(&section);
        }
        Some(())
    }

    fn currency(&mut self, fields: &Fields<'a>) -> Option<Currency> {
        let value = self.document.required(fields, "currency")?;
        let code = self.document.string(&value)?;
        self.check(&value, amount::named_currency(&code))
    }

    /// The category, or its subcategory, with the price in these fields.
    fn priced_category(&mut self, fields: &Fields<'a>, category: Option<usize>) -> Option<usize> {
        let value = self.document.required(fields, "price")?;
        let is_number = value
            .json()
            .starts_with(|c: char| c.is_ascii_digit() || c == '-');
        let text = match is_number {
            true => value.json().to_owned(),
            false => self.document.string(&value)?,
        };
        let currency = self.draft.currency?;
        let price = amount::parse_minor(&text, currency).map_err(|error| error.to_string());
        let price = self.check(&value, price)?;
        let subcategory = self.draft.categories.at_price(category?, price, currency);
        self.check(&value, subcategory)
    }

    /// Adds a section and its category, and returns their indexes.
    fn add_section(&mut self, fields: &Fields<'a>) -> Option<(usize, usize)> {
        let value = self.document.required(fields, "name")?;
        let name = self.document.string(&value)?;
        let numbers = if !(1..=LABEL_BYTES_MAX).contains(&name.len()) {
            Err(format!("must have 1 to {LABEL_BYTES_MAX} bytes"))
        } else if !self.section_names.insert(name.clone()) {
            Err(format!("the name {name} is there twice"))
        } else {
            let section = self.draft.section(&name);
            section.and_then(|section| Ok((section, self.draft.categories.plain(&name)?)))
        };
        self.check(&value, numbers)
    }

    fn section(&mut self, value: &Located<'a>) -> Option<()> {
        let fields = self.document.object(value)?;
        self.document.deny_unknown(&fields, SECTION_FIELDS);
        let named = self.add_section(&fields);
        let category = self.priced_category(&fields, named.map(|(_, category)| category));
        let (rank, is_standing) = (self.rank(&fields), self.flag(&fields, "standing"));
        if let Some((section, _)) = named {
            let section = &mut self.draft.sections[section];
            (section.rank, section.category) = (rank, category);
        }
        let rows = match (fields.get("capacity"), fields.get("rows")) {
            (Some(capacity), Some(_)) => {
                return self.check(&capacity, Err("give either this or `rows`".to_owned()));
            }
            (Some(capacity), None) => {
                let mut row = self.counted(&capacity, STANDING_ROW, category?)?;
                row.kind = Kind::Standing;
                let added = self.draft.add(named?.0, row);
                return self.check(&capacity, added);
            }
            (None, _) => self.document.required(&fields, "rows")?,
        };
        for value in self.non_empty_array(&rows, "row") {
            let row = self.row(&value, category, is_standing);
            if let Some(((section, _), row)) = named.zip(row) {
                let added = self.draft.add(section, row);
                self.check(&value, added);
            }
        }
        Some(())
    }

    /// Counts and builds a row. Exceeding the limit of seats is reported once.
    fn count(
        &mut self,
        value: &Located<'a>,
        make: impl FnOnce(&mut Draft) -> Result<Row, String>,
    ) -> Option<Row> {
        if self.draft.exceeds_seat_limit() {
            return None;
        }
        let row = make(&mut self.draft);
        self.check(value, row)
    }

    fn counted(&mut self, value: &Located<'a>, name: &str, category: usize) -> Option<Row> {
        let count = self.document.number(value, 1)?;
        self.count(value, |draft| draft.numbered_row(name, count, category))
    }

    fn seats(&mut self, value: &Located<'a>, category: usize) -> Option<Row> {
        if !value.json().starts_with('[') {
            if value
                .json()
                .starts_with(|c: char| c.is_ascii_digit() || c == '-')
            {
                return self.counted(value, "", category);
            }
            let reason = "must be a number of seats or an array of labels";
            return self.check(value, Err(reason.to_owned()));
        }
        let labels = self.non_empty_array(value, "seat");
        let reserve = |draft: &mut Draft| {
            draft
                .reserve_seats(labels.len() as u64)
                .map(|()| Row::default())
        };
        let mut row = self.count(value, reserve)?;
        let mut known = BTreeSet::new();
        for label in &labels {
            let Some(name) = self.document.string(label) else {
                continue;
            };
            let checked = check_name(&name).and_then(|()| match known.insert(name.clone()) {
                true => Ok(Seat::new(name, category)),
                false => Err(format!("seat {name} is twice in its row")),
            });
            row.seats.extend(self.check(label, checked));
        }
        Some(row)
    }

    /// `category` is `None` after an earlier error. The row is still read, to report its errors too.
    fn row(
        &mut self,
        value: &Located<'a>,
        category: Option<usize>,
        is_standing: bool,
    ) -> Option<Row> {
        let fields = self.document.object(value)?;
        self.document.deny_unknown(&fields, ROW_FIELDS);
        let name = self.document.required(&fields, "name").and_then(|value| {
            let name = self.document.string(&value)?;
            self.check(&value, check_name(&name).map(|()| name))
        });
        let seats = self.document.required(&fields, "seats")?;
        let mut row = self.seats(&seats, category.unwrap_or_default())?;
        row.kind = match (
            is_standing || self.flag(&fields, "standing"),
            self.flag(&fields, "table"),
        ) {
            (true, true) => {
                return self.check(value, Err("is standing or a table, not both".into()));
            }
            (true, false) => Kind::Standing,
            (false, true) => Kind::WholeTable,
            (false, false) => Kind::Seats,
        };
        row.rank = self.rank(&fields);
        row.floor = fields.get("floor").and_then(|it| self.document.string(&it));
        self.mark(&fields, &mut row.seats, category);
        self.read_geometry(&fields, &mut row);
        Some(Row { name: name?, ..row })
    }

    /// The indexes of the seats that a list names; `true` names all.
    fn seat_indexes(
        &mut self,
        value: &Located<'a>,
        seat_indexes: &BTreeMap<String, usize>,
    ) -> Vec<usize> {
        match value.json() {
            "true" => return (0..seat_indexes.len()).collect(),
            "false" => return Vec::new(),
            _ => {}
        }
        let names = self.document.array(value).unwrap_or_default();
        let found = names.iter().filter_map(|value| {
            let index = seat_indexes.get(&self.document.string(value)?).copied();
            self.check(value, index.ok_or_else(|| "is no seat of this row".into()))
        });
        found.collect()
    }

    fn mark(&mut self, fields: &Fields<'a>, seats: &mut [Seat], category: Option<usize>) {
        let marks = MARKS.map(|(name, mark)| fields.get(name).zip(Some(mark)));
        let prices = fields.get("prices");
        if prices.is_none() && marks.iter().all(Option::is_none) {
            return;
        }
        let seat_indexes = seats
            .iter()
            .map(|seat| seat.name.clone())
            .zip(0..)
            .collect();
        for (value, mark) in marks.into_iter().flatten() {
            for index in self.seat_indexes(&value, &seat_indexes) {
                mark(&mut seats[index]);
            }
        }
        let mut is_priced = vec![false; seats.len()];
        for value in prices
            .and_then(|it| self.document.array(&it))
            .unwrap_or_default()
        {
            let Some(fields) = self.document.object(&value) else {
                continue;
            };
            self.document.deny_unknown(&fields, &["price", "seats"]);
            let subcategory = self.priced_category(&fields, category).unwrap_or_default();
            let named = self.document.required(&fields, "seats");
            for index in named
                .map(|it| self.seat_indexes(&it, &seat_indexes))
                .unwrap_or_default()
            {
                if std::mem::replace(&mut is_priced[index], true) {
                    let reason = format!("seat {} has two prices", seats[index].name);
                    return self.document.add_error(&value, reason);
                }
                seats[index].category = subcategory;
            }
        }
    }

    fn read_geometry(&mut self, fields: &Fields<'a>, row: &mut Row) {
        let mut positions = |name: &str, is_valid: &dyn Fn(usize) -> bool, rule: &str| {
            let value = fields.get(name)?;
            let points: Vec<Point> = self.document.typed(&value)?;
            let is_valid = points.is_empty() || is_valid(points.len());
            let points = self.check(&value, is_valid.then_some(points).ok_or(rule.to_owned()))?;
            Some(points.into_iter().map(Vec2::from).collect::<Vec<_>>())
        };
        let (seats, most) = (row.seats.len(), format!("at most {CORNERS_MAX} corners"));
        let points = positions(
            "points",
            &|count| count == seats,
            "must be one for each seat",
        );
        row.outline =
            positions("outline", &|count| count <= CORNERS_MAX, &most).unwrap_or_default();
        for (seat, pos) in row.seats.iter_mut().zip(points.unwrap_or_default()) {
            seat.at = Some(pos);
        }
    }
}

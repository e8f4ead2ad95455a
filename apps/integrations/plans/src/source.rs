//! Detects the format of a plan, and converts it to a hall.

use sheets::columns::Columns;
use sheets::located::{Document, extract_json};
use sheets::{InputError, table, text};

use crate::draft::{Draft, EMPTY_SECTIONS};
use crate::options::ImportOptions;
use crate::plan::{Format, Plan};
use crate::{drawing, manifest, native, output, pretix, ranking, seatmap_pro, seatsio};

/// The most objects and lists in a JSON plan: four for each seat of the largest hall. Even empty ones take memory.
const BRACKETS_MAX: usize = 800_000;
/// The top-level fields that identify each foreign format.
const FORMAT_FIELDS: [(&str, Format); 4] = [
    ("subChart", Format::Seatsio),
    ("subChartFloors", Format::Seatsio),
    ("zones", Format::Pretix),
    ("schema", Format::SeatmapPro),
];
const SUPPORTED_FORMATS: &str = "a plan of pretix, a chart of seats.io, a draft of Seatmap.pro, a table with section, row and \
                     seats, or a venue with `sections`";

/// A file whose format is known.
#[derive(Debug)]
pub struct Source<'a> {
    bytes: &'a [u8],
    file_format: table::Format<'a>,
    format: Format,
    /// Empty for a table.
    json: String,
    note: Option<String>,
}

fn rejection(reason: impl Into<String>) -> Vec<InputError> {
    vec![InputError::of_file(reason)]
}

fn format_of(json: &str) -> Result<Format, Vec<InputError>> {
    let mut brackets = json.bytes().filter(|byte| matches!(byte, b'{' | b'['));
    if brackets.nth(BRACKETS_MAX).is_some() {
        return Err(rejection(format!(
            "more than {BRACKETS_MAX} objects, which no hall has: make several plans of it"
        )));
    }
    let (mut document, root) = Document::parse(json)?;
    let fields = document.object(&root);
    let has = |field: &str| fields.as_ref().is_some_and(|it| it.get(field).is_some());
    match FORMAT_FIELDS.iter().find(|(field, _)| has(field)) {
        Some((_, format)) => Ok(*format),
        None if has("sections") => Ok(Format::Spacegrid),
        None => Err(rejection(format!(
            "this is no seating plan: give {SUPPORTED_FORMATS}"
        ))),
    }
}

impl<'a> Source<'a> {
    /// Detects a file's format.
    ///
    /// # Errors
    /// The file is not readable text, or is JSON of an unknown format.
    pub fn of(bytes: &'a [u8], file_format: table::Format<'a>) -> Result<Self, Vec<InputError>> {
        let mut source = Self {
            bytes,
            file_format,
            format: Format::Table,
            json: String::new(),
            note: None,
        };
        if table::is_workbook(bytes) {
            return Ok(source);
        }
        if text::is_binary(bytes) {
            return Err(rejection(format!(
                "this is no text, and no seating plan: give {SUPPORTED_FORMATS}"
            )));
        }
        let decoded = text::decode(bytes, file_format.encoding).map_err(|error| vec![error])?;
        if let Some(json) = extract_json(&decoded.text) {
            (source.format, source.json, source.note) = (format_of(&json)?, json, decoded.note);
        }
        Ok(source)
    }

    /// The JSON of a venue in the API's format, which may have more fields than its hall.
    #[must_use]
    pub fn venue(&self) -> Option<&str> {
        (self.format == Format::Spacegrid).then_some(&self.json)
    }

    /// Reads the hall. `columns` must be made from [`crate::FIELDS`], and apply only to tables.
    ///
    /// # Errors
    /// The errors in the plan or in the options.
    pub fn read(&self, columns: Columns, options: &ImportOptions) -> Result<Plan, Vec<InputError>> {
        let mut draft = match self.format {
            Format::Pretix => apply_geometry(pretix::read(&self.json)?)?,
            Format::Seatsio => apply_geometry(seatsio::read(&self.json)?)?,
            Format::SeatmapPro => apply_geometry(seatmap_pro::read(&self.json)?)?,
            Format::Table => manifest::read(self.bytes, self.file_format, columns, options)?,
            Format::Spacegrid => native::read(&self.json, options.currency)?,
        };
        draft.notes.splice(..0, self.note.clone());
        draft.currency = draft.currency.or(options.currency);
        draft
            .categories
            .apply_options(options, draft.currency, &mut draft.notes)?;
        output::plan(draft, self.format)
    }
}

/// Derives aisles, ranks and floors from a draft's drawing.
fn apply_geometry(mut draft: Draft) -> Result<Draft, Vec<InputError>> {
    let empty = draft
        .sections
        .extract_if(.., |section| section.rows.is_empty());
    for section in empty.collect::<Vec<_>>() {
        draft.note_example(EMPTY_SECTIONS, &section.name);
    }
    if draft.sections.is_empty() {
        return Err(rejection(
            "the plan has no rows, tables or standing areas: draw some, and export it again",
        ));
    }
    drawing::measure(&mut draft).map_err(rejection)?;
    ranking::by_drawing(&mut draft);
    drawing::unstack(&mut draft);
    Ok(draft)
}

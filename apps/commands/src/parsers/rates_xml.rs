//! Parses banks' exchange rates in XML. Each rate is an element whose attributes or children hold the currency, the rate, and
//! optionally the quoted quantity.
//!
//! ```text
//!   <Cube time='2026-12-18'><Cube currency='USD' rate='1.0843'/>…</Cube>
//!   <ValCurs Date="18.12.2026"><Valute><CharCode>JPY</CharCode><Nominal>100</Nominal><Value>51,2</Value></Valute>…</ValCurs>
//!   <datum>18.12.2026</datum><devise code="jpy"><waehrung>100 JPY</waehrung><kurs>0.56</kurs></devise>…
//! ```

use jiff::civil::Date;
use quick_xml::events::{BytesStart, Event};

use super::InputError;
use super::rates::{Day, Entry, split_currency_and_quantity};
use crate::parsers::date;

/// The attribute and element names that banks use, in lower case.
const CODES: [&str; 5] = ["currency", "code", "charcode", "waehrung", "kod"];
const UNITS: [&str; 2] = ["nominal", "mnozstvi"];
const RATES: [&str; 5] = ["rate", "value", "kurs", "kurz", "mid"];
const DATES: [&str; 4] = ["time", "date", "datum", "effectivedate"];

/// An XML element that is still open.
#[derive(Default)]
struct Element {
    name: String,
    code: Option<String>,
    unit: Option<u32>,
    rate: Option<String>,
}

impl Element {
    fn set_field(&mut self, name: &str, text: &str) {
        if CODES.contains(&name) {
            let (code, unit) = split_currency_and_quantity(text);
            // A currency's name may appear alongside its code; skip the name.
            if code.len() == 3 {
                self.code = Some(code);
                self.unit = unit.or(self.unit);
            }
        } else if UNITS.contains(&name) {
            self.unit = text.parse().ok();
        } else if RATES.contains(&name) {
            self.rate = Some(text.to_owned());
        }
    }

    fn entry(self, line: u64) -> Option<Entry> {
        Some(Entry {
            line,
            code: self.code?,
            unit: self.unit,
            text: self.rate?,
        })
    }
}

/// Converts ascending byte offsets to line numbers in a single pass.
struct Lines<'a> {
    text: &'a str,
    counted: usize,
    line: u64,
}

impl Lines<'_> {
    fn at(&mut self, position: u64) -> u64 {
        let end = usize::try_from(position).unwrap_or(self.text.len());
        let more = self.text.as_bytes().get(self.counted..end);
        let ends = more.unwrap_or_default().iter();
        self.line += ends.filter(|byte| **byte == b'\n').count() as u64;
        self.counted = end.max(self.counted);
        self.line
    }
}

pub(super) fn read(text: &str) -> Result<Day, InputError> {
    let mut reader = quick_xml::Reader::from_str(text);
    let mut lines = Lines {
        text,
        counted: 0,
        line: 1,
    };
    let mut day = Day::default();
    let mut date: Option<Date> = None;
    let mut open: Vec<Element> = Vec::new();
    loop {
        let line = lines.at(reader.buffer_position());
        let event = reader.read_event();
        let event =
            event.map_err(|error| InputError::of_line(line, format!("{error}: fetch it again")))?;
        let ended = match event {
            Event::Start(element) => {
                open.push(start_element(&element, line, &mut date)?);
                None
            }
            Event::Empty(element) => Some(start_element(&element, line, &mut date)?),
            Event::Text(text) => {
                let text = text.trim();
                if let [.., parent, element] = open.as_mut_slice()
                    && !text.is_empty()
                {
                    parent.set_field(&element.name, text);
                    if DATES.contains(&element.name.as_str()) {
                        date = Some(read_date(line, text)?);
                    }
                }
                None
            }
            Event::End(_) => open.pop(),
            Event::Eof if !open.is_empty() => {
                let reason = "the file ends too early: fetch it again";
                return Err(InputError::of_line(line, reason));
            }
            Event::Eof => break,
            _ => None,
        };
        if let Some(entry) = ended.and_then(|element| element.entry(line)) {
            day.add(date, entry);
        }
    }
    match day.entries.is_empty() {
        true => Err(InputError::of_line(
            1,
            "XML without rates, such as <Cube currency='USD' rate='1.0843'/>",
        )),
        false => Ok(day),
    }
}

fn start_element(
    element: &BytesStart<'_>,
    line: u64,
    date: &mut Option<Date>,
) -> Result<Element, InputError> {
    let mut started = Element {
        name: element.local_name().as_ref().to_lowercase(),
        ..Element::default()
    };
    for attribute in element.attributes().flatten() {
        let name = attribute.key.local_name().as_ref().to_lowercase();
        if DATES.contains(&name.as_str()) {
            *date = Some(read_date(line, &attribute.value)?);
        }
        started.set_field(&name, &attribute.value);
    }
    Ok(started)
}

fn read_date(line: u64, text: &str) -> Result<Date, InputError> {
    date::day(text).map_err(|why| InputError::at(line, "time", why))
}

//! `/v1/events/{id}/layout`: the names of all seats at once, for seat maps. It is the same for everybody and never changes, so
//! it is written and compressed once, for the first who asks.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};
use processing_unit::EventId;
use serde::Serialize;
use uuid::Uuid;

use crate::connection::http::{self, Problem};
use crate::failure::Failure;
use crate::grid::{Document, EventLayout, SectionLayout};
use crate::pages::file::{pack, takes_gzip};
use crate::shared::Shared;

#[derive(Serialize)]
struct LayoutView<'a> {
    event_id: Uuid,
    sections: Vec<SectionView<'a>>,
}

#[derive(Serialize)]
struct SectionView<'a> {
    name: &'a str,
    rows: Vec<RowView<'a>>,
}

/// As rows are given when an event is made.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct RowView<'a> {
    name: &'a str,
    seats: SeatsView<'a>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
enum SeatsView<'a> {
    /// They are called 1, 2, 3, …
    Count(usize),
    Names(Vec<&'a str>),
}

impl<'a> SeatsView<'a> {
    fn new(names: Vec<&'a str>) -> Self {
        let mut numbered = (1_usize..).zip(&names);
        match numbered.all(|(number, name)| *name == number.to_string()) {
            true => Self::Count(names.len()),
            false => Self::Names(names),
        }
    }
}

/// A section's rows, from its seats' labels: `SECTION-ROW-SEAT`.
fn rows<'a>(layout: &'a EventLayout, section: &SectionLayout) -> Vec<RowView<'a>> {
    let labels = (section.first..section.first + section.seats).map(|seat| layout.label(seat));
    let mut rows: Vec<(&str, Vec<&str>)> = Vec::new();
    for label in labels {
        let rest = label.get(section.name.len() + 1..).unwrap_or_default();
        let (row, seat) = rest.rsplit_once('-').unwrap_or(("", rest));
        match rows.last_mut() {
            Some((name, seats)) if *name == row => seats.push(seat),
            _ => rows.push((row, vec![seat])),
        }
    }
    let rows = rows.into_iter().map(|(name, seats)| RowView {
        name,
        seats: SeatsView::new(seats),
    });
    rows.collect()
}

fn document(event_id: Uuid, layout: &EventLayout) -> Document {
    let sections = layout.sections.iter().map(|section| SectionView {
        name: &section.name,
        rows: rows(layout, section),
    });
    let view = LayoutView {
        event_id,
        sections: sections.collect(),
    };
    let json = serde_json::to_vec(&view).unwrap_or_default();
    Document {
        packed: pack(&json),
        json: json.into(),
    }
}

pub(crate) async fn show(
    State(shared): State<Arc<Shared>>,
    Path(id): Path<String>,
    request: HeaderMap,
) -> Result<Response, Problem> {
    let event_id = http::id(&id)?;
    let layout = shared.grid.event_layout(EventId(event_id)).await?;
    let document = layout.document(|| document(event_id, &layout));
    if document.json.is_empty() {
        return Err(Failure::unexpected("a layout can be written").into());
    }
    let packed = document.packed.as_ref().filter(|_| takes_gzip(&request));
    let mut response = packed.unwrap_or(&document.json).clone().into_response();
    let headers = response.headers_mut();
    let json = HeaderValue::from_static("application/json");
    headers.insert(header::CONTENT_TYPE, json);
    headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if packed.is_some() {
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grid::event_layout::tests::two_sections;

    #[test]
    fn rows_are_as_the_event_was_made() {
        let layout = two_sections();
        let document = document(Uuid::nil(), &layout);
        let expected = r#"{"event_id":"00000000-0000-0000-0000-000000000000","sections":[{"name":"A","rows":[{"name":"1","seats":2},{"name":"2","seats":["x"]}]},{"name":"B","rows":[{"name":"1","seats":2}]}]}"#;
        assert_eq!(document.json, expected);
        let names = vec!["2", "1"];
        assert_eq!(SeatsView::new(names.clone()), SeatsView::Names(names));
    }
}

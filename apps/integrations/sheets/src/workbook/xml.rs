//! Streams the XML files of a workbook's archive.

use std::io::{BufReader, Cursor};
use std::str::FromStr;

use quick_xml::XmlVersion;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};

use super::sheet::unreadable;

pub(super) type Archive<'a> = zip::ZipArchive<Cursor<&'a [u8]>>;

/// A part of an XML file. Names are without their namespace.
#[derive(Clone, Copy)]
pub(super) enum Node<'a> {
    Start(&'a str, Element<'a>),
    End(&'a str),
    Text(&'a str),
}

#[derive(Clone, Copy)]
pub(super) struct Element<'a>(&'a BytesStart<'a>);

impl Element<'_> {
    /// The values of an attribute in all namespaces.
    pub(super) fn all(self, name: &str) -> Vec<String> {
        let mut attributes = self.0.attributes();
        // The check for duplicates takes quadratic time.
        attributes.with_checks(false);
        let named = attributes.map_while(Result::ok);
        let named = named.filter(|it| it.key.local_name().as_ref() == name);
        let values = named.filter_map(|it| it.normalized_value(XmlVersion::Implicit1_0).ok());
        values.map(String::from).collect()
    }

    pub(super) fn get(self, name: &str) -> Option<String> {
        self.all(name).into_iter().next()
    }

    pub(super) fn number<T: FromStr>(self, name: &str) -> Result<Option<T>, String> {
        let number = self.get(name).map(|text| text.trim().parse()).transpose();
        number.map_err(|_| unreadable(format!("an attribute {name} is no valid number")))
    }

    pub(super) fn is_set(self, name: &str) -> bool {
        matches!(self.get(name).as_deref(), Some("1" | "true"))
    }
}

/// The position of a file in an archive. Programs differ in the case and the slashes of names.
pub(super) fn find(archive: &Archive<'_>, path: &str) -> Result<usize, String> {
    let is_match = |name: &str| name.replace('\\', "/").eq_ignore_ascii_case(path);
    let similar = || {
        archive
            .file_names()
            .position(|it| it.is_ok_and(|it| is_match(&it)))
    };
    let index = archive.index_for_name(path).or_else(similar);
    index.ok_or_else(|| unreadable(format!("{path} is missing")))
}

/// Passes each node of a file to `visit`.
pub(super) fn walk(
    archive: &mut Archive<'_>,
    index: usize,
    mut visit: impl FnMut(Node<'_>) -> Result<(), String>,
) -> Result<(), String> {
    let file = archive.by_index(index).map_err(unreadable)?;
    let mut reader = quick_xml::Reader::from_reader(BufReader::new(file));
    reader.config_mut().expand_empty_elements = true;
    let (mut buffer, mut depth) = (Vec::new(), 0_usize);
    loop {
        buffer.clear();
        match reader.read_event_into(&mut buffer).map_err(unreadable)? {
            Event::Start(start) => {
                depth += 1;
                visit(Node::Start(start.local_name().as_ref(), Element(&start)))?;
            }
            Event::End(end) => {
                depth = depth.saturating_sub(1);
                visit(Node::End(end.local_name().as_ref()))?;
            }
            Event::Text(text) => visit(Node::Text(&text.xml10_content()))?,
            Event::CData(text) => visit(Node::Text(&text.xml10_content()))?,
            Event::GeneralRef(entity) => {
                let letter = entity.resolve_char_ref().map_err(unreadable)?;
                let named = || resolve_xml_entity(&entity).map(str::to_owned);
                let text = letter.map(String::from).or_else(named);
                visit(Node::Text(
                    &text.ok_or_else(|| unreadable("an unknown entity"))?,
                ))?;
            }
            Event::Eof if depth > 0 => return Err(unreadable("it is cut off")),
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}

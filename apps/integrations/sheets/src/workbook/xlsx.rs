//! Reads `.xlsx` files. calamine streams the values and their formats; a pass of our own finds what it does not return with
//! them: hidden rows and columns, merged cells, and the cells that have a formula.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use calamine::{Data, DataRef, Dimensions, Reader as _, SheetType, SheetVisible, Xlsx};

use super::sheet::{Budget, Cell, Formats, Sheet, Workbook, unreadable};
use super::xml::{Archive, Node, find, walk};

/// The memory of a cell style without its texts, in bytes.
const STYLE_BYTES: u64 = 400;
/// The longest format code or font name, in bytes.
const STYLE_TEXT_BYTES_MAX: usize = 1_024;

/// The content of the workbook's main file.
#[derive(Default)]
struct Contents {
    /// The path of each sheet, by its name.
    paths: BTreeMap<String, String>,
    /// Set by programs that cannot calculate, and write 0 as the result of each formula.
    needs_calculation: bool,
}

pub(super) fn read(
    bytes: &[u8],
    archive: &mut Archive<'_>,
    workbook: &mut Workbook,
) -> Result<(), String> {
    let contents = contents(archive)?;
    check_styles(archive, workbook.budget)?;
    let mut values = Xlsx::new(Cursor::new(bytes)).map_err(unreadable)?;
    let (mut files, mut formats) = (BTreeSet::new(), Formats::default());
    for listed in values.sheets_metadata().to_vec() {
        if listed.typ != SheetType::WorkSheet {
            continue;
        }
        let is_hidden = listed.visible != SheetVisible::Visible;
        let Some(mut sheet) = workbook.begin(&listed.name, is_hidden)? else {
            continue;
        };
        let path = contents.paths.get(&listed.name);
        let file = find(
            archive,
            path.ok_or_else(|| unreadable("a sheet has no file"))?,
        )?;
        if !files.insert(file) {
            return Err(unreadable("two sheets have the same file"));
        }
        let budget = &mut workbook.budget;
        let mut has_formula = outline(archive, file, &mut sheet, budget)?.into_iter();
        let mut cells = values
            .worksheet_cells_reader(&listed.name)
            .map_err(unreadable)?;
        while let Some((found, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
            // Copying a long shared text costs time even if it is blank.
            if let DataRef::SharedString(text) = found.get_value() {
                budget.spend((text.len() - text.trim().len()) as u64)?;
            }
            let value = Data::from(found.get_value().clone());
            let is_placeholder = match &value {
                Data::Empty => true,
                Data::Float(number) => contents.needs_calculation && *number == 0.0,
                Data::DateTime(at) => contents.needs_calculation && at.as_f64() == 0.0,
                _ => false,
            };
            let format = cells
                .styles()
                .get(style)
                .and_then(|it| it.number_format.as_ref());
            let format = formats.get(format.map_or("", |it| &it.format_code), budget)?;
            let cell = match has_formula.next() == Some(true) && is_placeholder {
                true => Cell::uncalculated(),
                false => Cell::of(&value, &format),
            };
            sheet.put(found.get_position(), cell, budget)?;
        }
        workbook.sheets.push(sheet);
    }
    Ok(())
}

/// calamine copies a format's code and a font's name into each style that uses them.
fn check_styles(archive: &mut Archive<'_>, mut budget: Budget) -> Result<(), String> {
    let is_styles = |name: &str| name.to_lowercase().ends_with("styles.xml");
    let names = archive.file_names().enumerate();
    let files = names.filter(|(_, name)| name.as_ref().is_ok_and(|it| is_styles(it)));
    let (mut styles, mut longest) = (0, 0);
    for file in files.map(|(index, _)| index).collect::<Vec<_>>() {
        walk(archive, file, |node| {
            let text = match node {
                Node::Start("numFmt", format) => format.get("formatCode"),
                Node::Start("name", font) => font.get("val"),
                _ => None,
            };
            longest = longest.max(text.map_or(0, |text| text.len()));
            styles += u64::from(matches!(node, Node::Start("xf", _)));
            Ok(())
        })?;
    }
    let fits = longest <= STYLE_TEXT_BYTES_MAX
        && budget
            .spend(styles * (STYLE_BYTES + longest as u64))
            .is_ok();
    let reason = "the workbook has too many or too long cell styles: copy the table into a new one";
    fits.then_some(()).ok_or_else(|| reason.to_owned())
}

/// The type and the path of each file that `path` refers to, by the ID of the reference.
fn relationships(
    archive: &mut Archive<'_>,
    path: &str,
) -> Result<BTreeMap<String, (String, String)>, String> {
    let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let file = find(archive, &format!("{folder}_rels/{name}.rels"))?;
    let mut found = BTreeMap::new();
    walk(archive, file, |node| {
        if let Node::Start("Relationship", link) = node {
            let [id, kind, target] =
                ["Id", "Type", "Target"].map(|name| link.get(name).unwrap_or_default());
            let target = match target.strip_prefix('/') {
                Some(absolute) => absolute.to_owned(),
                None if target.starts_with(folder) => target,
                None => format!("{folder}{target}"),
            };
            found.insert(id, (kind, target));
        }
        Ok(())
    })?;
    Ok(found)
}

fn contents(archive: &mut Archive<'_>) -> Result<Contents, String> {
    let mut roots = relationships(archive, "").unwrap_or_default().into_values();
    let main = roots.find(|(kind, _)| kind.ends_with("/officeDocument"));
    let main = main.map_or_else(|| "xl/workbook.xml".to_owned(), |(_, path)| path);
    // Excel takes no longer path, and each sheet gets a copy of its folder.
    if main.len() > 255 || main.ends_with(".bin") {
        return Err(unreadable("its format is not supported"));
    }
    let mut links = relationships(archive, &main)?;
    let mut contents = Contents::default();
    let file = find(archive, &main)?;
    walk(archive, file, |node| {
        match node {
            Node::Start("sheet", sheet) => {
                let link = sheet.get("id").and_then(|id| links.remove(&id));
                let path = link.map(|(_, path)| path);
                contents.paths.extend(sheet.get("name").zip(path));
            }
            Node::Start("calcPr", options) => {
                contents.needs_calculation = options.is_set("fullCalcOnLoad");
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(contents)
}

/// Reads the hidden and the merged parts of a sheet. Returns for each cell, in the file's order, whether it has a formula.
fn outline(
    archive: &mut Archive<'_>,
    file: usize,
    sheet: &mut Sheet,
    budget: &mut Budget,
) -> Result<Vec<bool>, String> {
    let (mut has_formula, mut is_in_cell, mut line) = (Vec::new(), false, 0_u32);
    walk(archive, file, |node| {
        match node {
            Node::Start("c", _) => {
                has_formula.push(false);
                is_in_cell = true;
            }
            Node::End("c") => is_in_cell = false,
            Node::Start("f", _) if is_in_cell => {
                has_formula.pop();
                has_formula.push(true);
            }
            Node::Start("row", row) => {
                line = row.number("r")?.unwrap_or(line.saturating_add(1));
                if row.is_set("hidden") || row.number::<f64>("ht") == Ok(Some(0.0)) {
                    budget.spend(size_of::<u64>() as u64)?;
                    sheet.hide_row(line.saturating_sub(1));
                }
            }
            Node::Start("col", columns)
                if columns.is_set("hidden") || columns.number::<f64>("width") == Ok(Some(0.0)) =>
            {
                let first: u32 = columns.number("min")?.unwrap_or(1);
                let last = columns.number("max")?.unwrap_or(first);
                sheet.hide_columns(first.saturating_sub(1), last.saturating_sub(1));
            }
            Node::Start("mergeCell", merged) => {
                let area = merged.get("ref").and_then(|range| area(&range));
                sheet.merge(
                    area.ok_or_else(|| unreadable("a merged range is invalid"))?,
                    budget,
                )?;
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(has_formula)
}

/// Parses a range such as `D2:D4`.
fn area(range: &str) -> Option<Dimensions> {
    let position = |address: &str| {
        let address = address.replace('$', "");
        let (letters, line) = address.split_at(address.find(|it: char| it.is_ascii_digit())?);
        let column = letters.chars().try_fold(0_u32, |column, letter| {
            column
                .checked_mul(26)?
                .checked_add(letter.to_digit(36)? - 9)
        })?;
        Some((
            line.parse::<u32>().ok()?.checked_sub(1)?,
            column.checked_sub(1)?,
        ))
    };
    let (start, end) = range.split_once(':').unwrap_or((range, range));
    Some(Dimensions::new(position(start)?, position(end)?))
}

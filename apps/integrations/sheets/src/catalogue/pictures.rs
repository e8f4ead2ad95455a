//! Matches the names of picture files with lots.

use std::collections::BTreeMap;

use app_rules::auctions::saleroom::label_key;
use unicode_normalization::UnicodeNormalization;

/// The endings of picture files. Formats that the grid rejects are among them, so that the user learns the reason.
pub const EXTENSIONS: [&str; 11] = [
    "jpg", "jpeg", "png", "webp", "heic", "heif", "avif", "gif", "tif", "tiff", "bmp",
];

/// A file name without the differences between operating systems.
#[must_use]
pub fn folded(name: &str) -> String {
    name.trim().nfc().flat_map(char::to_lowercase).collect()
}

#[must_use]
pub fn is_url(cell: &str) -> bool {
    let scheme = cell
        .split_once("://")
        .map(|(scheme, _)| scheme.to_lowercase());
    matches!(scheme.as_deref(), Some("http" | "https"))
}

/// Each name in a cell, with the file that `find` returns for it. A comma separates names, unless a file has it in its name.
pub fn files_in<File>(
    cell: &str,
    mut find: impl FnMut(&str) -> Option<File>,
) -> Vec<(&str, Option<File>)> {
    let mut files = Vec::new();
    for part in cell.split([';', '|', '\n']).map(str::trim) {
        let last = part.rsplit(['/', '\\']).next().unwrap_or(part);
        match last.contains(',').then(|| find(part)).flatten() {
            Some(file) => files.push((part, Some(file))),
            None => {
                let names = part
                    .split(',')
                    .map(str::trim)
                    .filter(|name| !name.is_empty());
                files.extend(names.map(|name| (name, find(name))));
            }
        }
    }
    files
}

/// `Lot 012a` is `12a`.
fn number(text: &str) -> String {
    let text = folded(text);
    let text = text.strip_prefix("lot").unwrap_or(&text);
    label_key(text.trim_start_matches([' ', '_', '-']))
}

/// The files that are named after each lot, in their order: `12.jpg`, `12_2.jpg`, `12-3.png`, `Lot 012 (4).JPG`. Also returns the
/// other pictures. `files` has [`folded`] names.
pub fn by_number<File: Ord>(
    files: BTreeMap<String, File>,
    labels: &[&str],
) -> (Vec<Vec<File>>, Vec<File>) {
    let places = labels.iter().map(|label| number(label)).zip(0_usize..);
    let places: BTreeMap<String, usize> = places.collect();
    let (mut found, mut others) = (Vec::new(), Vec::new());
    for (name, file) in files {
        let parts = name.rsplit_once('.');
        let Some((stem, _)) = parts.filter(|(_, ending)| EXTENSIONS.contains(ending)) else {
            continue;
        };
        let counted = || {
            let counted = stem.trim_end_matches(')');
            let (lot, count) = counted.rsplit_once(['_', '-', '.', ' ', '('])?;
            Some((*places.get(&number(lot))?, count.parse::<u32>().ok()?))
        };
        // `label_key` ignores spaces, but `12 3.jpg` is the third picture of lot 12.
        let whole = places.get(&number(stem)).map(|place| (*place, 0));
        let counted_first = counted().filter(|_| stem.contains(' '));
        match counted_first.or(whole).or_else(counted) {
            Some(order) => found.push((order, file)),
            None => others.push(file),
        }
    }
    found.sort();
    let mut of_lots: Vec<Vec<File>> = labels.iter().map(|_| Vec::new()).collect();
    for ((place, _), file) in found {
        of_lots[place].push(file);
    }
    (of_lots, others)
}

//! Finds the files of a lot's pictures, regardless of case and path style.
//!
//! Names are matched with the folders' listings, so that a table, which may be a consignor's, cannot reach a file outside them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use sheets::catalogue::pictures::{self, EXTENSIONS, folded};

/// The most components of a path that are matched, counted from its end.
const FOLDERS_DEEP_MAX: usize = 8;

/// A folder's entries, by [`folded`] names.
type Listing = BTreeMap<String, PathBuf>;

fn list(folder: &Path) -> Listing {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let named = entries.map(|entry| (folded(&entry.file_name().to_string_lossy()), entry.path()));
    named.filter(|(name, _)| !name.starts_with('.')).collect()
}

pub(super) struct PictureFolders {
    roots: Vec<PathBuf>,
    listed: BTreeMap<PathBuf, Listing>,
}

impl PictureFolders {
    pub(super) const fn new(roots: Vec<PathBuf>) -> Self {
        let listed = BTreeMap::new();
        Self { roots, listed }
    }

    fn resolve(&mut self, root: PathBuf, parts: &[String]) -> Option<PathBuf> {
        let found = parts.iter().try_fold(root, |folder, part| {
            let listing = self.listed.entry(folder);
            let listing = listing.or_insert_with_key(|folder| list(folder));
            let with_extension = |extension| listing.get(&format!("{part}.{extension}"));
            let found = listing.get(part);
            found
                .or_else(|| EXTENSIONS.iter().find_map(with_extension))
                .cloned()
        });
        found.filter(|path| path.is_file())
    }

    /// Finds a named file. For a path from another computer, the longest suffix that exists here is used.
    pub(super) fn find(&mut self, name: &str) -> Option<PathBuf> {
        let parts: Vec<String> = name.split(['/', '\\']).map(folded).collect();
        (parts.len().saturating_sub(FOLDERS_DEEP_MAX)..parts.len()).find_map(|first| {
            let mut roots = self.roots.clone().into_iter();
            roots.find_map(|root| self.resolve(root, &parts[first..]))
        })
    }
}

/// The pictures of a folder that are named after each of these lots, and the other pictures.
pub(super) fn by_number(folder: &Path, labels: &[&str]) -> (Vec<Vec<PathBuf>>, Vec<PathBuf>) {
    pictures::by_number(list(folder), labels)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder_with(names: &[&str]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().expect("temporary directory");
        for name in names {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(path, "").expect("written");
        }
        folder
    }

    #[test]
    fn file_lookup_tolerates_spelling_variants_and_stays_inside_the_folders() {
        let folder = folder_with(&["sale/Fotos/Krug.JPG", "sale/Ko\u{308}ln.png", "private.jpg"]);
        let sale = folder.path().join("sale");
        let mut folders = PictureFolders::new(vec![sale.clone()]);
        for name in [
            "fotos/krug.jpg",
            r"C:\Users\Eva\FOTOS\Krug.jpg",
            "./Fotos/Krug",
        ] {
            assert_eq!(
                folders.find(name),
                Some(sale.join("Fotos/Krug.JPG")),
                "{name}"
            );
        }
        assert!(folders.find("KÖLN.png").is_some());
        let private = folder.path().join("private.jpg");
        for name in [
            "../private.jpg",
            private.to_str().expect("plain"),
            "Fotos",
            "",
        ] {
            assert_eq!(folders.find(name), None, "{name}");
        }
    }

    #[test]
    fn numbered_files_are_assigned_to_their_lots_in_order() {
        let twelve = ["12.jpg", "Lot 012 (2).JPG", "12-3.png", "12_10.jpg"];
        let rest = ["12A_1.jpg", "12-1.jpg", "120.jpg", "._12.jpg", "12.txt"];
        let folder = folder_with(&[&twelve[..], &rest].concat());
        let paths = |names: &[&str]| -> Vec<_> {
            names.iter().map(|name| folder.path().join(name)).collect()
        };
        let (found, others) = by_number(folder.path(), &["12", "12a", "12-1", "1"]);
        let expected = [&twelve[..], &rest[..1], &rest[1..2], &[]].map(paths);
        assert_eq!(found, expected);
        assert_eq!(others, paths(&["120.jpg"]));

        let names = ["0_1.png", "1 1.png", "Lot 11.png"];
        let folder = folder_with(&names);
        let expected = names.map(|name| vec![folder.path().join(name)]);
        assert_eq!(by_number(folder.path(), &["0", "1", "11"]).0, expected);
    }
}

//! The routes in the sources of the gateway and the applications, and those that `/openapi.json` describes.

use std::collections::BTreeSet;
use std::path::Path;

use app_api::CALLS;
use gateway::calls::Call;
use serde_json::Value;

use super::document::Document;

/// The paths in a file's calls of `.route(`.
fn routes_in(source: &str) -> Vec<String> {
    source
        .split(".route(")
        .skip(1)
        .filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next())
        // Other text that looks like a call, such as a test's.
        .filter(|address| address.starts_with('/'))
        .map(|address| address.replace("{*", "{"))
        .collect()
}

/// The paths of the pages.
pub(super) fn pages() -> Vec<String> {
    let pages: Vec<Value> =
        serde_json::from_str(crate::harness::web_files().text("pages.json")).expect("JSON");
    let addresses = pages.iter().filter_map(|page| page["at"].as_str());
    addresses.map(str::to_owned).collect()
}

fn routes_under(folder: &Path, found: &mut BTreeSet<String>) {
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            routes_under(&path, found);
            continue;
        }
        if path.extension().is_none_or(|ending| ending != "rs") {
            continue;
        }
        let source = std::fs::read_to_string(&path).expect("a source file");
        found.extend(routes_in(&source));
    }
}

/// The descriptions of admin routes are generated from their table.
fn without_admin_routes<'a>(paths: impl Iterator<Item = &'a String>) -> BTreeSet<String> {
    paths
        .filter(|path| !path.starts_with("/admin/v1/"))
        .cloned()
        .collect()
}

const GATEWAY: &str = "../../gateway/src";

fn routes_of(folders: &[&str], calls: &[Call]) -> BTreeSet<String> {
    let mut routes = BTreeSet::new();
    for folder in folders {
        routes_under(
            &Path::new(env!("CARGO_MANIFEST_DIR")).join(folder),
            &mut routes,
        );
    }
    routes.extend(calls.iter().flat_map(Call::paths).map(str::to_owned));
    routes.insert("/v1/units/{unit}/{entity}/{entity_id}/{name}".to_owned());
    routes.insert("/v1/units/{unit}/{entity}/{name}".to_owned());
    routes
}

#[test]
fn the_platforms_document_describes_exactly_its_routes() {
    let document: Value =
        serde_json::from_str(crate::harness::files_in("../../web").text("openapi.json"))
            .expect("JSON");
    let described = document["paths"].as_object().expect("paths").keys();
    assert_eq!(
        without_admin_routes(described),
        routes_of(&[GATEWAY], &gateway::PLATFORM_CALLS)
    );
}

#[test]
fn every_route_is_described_and_every_description_has_a_route() {
    let mut routes = routes_of(&[GATEWAY, "src", "core/src"], &CALLS);
    routes.extend(pages());
    // One route per ticket format.
    routes.extend(
        ["qr", "pdf", "ics", "pkpass", "google-wallet"]
            .map(|format| format!("/v1/me/tickets/{{ticket_id}}/{format}")),
    );
    assert!(routes.contains("/v1/events/{id}/holds"), "{routes:?}");
    let document = Document::read(crate::harness::web_files().text("openapi.json"));
    let described = without_admin_routes(document.map("/paths").keys());
    let undescribed: Vec<_> = routes.difference(&described).collect();
    let gone: Vec<_> = described.difference(&routes).collect();
    assert!(
        undescribed.is_empty() && gone.is_empty(),
        "describe {undescribed:?} in apps/api/documents/openapi.json; no route leads to {gone:?}"
    );
}

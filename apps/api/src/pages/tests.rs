//! Invariants of all pages and files, and consistency between the JavaScript client and the API descriptions.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use app_api_core::protocol::codes::ERROR_CODES;
use gateway::pages::file::gzip;
use gateway::pages::folder::CONSOLE;
use gateway::{ErrorCode, WebFiles};

use super::*;
use crate::calls::domain_codes;

static FOLDER: LazyLock<WebFiles> = LazyLock::new(|| {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |folder| WebFiles::read(&root.join(folder)).expect("the pages");
    read("../../web").with(read("../web"))
});
static PAGES: LazyLock<Arc<Pages>> = LazyLock::new(|| pages_of(&BrandingSettings::default()));
static SITE: LazyLock<Arc<Site>> = LazyLock::new(|| PAGES.site());

fn named(name: &str) -> &'static str {
    let text = FOLDER.text(name);
    assert!(!text.is_empty(), "{name} is not in the folder");
    text
}

fn pages_of(house: &BrandingSettings) -> Arc<Pages> {
    Pages::new(&FOLDER, None, "Europe/Berlin".to_owned(), house, None)
}

fn served<'site>(site: &'site Site, name: &str, owner: Option<&str>) -> &'site str {
    std::str::from_utf8(&site.file(name, owner).expect("served").bytes).expect("text")
}

/// Each page that has the shell, with its complete HTML.
fn rendered_pages() -> impl Iterator<Item = (&'static site::Page, &'static str)> {
    let pages = SITE.pages.iter().filter(|page| !page.inline);
    pages.map(|page| (page, served(&SITE, &page.main, None)))
}

/// Checks that amounts formatted for each locale parse back to the same value.
const ROUND_TRIP_SCRIPT: &str = r#"
    const { default: { currencyFormat, typed, withoutSign } } = await import("data:text/javascript," + encodeURIComponent(process.argv[1]));
    const wrong = [];
    const expect = (text, digits, locale, right) => {
      const read = typed(text, digits, locale);
      if (read !== right) wrong.push([locale, text, read, right]);
    };
    const parts = ["integer", "group", "decimal", "fraction"];
    for (const locale of "ar-EG bn de de-CH en en-IN es fa fr ja mr pt-PT ru".split(" ")) {
      for (const [currency, digits, amounts] of [
        ["EUR", 2, ["0.50", "35.20", "1250.00", "1234567.89"]],
        ["HUF", 2, ["1250.50"]],
        ["JPY", 0, ["5", "35200", "1234567"]],
        ["KWD", 3, ["0.500", "35.200", "35200.000", "1250.500"]],
      ]) {
        for (const amount of amounts) {
          const shown = currencyFormat({ amount, currency }, locale).formatToParts(amount);
          const text = shown.filter(({ type }) => parts.includes(type)).map(({ value }) => value).join("");
          expect(text, digits, locale, amount);
          expect(amount, digits, locale, amount);
        }
      }
    }
    for (const [text, digits, locale, right, currency] of [
      ["35,200", 3, "en", null], ["35,200", 3, "de", "35.200"], ["12,50", 0, "de", null],
      ["1.250", 2, "en", null], ["1.250", 2, "de", "1250.00"], ["1,250", 2, "en", "1250.00"],
      ["１，２００", 0, "ja", "1200"], ["1,2,3", 2, "en", null], ["$5", 2, "en", null], ["-5", 2, "en", null],
      ["€4100", 2, "en", "4100.00", "EUR"], ["4.100,50 €", 2, "de", "4100.50", "EUR"], ["eur 4100", 2, "fr", "4100.00", "EUR"],
      ["4 100 ₽", 2, "ru", "4100.00", "RUB"], ["$5", 2, "en", null, "EUR"], ["€", 2, "en", null, "EUR"],
      ["5.", 2, "en", null], ["", 2, "en", null],
    ]) expect(currency ? withoutSign(text, currency, locale) : text, digits, locale, right);
    console.log(JSON.stringify(wrong));
"#;

#[test]
fn a_formatted_amount_parses_back_to_the_same_amount() {
    let source = bundle::bundle("money.js", &|name| match name {
        "language.js" => "export const locale = 'en';\nexport const t = String;",
        _ => named(name),
    })
    .script(str::to_owned)
        + "export default $money;";
    let node = std::process::Command::new("node")
        .args(["--input-type=module", "--eval", ROUND_TRIP_SCRIPT, &source])
        .output();
    let Ok(output) = node else {
        test_support::skip!("the pages' parsing of amounts, because there is no Node.js");
        return;
    };
    let wrong = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(wrong.trim(), "[]", "{errors}");
}

#[test]
fn only_the_files_of_the_folder_are_served() {
    for name in [
        "",
        "..",
        "../Cargo.toml",
        "STYLE.CSS",
        "style.css ",
        "shell.html",
        "languages",
    ] {
        let response = PAGES.file(name, &HeaderMap::new(), None);
        assert_eq!(response.status(), StatusCode::NOT_FOUND, "{name}");
    }
}

#[test]
fn the_descriptions_and_the_client_know_every_code() {
    // The released order has the applications' codes after the first four.
    let (first, rest) = ErrorCode::PLATFORM.split_at(4);
    let codes = [first, &ERROR_CODES, rest].concat();
    let codes: Vec<_> = codes.into_iter().map(ErrorCode::as_str).collect();
    // The codes of declared domains come last. The client has no special handling for them.
    let described_codes = [&codes[..], &domain_codes()].concat();
    for name in ["openapi.json", "asyncapi.json"] {
        let document: serde_json::Value = serde_json::from_str(named(name)).expect("JSON");
        let described = &document["components"]["schemas"]["Code"]["enum"];
        assert_eq!(described, &serde_json::json!(described_codes), "{name}");
    }
    // The client's own codes come after the gateway's.
    let script = between(named("spacegrid.js"), "const CLASSES = {\n", "};");
    let classes = script
        .lines()
        .filter_map(|line| line.trim().split_once(": "));
    let known: Vec<&str> = classes.map(|(code, _)| code).collect();
    assert_eq!(
        known,
        [&codes[..], &["deadline_exceeded", "aborted"]].concat()
    );
    let types = between(named("spacegrid.d.ts"), "export type Code =\n", ";");
    let typed: Vec<&str> = types.split('"').skip(1).step_by(2).collect();
    let own = ["deadline_exceeded", "too_many_requests", "aborted"];
    assert_eq!(typed, [&codes[..], &own].concat());
}

#[test]
fn the_type_declarations_name_the_clients_exports() {
    let exports = |name: &str| -> BTreeSet<&'static str> {
        let lines = named(name).lines();
        lines
            .filter_map(|line| line.strip_prefix("export "))
            .filter(|line| !line.starts_with("interface ") && !line.starts_with("type "))
            .map(|line| {
                line.split([' ', '(', '{', ':', '='])
                    .filter(|word| !word.is_empty())
            })
            .map(|mut words| words.nth(1).expect("a name"))
            .collect()
    };
    let exported = exports("spacegrid.js");
    assert!(exported.contains("Spacegrid") && exported.contains("errorOf"));
    assert_eq!(exports("spacegrid.d.ts"), exported);
    let script = between(named("spacegrid.js"), "const CLASSES = {\n", "};");
    for (code, class) in script
        .lines()
        .filter_map(|line| line.trim().split_once(": "))
    {
        assert!(
            exported.contains(class.trim_end_matches(',')),
            "{code}: {class}"
        );
    }
}

fn between<'text>(text: &'text str, from: &str, to: &str) -> &'text str {
    let (_, rest) = text.split_once(from).expect("its beginning");
    rest.split_once(to).expect("its end").0
}

#[test]
fn every_page_is_in_the_table() {
    let there = FOLDER.names().filter(|name| name.ends_with(".html"));
    let listed = SITE.pages.iter().map(|page| page.main.as_str());
    assert_eq!(
        there.collect::<BTreeSet<_>>(),
        listed
            .chain(["shell.html", "console/index.html"])
            .chain(site::FRAGMENTS.map(|(_, name)| name))
            .collect()
    );
}

#[test]
fn a_page_is_the_shell_around_its_own_part() {
    for (page, html) in rendered_pages() {
        let name = &page.main;
        assert!(!html.contains("{{"), "{name} has an unfilled placeholder");
        for once in [
            "<!doctype html>\n<html lang=\"en\" data-time-zone=\"Europe/Berlin\"",
            &format!("<title>{} · Spacegrid</title>\n", page.title),
            &format!("src=\"/web/{}?v=", page.script),
            "<p id=\"connection\" class=\"banner\" role=\"status\" hidden></p>\n",
            "<main id=\"main\"",
            "</main>\n<footer",
        ] {
            assert_eq!(html.matches(once).count(), 1, "{name}: {once}");
        }
        let script = served(&SITE, &page.script, None);
        assert_eq!(script.matches("\nconst $page = ").count(), 1, "{name}");
        assert!(!script.contains("\nimport ") && !script.contains("\nexport "));
    }
}

#[test]
fn the_operators_branding_is_applied_and_escaped() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let logo_file = folder.path().join("mask.svg");
    let house = BrandingSettings {
        name: "<Tom> & \"{{main}}\"".to_owned(),
        colour: Some("#8a1538".to_owned().try_into().expect("a colour")),
        logo_file: Some(logo_file.clone()),
        terms_url: Some("https://house.example/terms?a&b".to_owned()),
        ..BrandingSettings::default()
    };
    let without = pages_of(&house).site();
    assert!(!served(&without, "index.html", None).contains("<img class=\"logo\""));
    std::fs::write(logo_file, "<svg/>").expect("written");
    let site = pages_of(&house).site();
    let page = served(&site, "index.html", None);
    for there in [
        " · &lt;Tom&gt; &amp; &quot;&#123;&#123;main}}&quot;</title>",
        "href=\"https://house.example/terms?a&amp;b\">Terms<",
        "<img class=\"logo\" src=\"/web/logo.svg?v=",
        "rel=\"icon\" href=\"/web/logo.svg?v=",
    ] {
        assert!(page.contains(there), "{there}");
    }
    assert!(!page.contains("Imprint") && !page.contains("Spacegrid"));
    assert_eq!(served(&site, "logo.svg", None), "<svg/>");
    let style = served(&site, "style.css", Some("index"));
    assert!(style.contains("--accent: #8a1538") && style.contains("--accent: #d196a8"));
}

#[test]
fn pages_obey_their_content_security_policy() {
    for (page, text) in rendered_pages() {
        let name = &page.main;
        for forbidden in [
            " style=",
            " onclick=",
            "<style",
            "javascript:",
            "src=\"http",
        ] {
            assert!(!text.contains(forbidden), "{name} has {forbidden}");
        }
        for script in text.split("<script").skip(1) {
            assert!(script.starts_with(" type=\"module\" src=\"/web/"), "{name}");
            assert!(script.contains("></script>"), "{name} has a script inside");
        }
    }
}

#[test]
fn linked_files_are_served_and_versioned_ones_are_immutable() {
    for (page, text) in rendered_pages() {
        let mut count = 0;
        let script = served(&SITE, &page.script, None);
        let chunks = script
            .lines()
            .filter(|line| line.starts_with("load: async"));
        let linking = [text].into_iter().chain(chunks);
        for rest in linking.flat_map(|text| text.split("/web/").skip(1)) {
            let address = rest.split(['"', ' ', '<']).next().unwrap_or_default();
            let (name, version) = address.split_once("?v=").unwrap_or((address, ""));
            let response = PAGES.file(name, &HeaderMap::new(), Some(version));
            assert_eq!(
                response.status(),
                StatusCode::OK,
                "{} wants {name}",
                page.main
            );
            let caching = response.headers()[header::CACHE_CONTROL].to_str();
            let is_immutable = caching.expect("text").contains("immutable");
            assert_eq!(is_immutable, !version.is_empty(), "{address}");
            count += usize::from(is_immutable);
        }
        assert!(count >= 3, "{}: script, style and icon", page.main);
    }
}

/// `scripts/lint` checks that language files have no unused entries.
#[test]
fn every_sentence_reaches_a_page_and_no_page_gets_them_all() {
    let name = "languages/de.json";
    let all = &SITE.languages()[name];
    let mut unserved: BTreeSet<&String> = all.keys().collect();
    for page in &SITE.pages {
        let own = served(&SITE, name, page.main.strip_suffix(".html"));
        let own: sentences::Language = serde_json::from_str(own).expect("JSON");
        assert!(own.contains_key(&page.title) && own.len() < all.len() * 2 / 3);
        unserved.retain(|sentence| !own.contains_key(*sentence));
    }
    assert!(unserved.is_empty(), "{unserved:#?}");
    let of_another_build = served(&SITE, name, Some("gone"));
    assert_eq!(of_another_build, named(name));
}

#[test]
fn a_page_preloads_the_translations_for_the_browsers_language() {
    for (named, wanted) in [
        ("pt-BR,de-AT;q=0.9,en;q=0.8", Some("de")),
        ("en-GB,de;q=0.9", None),
        ("../pages,*", None),
    ] {
        let request = [(header::ACCEPT_LANGUAGE, HeaderValue::from_static(named))];
        let link = translations_preload(&SITE, "index.html", &request.into_iter().collect());
        let link = link.as_ref().map(|link| link.to_str().expect("text"));
        let address = link.map(|link| between(link, "<", ">"));
        assert_eq!(address.map(|it| between(it, "languages/", ".")), wanted);
        assert!(address.is_none_or(|it| served(&SITE, "index.html", None).contains(it)));
    }
}

/// Gzipped size budgets in kB, for English and for the largest language. On slow 3G, 5 kB take a tenth of a second.
const FIRST_LOADS_MAX: [(&str, usize, usize); 2] = [("index", 51, 63), ("event", 75, 95)];

#[test]
fn the_most_visited_pages_stay_within_their_size_budgets() {
    for (owner, english_max, any_max) in FIRST_LOADS_MAX {
        let weight = |name: &str| {
            let text = served(&SITE, name, Some(owner));
            gzip(text.as_bytes()).map_or(text.len(), |gzipped| gzipped.len())
        };
        let main = format!("{owner}.html");
        let page = SITE.pages.iter().find(|page| page.main == main);
        let english = weight(&main) + weight(&page.expect("a page").script) + weight("style.css");
        let sentences = SITE.languages().keys().map(|name| weight(name)).max();
        let any = english + sentences.expect("a language");
        assert!(
            english <= english_max * 1_000 && any <= any_max * 1_000,
            "{owner}: {english} and {any} bytes: move code that is not needed at once into a lazy chunk"
        );
    }
}

#[test]
fn the_waiting_page_is_one_small_file_whose_script_cannot_end_early() {
    let weight = |text: &str| gzip(text.as_bytes()).map_or(text.len(), |gzipped| gzipped.len());
    let page = served(&SITE, waiting::PAGE, None);
    assert_eq!(page.matches("</script").count(), 1);
    assert!(!page.contains("<!--") && !page.contains("stylesheet"));
    let languages = SITE.languages().keys();
    let sentences = languages.map(|name| weight(served(&SITE, name, Some("waiting"))));
    let bytes = weight(page) + sentences.max().expect("a language");
    // With the headers, the marker and the place, a visit must stay below 30 kB.
    assert!(bytes <= 26_000, "{bytes} bytes");
}

/// [`bundle`] supports no other syntax.
#[test]
fn modules_use_only_imports_and_exports_that_can_be_bundled() {
    let bundled = FOLDER.names().filter(|name| !name.starts_with(CONSOLE));
    for module in bundled.filter(|name| name.ends_with(".js")) {
        assert!(!imports_itself(module), "{module} is in an import cycle");
        for line in named(module).lines() {
            if line.starts_with("import") || line.starts_with("export {") {
                assert!(bundle::import_of(line).is_some(), "{module}: {line}");
            }
            for later in line.split("import(").skip(1) {
                named(between(later, "\"./", "\""));
            }
            let declaration = line.strip_prefix("export ");
            let is_plain = declaration.is_none_or(|declaration| {
                ["function ", "async function ", "class ", "const ", "{"]
                    .iter()
                    .any(|kind| declaration.starts_with(kind))
            });
            assert!(is_plain, "{module}: {line}");
        }
    }
}

/// Directly or through other modules.
fn imports_itself(module: &str) -> bool {
    let (mut reached, mut next) = (BTreeSet::new(), vec![module]);
    while let Some(importer) = next.pop() {
        let imported = named(importer).lines().filter_map(bundle::import_of);
        next.extend(
            imported
                .map(|(_, from)| from)
                .filter(|from| reached.insert(*from)),
        );
    }
    reached.contains(module)
}

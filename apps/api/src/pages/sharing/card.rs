//! A page's link preview metadata: title, description, Open Graph, and schema.org as JSON-LD.

use std::fmt::Write;

use serde_json::Value;

use crate::pages::frame::escaped;

/// Messengers and search engines truncate longer descriptions, and every visitor loads the text.
const SUMMARY_CHARS_MAX: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Card {
    pub(super) title: String,
    /// See [`summary`].
    pub(super) description: String,
    /// The picture's ID.
    pub(super) picture: Option<String>,
    pub(super) data: Option<Value>,
}

/// Joins the non-empty parts into one line, truncated to [`SUMMARY_CHARS_MAX`].
pub(super) fn summary(parts: &[Option<&str>]) -> String {
    let parts = parts.iter().flatten().map(|part| part.trim());
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let whole = parts.join(" · ");
    let line = whole.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(SUMMARY_CHARS_MAX) {
        Some((end, _)) => format!("{}…", line[..end].trim_end()),
        None => line,
    }
}

pub(super) fn picture_address(origin: &str, id: &str) -> String {
    format!("{origin}/v1/pictures/{id}")
}

impl Card {
    /// The HTML that replaces the plain page's `<title>` element.
    pub(super) fn head(&self, site_name: &str, origin: &str, address: &str) -> String {
        let url = format!("{origin}{address}");
        let picture = self.picture.as_ref().map(|id| picture_address(origin, id));
        let card_type = picture
            .as_ref()
            .map_or("summary", |_| "summary_large_image");
        let mut head = format!(
            "<title translate=\"no\">{} · {}</title>\n<link rel=\"canonical\" href=\"{}\">",
            escaped(&self.title),
            escaped(site_name),
            escaped(&url)
        );
        for (kind, name, content) in [
            ("name", "description", self.description.as_str()),
            ("property", "og:type", "website"),
            ("property", "og:site_name", site_name),
            ("property", "og:title", self.title.as_str()),
            ("property", "og:description", self.description.as_str()),
            ("property", "og:url", url.as_str()),
            ("property", "og:image", picture.as_deref().unwrap_or("")),
            ("name", "twitter:card", card_type),
        ] {
            if !content.is_empty() {
                let content = escaped(content);
                let _ = write!(head, "\n<meta {kind}=\"{name}\" content=\"{content}\">");
            }
        }
        if let Some(data) = &self.data {
            // Entities are not decoded inside a script element, and only `<` can close it or start a comment.
            let data = data.to_string().replace('<', "\\u003c");
            let _ = write!(
                head,
                "\n<script type=\"application/ld+json\">{data}</script>"
            );
        }
        head
    }
}

/// Replaces a page's `<title>` element with `head`.
pub(super) fn replace_title(page: &str, head: &str) -> Option<String> {
    let (before, rest) = page.split_once("<title>")?;
    let (_, after) = rest.split_once("</title>")?;
    Some([before, head, after].concat())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn names_are_escaped_in_tags_and_structured_data() {
        let name = "\"></title></script><!--<b>&amp;";
        let card = Card {
            title: name.to_owned(),
            description: summary(&[Some(name), None, Some(" "), Some("a\n\nb")]),
            picture: Some(name.to_owned()),
            data: Some(json!({"name": name})),
        };
        let head = card.head(name, "https://a.example", "/event/1");
        let page = replace_title("<head><title>Tickets</title></head>", &head).expect("a title");
        let tags: Vec<_> = page.split('<').skip(1).collect();
        assert_eq!(tags.len(), 15, "{page}");
        assert!(tags[4].ends_with("&amp;amp; · a b\">\n"), "{page}");
        for meta in &tags[4..12] {
            assert_eq!(meta.matches('"').count(), 4, "{meta}");
        }
        let (_, data) = tags[12].split_once('>').expect("the script");
        let data: Value = serde_json::from_str(data).expect("JSON");
        assert_eq!(data["name"], name);
        let long = summary(&[Some(&"я".repeat(999))]);
        assert_eq!(long.chars().count(), SUMMARY_CHARS_MAX + 1);
    }
}

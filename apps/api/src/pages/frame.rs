//! The operator's branding of the pages: name, colours, logo, links and time zone.

use std::fs;
use std::io::{self, Read};
use std::path::Path;

use bytes::Bytes;
use grid_config::BrandingSettings;

/// Kept small because every visitor loads the logo.
const LOGO_BYTES_MAX: u64 = 256 << 10;

#[derive(Debug)]
pub(super) struct Frame {
    time_zone: String,
    branding: BrandingSettings,
    /// The logo's served file name and its content.
    pub(super) logo: Option<(&'static str, Bytes)>,
}

impl Frame {
    /// An unusable logo causes only a warning, so that the gateway still starts.
    pub(super) fn new(time_zone: String, branding: &BrandingSettings) -> Self {
        let logo = branding.logo_file.as_deref().and_then(|path| {
            let warn = |error: &io::Error| {
                let file = path.display();
                tracing::warn!(%file, %error, "the pages have no logo: correct gateway.house.logo_file and start again");
            };
            read_logo(path).inspect_err(warn).ok()
        });
        Self {
            time_zone,
            branding: branding.clone(),
            logo,
        }
    }

    /// The HTML-escaped values of the placeholders in `shell.html`. Links that are not configured are omitted.
    pub(super) fn placeholders(&self) -> impl Iterator<Item = (&'static str, String)> {
        let branding = &self.branding;
        let placeholders = [
            ("time_zone", Some(self.time_zone.as_str())),
            ("house", Some(branding.name.trim())),
            ("terms_url", branding.terms_url.as_deref()),
            ("privacy_url", branding.privacy_url.as_deref()),
            ("imprint_url", branding.imprint_url.as_deref()),
            ("help_url", branding.help_url.as_deref()),
            ("showcase_url", branding.showcase_url.as_deref()),
        ];
        let placeholders = placeholders.into_iter();
        placeholders.filter_map(|(name, text)| Some((name, escaped(text?))))
    }

    /// The web app manifest. iOS offers push only to a site that was added to the home screen with `display: standalone`.
    pub(super) fn manifest(&self, icon: &str) -> String {
        let manifest = serde_json::json!({
            "id": "/",
            "name": self.branding.name.trim(),
            "start_url": "/",
            "scope": "/",
            "display": "standalone",
            "icons": [{"src": icon, "sizes": "any"}],
        });
        manifest.to_string()
    }

    /// The CSS rules for the operator's colours, to be appended to the pages' styles.
    pub(super) fn style(&self) -> String {
        let colours = [
            ("light", self.branding.colour),
            ("dark", self.branding.dark_theme_colour()),
        ];
        let rules = colours.into_iter().filter_map(|(scheme, colour)| {
            let rule = format!(":root {{ --accent: {}; }}", colour?);
            Some(format!(
                "@media (prefers-color-scheme: {scheme}) {{ {rule} }}\n"
            ))
        });
        rules.collect()
    }
}

fn read_logo(path: &Path) -> io::Result<(&'static str, Bytes)> {
    let mut bytes = Vec::new();
    let mut file = fs::File::open(path)?.take(LOGO_BYTES_MAX + 1);
    if file.read_to_end(&mut bytes)? as u64 > LOGO_BYTES_MAX {
        let text = format!("it may have {LOGO_BYTES_MAX} bytes at most");
        return Err(io::Error::other(text));
    }
    let is_png = path.extension().is_some_and(|ending| ending == "png");
    Ok((if is_png { "logo.png" } else { "logo.svg" }, bytes.into()))
}

/// Escapes text for HTML. Opening braces are escaped too, because they mark placeholders in `shell.html`.
pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
        .replace('{', "&#123;")
}

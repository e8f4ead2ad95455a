//! Branding of the pages: the section `[gateway.branding]`, also named `[gateway.house]`.

use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::settings::is_gateway_url;

const NAME_CHARS_MAX: usize = 60;

/// The minimum contrast between text and background, by WCAG 2.2 level AA.
const CONTRAST_MIN: f64 = 4.5;
/// The darkest background next to the brand colour in the light theme.
const LIGHT_BACKGROUND: Colour = Colour([0xf6, 0xf6, 0xf9]);
/// The lightest background next to the brand colour in the dark theme.
const DARK_BACKGROUND: Colour = Colour([0x1a, 0x1c, 0x25]);

/// A colour, written `#3730a3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Colour([u8; 3]);

impl TryFrom<String> for Colour {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let digits = text.strip_prefix('#').filter(|digits| {
            digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
        });
        let number = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let [_, red, green, blue] = number
            .ok_or("write a colour as # and six hexadecimal digits, such as #3730a3")?
            .to_be_bytes();
        Ok(Self([red, green, blue]))
    }
}

impl From<Colour> for String {
    fn from(colour: Colour) -> Self {
        colour.to_string()
    }
}

impl fmt::Display for Colour {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [red, green, blue] = self.0;
        write!(out, "#{red:02x}{green:02x}{blue:02x}")
    }
}

impl Colour {
    fn luminance(self) -> f64 {
        let [red, green, blue] = self.0.map(|channel| match f64::from(channel) / 255.0 {
            channel if channel <= 0.04045 => channel / 12.92,
            channel => ((channel + 0.055) / 1.055).powf(2.4),
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }

    fn is_readable_on(self, background: Self) -> bool {
        let (one, other) = (self.luminance() + 0.05, background.luminance() + 0.05);
        one.max(other) / one.min(other) >= CONTRAST_MIN
    }

    /// Mixes in slightly more than half of white, which makes even black readable in the dark theme.
    fn lightened(self) -> Self {
        Self(self.0.map(|channel| (channel / 2).saturating_add(140)))
    }
}

/// The operator's name, colours, logo and legal links, shown on every page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BrandingSettings {
    /// Shown in the header and in page titles. 1 to 60 characters. Default `Spacegrid`.
    pub name: String,
    /// The colour of buttons and highlights. It must be dark enough for white text. Default: the built-in colour.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub colour: Option<Colour>,
    /// The same for the dark theme. It must be light enough for dark text. Default: a lightened `colour`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub colour_in_dark: Option<Colour>,
    /// An SVG or PNG image, shown beside the name and as the pages' icon. Default: the built-in logo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub logo_file: Option<PathBuf>,
    /// The URL of the terms of sale. The footer links each of these four URLs that is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terms_url: Option<String>,
    /// The URL of the privacy policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub privacy_url: Option<String>,
    /// The URL of the legal notice that identifies the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub imprint_url: Option<String>,
    /// The URL of the help page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub help_url: Option<String>,
    /// The address of the showcase's server, to which the front page links. Only `grid up --showcase` sets it.
    #[serde(skip)]
    pub showcase_url: Option<String>,
}

impl Default for BrandingSettings {
    fn default() -> Self {
        Self {
            name: "Spacegrid".to_owned(),
            colour: None,
            colour_in_dark: None,
            logo_file: None,
            terms_url: None,
            privacy_url: None,
            imprint_url: None,
            help_url: None,
            showcase_url: None,
        }
    }
}

impl BrandingSettings {
    /// The colour for the dark theme, if the operator has set a colour.
    #[must_use]
    pub fn dark_theme_colour(&self) -> Option<Colour> {
        self.colour_in_dark.or(self.colour.map(Colour::lightened))
    }

    /// Former name of [`Self::dark_theme_colour`].
    #[deprecated(note = "renamed to `dark_theme_colour`")]
    #[must_use]
    pub fn dark_screens_colour(&self) -> Option<Colour> {
        self.dark_theme_colour()
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let name = self.name.trim();
        if !(1..=NAME_CHARS_MAX).contains(&name.chars().count()) || name.contains(char::is_control)
        {
            let rule = format!("1 to {NAME_CHARS_MAX} characters in one line");
            return Some(("gateway.house.name", rule));
        }
        for (setting, colour, background, direction) in [
            (
                "gateway.house.colour",
                self.colour,
                LIGHT_BACKGROUND,
                "darker",
            ),
            (
                "gateway.house.colour_in_dark",
                self.colour_in_dark,
                DARK_BACKGROUND,
                "lighter",
            ),
        ] {
            if colour.is_some_and(|colour| !colour.is_readable_on(background)) {
                let rule = format!(
                    "{direction}: text needs a contrast of {CONTRAST_MIN} to 1 between it and {background}"
                );
                return Some((setting, rule));
            }
        }
        let is_picture = |file: &PathBuf| {
            file.extension()
                .is_some_and(|extension| extension == "svg" || extension == "png")
        };
        if !self.logo_file.iter().all(is_picture) {
            let rule = "a file whose name ends in .svg or .png".to_owned();
            return Some(("gateway.house.logo_file", rule));
        }
        let links = [
            ("gateway.house.terms_url", &self.terms_url),
            ("gateway.house.privacy_url", &self.privacy_url),
            ("gateway.house.imprint_url", &self.imprint_url),
            ("gateway.house.help_url", &self.help_url),
        ];
        let (setting, _) = links
            .into_iter()
            .find(|(_, url)| url.as_deref().is_some_and(|url| !is_gateway_url(url)))?;
        Some((setting, "http:// or https:// and a host".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use figment::Figment;
    use figment::providers::{Format, Toml};

    use super::*;

    fn violation_in(text: &str) -> Option<String> {
        match Figment::from(Toml::string(text)).extract::<BrandingSettings>() {
            Ok(branding) => branding
                .violation()
                .map(|(name, rule)| format!("{name} {rule}")),
            Err(error) => Some(error.to_string()),
        }
    }

    #[test]
    fn unreadable_colours_and_invalid_names_logos_and_links_are_rejected() {
        let valid = "name = 'Opéra'\ncolour = '#8A1538'\nlogo_file = 'a.svg'\nterms_url = 'https://a.example/terms'";
        assert_eq!(violation_in(valid), None);
        for (text, expected) in [
            ("name = ' '", "house.name"),
            ("colour = 'red'", "six hexadecimal digits"),
            ("colour = '#+12345'", "six hexadecimal digits"),
            ("colour = '#767676'", "house.colour darker"),
            ("colour_in_dark = '#3730a3'", "colour_in_dark lighter"),
            ("logo_file = 'logo.html'", "logo_file"),
            ("imprint_url = 'javascript:alert(1)'", "imprint_url"),
        ] {
            let violation = violation_in(text).unwrap_or_default();
            assert!(violation.contains(expected), "{text}: {violation}");
        }
    }

    #[test]
    #[expect(deprecated, reason = "the old name is under test")]
    fn the_dark_theme_colour_keeps_its_released_name() {
        let branding = BrandingSettings {
            colour: Some(Colour([0; 3])),
            ..BrandingSettings::default()
        };
        assert_eq!(branding.dark_screens_colour(), Some(Colour([140; 3])));
    }

    #[test]
    fn every_lightened_colour_is_readable_in_the_dark_theme() {
        for channel in 0..=u8::MAX {
            for colour in [[channel, 0, 0], [0, 0, channel], [channel; 3]].map(Colour) {
                assert!(
                    colour.lightened().is_readable_on(DARK_BACKGROUND),
                    "{colour}"
                );
            }
        }
    }
}

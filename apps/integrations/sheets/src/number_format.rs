//! Number formats of spreadsheets, such as `0.0%` or `[$CHF] #,##0.00`, and the text that they give a number.

/// The digits that a spreadsheet keeps of a number.
pub(crate) const DIGITS_MAX: usize = 15;
/// The longest format code that Excel takes, in characters.
const CODE_CHARS_MAX: usize = 255;

/// A parsed format code. The default is `General`.
#[derive(Debug, Default)]
pub(crate) struct NumberFormat {
    /// The parts between semicolons.
    sections: Vec<Section>,
    /// Whether a date in this format has a time of day.
    pub(crate) has_hours: bool,
}

#[derive(Debug, Default)]
struct Section {
    /// A comparison such as `>=` with its operand.
    condition: Option<(String, f64)>,
    /// The text before and after the number.
    prefix: String,
    suffix: String,
    /// The places before the decimal point: whether each shows a leading zero, and the text before it.
    places: Vec<(bool, String)>,
    decimals_min: usize,
    decimals_max: usize,
    has_point: bool,
    /// Whether the format does not prescribe digits, as general, scientific and fraction formats.
    is_general: bool,
    is_percent: bool,
    /// Whether the cell shows thousands or millions.
    is_scaled_down: bool,
}

/// A number as its cell shows it, but with a decimal point and without thousands separators.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FormattedNumber {
    pub(crate) prefix: String,
    /// With the format's zeros, and its text between the digits.
    pub(crate) digits: String,
    /// The same without that text.
    pub(crate) number: String,
    pub(crate) suffix: String,
    /// The number before rounding, if the format rounds it.
    pub(crate) unrounded: Option<String>,
}

impl FormattedNumber {
    /// Puts the format's text around a number.
    pub(crate) fn around(&self, number: &str) -> String {
        let text = format!("{}{number}{}", self.prefix, self.suffix);
        text.trim().to_owned()
    }
}

/// A number with the digits that a spreadsheet keeps.
pub(crate) fn general(value: f64) -> String {
    significant(value).to_string()
}

fn significant(value: f64) -> f64 {
    let rounded = format!("{value:.*e}", DIGITS_MAX - 1).parse();
    rounded.unwrap_or(value)
}

impl NumberFormat {
    pub(crate) fn parse(code: &str) -> Self {
        let mut format = Self::default();
        let mut section = Section::default();
        let mut letters = code.chars().take(CODE_CHARS_MAX).peekable();
        while let Some(letter) = letters.next() {
            match letter {
                ';' => format.sections.push(std::mem::take(&mut section)),
                '"' => section.literal(letters.by_ref().take_while(|it| *it != '"')),
                '\\' => section.literal(letters.next()),
                // Padding, and the character that gives its width.
                '_' | '*' => drop(letters.next()),
                '[' => {
                    let inside: String = letters.by_ref().take_while(|it| *it != ']').collect();
                    section.bracket(&inside);
                }
                'G' | 'g' => {
                    while letters.next_if(|it| "eneralENERAL".contains(*it)).is_some() {}
                    section.is_general = true;
                }
                'E' | 'e' if letters.next_if(|it| matches!(it, '+' | '-')).is_some() => {
                    section.is_general = true;
                }
                '@' => section.is_general = true,
                '/' if letters.peek() == Some(&'?') || section.places.last().is_some() => {
                    while letters.next_if(char::is_ascii_digit).is_some() {}
                    section.is_general = true;
                }
                '0' | '#' | '?' => section.digit(letter == '0'),
                '.' if !section.has_point && section.suffix.is_empty() => section.has_point = true,
                ',' if section.has_number() && section.suffix.is_empty() => {
                    section.is_scaled_down = true;
                }
                _ => {
                    section.is_percent |= letter == '%';
                    format.has_hours |= matches!(letter, 'h' | 'H');
                    section.literal([letter]);
                }
            }
        }
        if !code.is_empty() {
            format.sections.push(section);
        }
        format
    }

    /// `None` if the cell does not show the number, or only its thousands.
    pub(crate) fn show(&self, value: f64) -> Option<FormattedNumber> {
        // The sections for negative numbers and zero hide the meaning, as `(5)` and `-` do, so the first one is used for them too.
        let applies = |section: &&Section| section.applies_to(value);
        match self.sections.iter().find(applies) {
            Some(section) => section.show(value),
            None => Section {
                is_general: true,
                ..Section::default()
            }
            .show(value),
        }
    }
}

impl Section {
    const fn has_number(&self) -> bool {
        self.is_general || !self.places.is_empty() || self.decimals_max > 0
    }

    fn literal(&mut self, text: impl IntoIterator<Item = char>) {
        let mut text = text.into_iter().peekable();
        match self.has_number() {
            true => {
                // The dash of `100.–` stands for the cents, and is no minus sign.
                let ends_in_point =
                    self.has_point && self.decimals_max == 0 && self.suffix.is_empty();
                if ends_in_point && text.peek().is_some_and(|it| "-–—".contains(*it)) {
                    self.suffix.push('.');
                }
                self.suffix.extend(text);
            }
            false => {
                // The point of `Fr. 0` is no decimal point.
                let point = std::mem::take(&mut self.has_point).then_some('.');
                self.prefix.extend(point.into_iter().chain(text));
            }
        }
    }

    /// Reads a currency such as `$CHF-807` or a condition such as `>=100`, and ignores colours.
    fn bracket(&mut self, inside: &str) {
        if let Some(currency) = inside.strip_prefix('$') {
            return self.literal(currency.chars().take_while(|it| *it != '-'));
        }
        let operand = inside.trim_start_matches(['<', '>', '=']);
        let comparison = &inside[..inside.len() - operand.len()];
        if let (false, Ok(operand)) = (comparison.is_empty(), operand.parse()) {
            self.condition = Some((comparison.to_owned(), operand));
        }
    }

    fn digit(&mut self, is_required: bool) {
        // A comma between digits only separates thousands.
        self.is_scaled_down = false;
        let before = std::mem::take(&mut self.suffix);
        if self.has_point {
            self.decimals_max += 1;
            if is_required {
                self.decimals_min = self.decimals_max;
            }
        } else {
            self.places.push((is_required, before));
        }
    }

    fn applies_to(&self, value: f64) -> bool {
        self.condition.as_ref().is_none_or(|(comparison, operand)| {
            (comparison.contains('<') && value < *operand)
                || (comparison.contains('>') && value > *operand)
                || (comparison.contains('=') && value == *operand)
        })
    }

    fn show(&self, value: f64) -> Option<FormattedNumber> {
        if !self.has_number() || self.is_scaled_down {
            return None;
        }
        let value = significant(if self.is_percent {
            value * 100.0
        } else {
            value
        });
        let mut shown = FormattedNumber {
            prefix: self.prefix.clone(),
            digits: value.to_string(),
            number: value.to_string(),
            suffix: self.suffix.clone(),
            unrounded: None,
        };
        if self.is_general || value < 0.0 {
            return Some(shown);
        }
        let decimals = self.decimals_max.min(DIGITS_MAX);
        let factor = 10_f64.powi(decimals as i32);
        let rounded = significant(significant(value * factor).round() / factor);
        let plain = rounded.to_string();
        let (whole, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
        let fraction = match format!("{fraction:0<0$}", self.decimals_min) {
            none if none.is_empty() => none,
            fraction => format!(".{fraction}"),
        };
        shown.unrounded = (rounded != value).then(|| value.to_string());
        shown.digits = self.placed(whole) + &fraction;
        shown.number = format!("{whole}{fraction}");
        Some(shown)
    }

    /// Fills the places from the right. The first place takes all further digits.
    fn placed(&self, whole: &str) -> String {
        let first_required = self.places.iter().position(|(is_required, _)| *is_required);
        let width = first_required.map_or(0, |first| self.places.len() - first);
        let digits = format!("{whole:0>width$}");
        let mut text = String::new();
        for (index, digit) in digits.chars().enumerate() {
            let place = (self.places.len() + index).checked_sub(digits.len());
            if let Some(place) = place.filter(|_| index > 0) {
                text.push_str(&self.places[place].1);
            }
            text.push(digit);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_shown_with_the_zeros_and_the_text_of_its_format() {
        let cases = [
            ("", 0.1 + 0.2, "0.3"),
            ("General", 1250.5, "1250.5"),
            ("General\" CHF\"", 5.0, "5 CHF"),
            ("@", 7.0, "7"),
            ("0%", 0.07, "7%"),
            ("0.000%", 0.08875, "8.875%"),
            ("0\"%\"", 19.0, "19%"),
            ("000", 7.0, "007"),
            ("000", 1234.0, "1234"),
            ("0.00", 1.1, "1.10"),
            ("0.0#", 1.0, "1.0"),
            ("#.##", 0.5, "0.5"),
            ("00\\-00\\-00", 40_506.0, "04-05-06"),
            ("0000\\ 0000", 123_456.0, "0012 3456"),
            ("[$€-407] #,##0", 1200.0, "€ 1200"),
            ("[$$-409]#,##0.00;[Red]\\-[$$-409]#,##0.00", 5.0, "$5.00"),
            ("[$-407]0", 5.0, "5"),
            ("#,##0.00\\ [$CHF-807]", 1200.0, "1200.00 CHF"),
            ("\\C\\H\\F\\ 0", 5.0, "CHF 5"),
            ("#,##0.\\-\\-", 100.0, "100.--"),
            ("Fr. 0", 5.0, "Fr. 5"),
            ("_-* #,##0\\ \"kr\"_-;\\-* #,##0;\"-\";@", 0.0, "0 kr"),
            ("0;(0)", -5.0, "-5"),
            ("0.00E+00", 123_456_789_012.0, "123456789012"),
            ("# ?/?", 12.5, "12.5"),
            ("[>=1000]0\"A\";0\"B\"", 999.0, "999B"),
        ];
        for (code, value, expected) in cases {
            let shown = NumberFormat::parse(code).show(value).expect(code);
            assert_eq!(shown.around(&shown.digits), expected, "{code}");
            assert_eq!(shown.unrounded, None, "{code}");
        }
    }

    #[test]
    fn a_format_that_rounds_or_hides_a_number_is_detected() {
        let shown = NumberFormat::parse("0%").show(0.225).expect("shown");
        assert_eq!(shown.digits, "23");
        assert_eq!(shown.unrounded.as_deref(), Some("22.5"));
        for code in [";;;", "\"on request\"", "#,##0,\"k\"", "0.0,,"] {
            assert_eq!(NumberFormat::parse(code).show(12_000.0), None, "{code}");
        }
    }
}

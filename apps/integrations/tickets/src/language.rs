//! The words on a ticket, and the way seats, dates and amounts are written, in each built-in language.

use jiff::ZonedDateTime;

/// A place in a hall, by the names that the seating plan gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place<'a> {
    Seat {
        section: &'a str,
        row: &'a str,
        seat: &'a str,
    },
    Table {
        section: &'a str,
        table: &'a str,
        seat: &'a str,
    },
    /// Standing places are unnumbered for buyers.
    Standing { section: &'a str },
}

#[derive(Debug, PartialEq, Eq)]
pub struct Language {
    pub(crate) tag: &'static str,
    row: &'static str,
    seat: &'static str,
    table: &'static str,
    standing: &'static str,
    /// From Monday.
    weekdays: [&'static str; 7],
    /// The `strftime` format that follows the weekday.
    date: &'static str,
    decimal: &'static str,
    thousands: &'static str,
    pub(crate) labels: Labels,
    /// The note below the QR code.
    pub(crate) admission: &'static str,
}

/// The field labels of a wallet pass.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Labels {
    pub(crate) ticket: &'static str,
    pub(crate) event: &'static str,
    pub(crate) date: &'static str,
    pub(crate) venue: &'static str,
    pub(crate) seat: &'static str,
    pub(crate) holder: &'static str,
    pub(crate) group: &'static str,
    pub(crate) price: &'static str,
}

#[rustfmt::skip]
static LANGUAGES: [Language; 5] = [
    Language {
        tag: "en",
        row: "row", seat: "seat", table: "table", standing: "standing",
        weekdays: ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"],
        date: ", %-d %B %Y, %H:%M",
        decimal: ".", thousands: ",",
        labels: Labels {
            ticket: "Ticket", event: "Event", date: "Date", venue: "Venue",
            seat: "Seat", holder: "Name", group: "Ticket type", price: "Price",
        },
        admission: "Admits one person, once. Do not share this code: only the first scan is valid.",
    },
    Language {
        tag: "de",
        row: "Reihe", seat: "Platz", table: "Tisch", standing: "Stehplatz",
        weekdays: ["Montag", "Dienstag", "Mittwoch", "Donnerstag", "Freitag", "Samstag", "Sonntag"],
        date: ", %d.%m.%Y, %H:%M Uhr",
        decimal: ",", thousands: ".",
        labels: Labels {
            ticket: "Ticket", event: "Veranstaltung", date: "Datum", venue: "Ort",
            seat: "Platz", holder: "Name", group: "Ticketart", price: "Preis",
        },
        admission: "Gilt für eine Person und einmaligen Einlass. Geben Sie den Code nicht weiter: Nur der erste Scan zählt.",
    },
    Language {
        tag: "es",
        row: "fila", seat: "asiento", table: "mesa", standing: "de pie",
        weekdays: ["Lunes", "Martes", "Miércoles", "Jueves", "Viernes", "Sábado", "Domingo"],
        date: ", %d/%m/%Y, %H:%M",
        decimal: ",", thousands: ".",
        labels: Labels {
            ticket: "Entrada", event: "Evento", date: "Fecha", venue: "Recinto",
            seat: "Localidad", holder: "Nombre", group: "Tipo de entrada", price: "Precio",
        },
        admission: "Válida para una persona y un solo acceso. No comparta este código: solo vale la primera lectura.",
    },
    Language {
        tag: "fr",
        row: "rang", seat: "place", table: "table", standing: "debout",
        weekdays: ["Lundi", "Mardi", "Mercredi", "Jeudi", "Vendredi", "Samedi", "Dimanche"],
        date: " %d/%m/%Y à %H:%M",
        // The built-in font has no narrow no-break space.
        decimal: ",", thousands: "\u{a0}",
        labels: Labels {
            ticket: "Billet", event: "Événement", date: "Date", venue: "Lieu",
            seat: "Place", holder: "Nom", group: "Tarif", price: "Prix",
        },
        admission: "Valable pour une personne et une seule entrée. Ne partagez pas ce code\u{a0}: seul le premier scan est accepté.",
    },
    Language {
        tag: "ru",
        row: "ряд", seat: "место", table: "стол", standing: "стоячее место",
        weekdays: ["Понедельник", "Вторник", "Среда", "Четверг", "Пятница", "Суббота", "Воскресенье"],
        date: ", %d.%m.%Y, %H:%M",
        decimal: ",", thousands: "\u{a0}",
        labels: Labels {
            ticket: "Билет", event: "Мероприятие", date: "Дата", venue: "Площадка",
            seat: "Место", holder: "Имя", group: "Тип билета", price: "Цена",
        },
        admission: "Билет даёт право на однократный проход одного человека. Не передавайте код другим: пройдёт тот, кто предъявит его первым.",
    },
];

impl Language {
    /// The first built-in language among tags such as `de` or `de-AT`, or else English.
    #[must_use]
    pub fn of<'a>(tags: impl IntoIterator<Item = &'a str>) -> &'static Self {
        let built_in = |tag: &str| {
            let base = tag.trim().split('-').next()?;
            let mut all = LANGUAGES.iter();
            all.find(|language| language.tag.eq_ignore_ascii_case(base))
        };
        tags.into_iter().find_map(built_in).unwrap_or(&LANGUAGES[0])
    }

    /// A place's name, such as `Stalls, row 3, seat 12`.
    #[must_use]
    pub fn place(&self, place: Place<'_>) -> String {
        let (row_word, seat_word) = (self.row, self.seat);
        match place {
            Place::Seat { section, row, seat } => {
                format!("{section}, {row_word} {row}, {seat_word} {seat}")
            }
            Place::Standing { section } => format!("{section}, {}", self.standing),
            Place::Table {
                section,
                table,
                seat,
            } => {
                // Plans often have the word for a table in its name already.
                let mut words = table.split(|one: char| !one.is_alphabetic());
                match words.any(|word| word.chars().count() > 3) {
                    true => format!("{section}, {table}, {seat_word} {seat}"),
                    false => format!("{section}, {} {table}, {seat_word} {seat}", self.table),
                }
            }
        }
    }

    pub(crate) fn date(&self, at: &ZonedDateTime) -> String {
        let day = usize::from(at.weekday().to_monday_zero_offset().unsigned_abs());
        let zone = zone_name(at);
        format!("{}{} {zone}", self.weekdays[day], at.strftime(self.date))
    }

    pub(crate) fn money(&self, money: &str) -> String {
        with_separators(money, self.decimal, self.thousands)
    }
}

/// The abbreviation of a time's zone, such as `CET`, or `UTC-03` for a zone without one.
#[must_use]
pub fn zone_name(at: &ZonedDateTime) -> String {
    let zone = at.strftime("%Z").to_string();
    match zone.starts_with(['+', '-']) {
        true => format!("UTC{zone}"),
        false => zone,
    }
}

/// Rewrites an amount such as `1200.00 EUR` with a language's separators.
#[must_use]
pub fn with_separators(money: &str, decimal: &str, thousands: &str) -> String {
    let (whole, rest) = money.split_at(money.find(['.', ' ']).unwrap_or(money.len()));
    let digits: Vec<char> = whole.chars().collect();
    let groups: Vec<String> = digits.rchunks(3).rev().map(String::from_iter).collect();
    groups.join(thousands) + &rest.replacen('.', decimal, 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_built_in_language_is_chosen() {
        for (tags, chosen) in [
            (&["de-AT"][..], "de"),
            (&["RU"], "ru"),
            (&["it", " fr-CH", "de"], "fr"),
            (&["it", "", "*"], "en"),
            (&[], "en"),
        ] {
            assert_eq!(Language::of(tags.iter().copied()).tag, chosen, "{tags:?}");
        }
    }

    #[test]
    fn dates_and_amounts_follow_the_language() {
        let at = "2027-07-09T20:00:00-03:00[America/Sao_Paulo]";
        let at: ZonedDateTime = at.parse().expect("a time");
        for (tag, date, money) in [
            ("en", "Friday, 9 July 2027, 20:00 UTC-03", "1,200.50 BRL"),
            (
                "de",
                "Freitag, 09.07.2027, 20:00 Uhr UTC-03",
                "1.200,50 BRL",
            ),
            (
                "ru",
                "Пятница, 09.07.2027, 20:00 UTC-03",
                "1\u{a0}200,50 BRL",
            ),
        ] {
            let language = Language::of([tag]);
            assert_eq!(language.date(&at), date);
            assert_eq!(language.money("1200.50 BRL"), money);
        }
    }
}

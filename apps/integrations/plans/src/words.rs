//! The words in plans that have a meaning, in English, German, French, Spanish and Russian. They match regardless of case and accents.

use std::sync::LazyLock;

use app_rules::fold;

/// Phrases of one meaning. A word that ends with `*` matches any ending.
pub(crate) struct Phrases(Vec<Vec<String>>);

/// Defines lists of phrases, separated by commas.
macro_rules! phrases {
    ($($(#[$doc:meta])* $name:ident = $text:literal;)*) => {
        $($(#[$doc])* pub(crate) static $name: LazyLock<Phrases> = LazyLock::new(|| Phrases::new($text));)*
    };
}

phrases! {
    HELD_BACK = "hold, holds, held, kill, kills, killed, blocked, comp, comps, staff, crew, unavailable, not available, not for sale,
        not on sale, off sale, do not sell, house seat*,
        gesperrt*, sperr*, dienstpl*, blockiert*, nicht im verkauf, nicht verfügbar*, nicht verkäuflich*, unverkäuflich*, kein verkauf,
        bloqué*, indisponible*, non disponible*, hors vente, pas en vente, servitude*,
        bloquead*, no disponible*, fuera de venta, no a la venta, no vendible*,
        бронь, заблокир*, недоступ*, не доступ*, не продаётся, не продаются, не для продажи, не в продаже, служебн*";
    ACCESSIBLE = "wheelchair*, wheel chair*, accessible, wc, ada,
        rollstuhl*, rollstühle, rollipl*, barrierefrei*,
        pmr, ufr, fauteuil* roulant*, mobilité réduite,
        silla* de ruedas, movilidad reducida, accesible*,
        коляс*, инвалид*, маломобильн*, мгн";
    COMPANION = "companion*, carer*, begleit*, accompagn*, acompañante*, сопровожд*";
    POOR_VIEW = "restricted, obstructed, sightline*, limited view*, limited visibility, partial view*, poor view*,
        sichtbehindert*, sichtbehinderung*, sichteinschr*, sichteingeschr*, eingeschränkte* sicht, hörpl*,
        visibilité réduite, visibilité limitée, visibilité partielle, vue réduite, vue limitée, vue partielle, sans visibilité,
        visibilidad reducida, visibilidad limitada, visibilidad parcial, visión reducida, visión limitada, visión parcial, sin visibilidad,
        ограниченн* видимост*, ограниченн* обзор*, ограничен* видимости, видимость ограничена, обзор ограничен, неудобн*";
    /// A status of seats that are on sale.
    ON_SALE = "open, available, free, on sale, for sale, unsold, sellable, frei, offen, verfügbar, im verkauf,
        libre, libres, disponible, disponibles, en vente, ouvert, a la venta, en venta, свободн*, доступн*, в продаже";
    /// A status of seats that are held back. As a category, "Reserved" means numbered seats.
    RESERVED = "block, house, reserved, closed, reserviert, geschlossen, réservé*, fermé*, reservad*, cerrad*, резерв, забронирован*, закрыт*";
    /// The name of a row that is a standing area.
    STANDING = "general admission, standing, stehpl*, stehbereich, debout, fosse, de pie, entrada general, admisión general,
        стояч*, танцпол, танцевальный партер, фан зона, фанзона";
    /// Too short to be recognised within a longer name.
    STANDING_CODES = "ga, sro";
    /// Precedes the number or letter of a row.
    ROW = "row, reihe, rang, rangée, fila, ряд";
    /// The whole label of the landmark that the audience faces, without its spaces.
    STAGE = "stage, mainstage, thestage, screen, pitch, field, court, bühne, buehne, hauptbühne, leinwand, spielfeld, podium,
        scène, lascène, grandescène, écran, terrain, escenario, escenarioprincipal, escena, pantalla, cancha, palco,
        сцена, главнаясцена, экран, поле";
    /// Without "no", which also abbreviates "number".
    NEGATIONS = "non, not, without, nicht, kein*, ohne, pas, sans, sin, не, без";
}

/// The folded words of a text.
pub(crate) fn words(text: &str) -> Vec<String> {
    let folded = fold(text);
    let words = folded.split(|character: char| !character.is_alphabetic());
    words
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

fn starts_with(words: &[String], phrase: &[String]) -> bool {
    let matches = |(word, pattern): (&String, &String)| match pattern.strip_suffix('*') {
        Some(beginning) => word.starts_with(beginning),
        None => word == pattern,
    };
    words.len() >= phrase.len() && words.iter().zip(phrase).all(matches)
}

impl Phrases {
    fn new(list: &str) -> Self {
        let phrase = |text| fold(text).split(' ').map(str::to_owned).collect();
        Self(list.split(',').map(phrase).collect())
    }

    /// Whether the words are exactly one of the phrases.
    pub(crate) fn is(&self, words: &[String]) -> bool {
        let is_match =
            |phrase: &Vec<String>| phrase.len() == words.len() && starts_with(words, phrase);
        self.0.iter().any(is_match)
    }

    pub(crate) fn begin(&self, words: &[String]) -> bool {
        self.0.iter().any(|phrase| starts_with(words, phrase))
    }

    /// Whether the words contain one of the phrases, other than after a negation as in "not restricted".
    pub(crate) fn occur_in(&self, words: &[String]) -> bool {
        let is_negated = |at: usize| at > 0 && NEGATIONS.is(&words[at - 1..at]);
        (0..words.len()).any(|at| self.begin(&words[at..]) && !is_negated(at))
    }
}

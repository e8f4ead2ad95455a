//! An auction house's catalogue: 500 lots in twelve categories.

use cli_shared::sequence::Sequence;

use crate::parsers::lots::COLUMNS;

const LOTS: u64 = 500;
const SEED: u64 = 2_026;

/// A category: its name, makers, object types, remarks, and the range of low estimates in whole euros.
type Category = (
    &'static str,
    &'static [&'static str],
    &'static [&'static str],
    &'static [&'static str],
    (u64, u64),
);

const CATEGORIES: &[Category] = &[
    (
        "paintings",
        &[
            "Dutch school",
            "Follower of Corot",
            "A. Lindqvist",
            "M. Ferrante",
            "Danish school",
        ],
        &[
            "Harbour at dusk",
            "Still life with pears",
            "Portrait of a lady",
            "Winter road",
            "Birches",
        ],
        &[
            "oil on canvas",
            "oil on panel",
            "signed lower right",
            "relined",
        ],
        (400, 9_000),
    ),
    (
        "prints",
        &["H. Okada", "After Piranesi", "J. Whitmore", "Atelier Bleu"],
        &[
            "View of a bridge",
            "Seven herons",
            "Figures in rain",
            "Abstract in red",
        ],
        &[
            "etching",
            "woodblock print",
            "lithograph, numbered",
            "framed",
        ],
        (60, 900),
    ),
    (
        "furniture",
        &[
            "Georgian",
            "Biedermeier",
            "Gustavian",
            "Danish modern",
            "Art Deco",
        ],
        &[
            "writing desk",
            "pair of armchairs",
            "chest of drawers",
            "sideboard",
            "dining table",
        ],
        &["mahogany", "walnut veneer", "teak", "old repairs"],
        (150, 4_000),
    ),
    (
        "jewellery",
        &["Edwardian", "Art Deco", "Victorian", "Mid-century"],
        &[
            "diamond ring",
            "pearl necklace",
            "sapphire brooch",
            "gold bracelet",
            "cameo",
        ],
        &[
            "18 carat gold",
            "with valuation",
            "in fitted case",
            "hallmarked",
        ],
        (200, 12_000),
    ),
    (
        "watches",
        &["Swiss", "Glashütte", "Japanese", "Railway"],
        &[
            "steel chronograph",
            "gold dress watch",
            "diver's watch",
            "pocket watch",
        ],
        &["serviced", "box and papers", "running", "dial restored"],
        (120, 7_500),
    ),
    (
        "silver",
        &["London", "Sheffield", "Copenhagen", "Augsburg"],
        &[
            "teapot",
            "pair of candlesticks",
            "salver",
            "sugar caster",
            "flatware for twelve",
        ],
        &["hallmarked", "monogrammed", "some dents", "900 g"],
        (80, 2_500),
    ),
    (
        "ceramics",
        &["Meissen", "Delft", "Royal Copenhagen", "Qing", "Studio"],
        &[
            "vase",
            "tureen with cover",
            "charger",
            "figure of a shepherd",
            "bowl",
        ],
        &[
            "blue and white",
            "hairline crack",
            "marked",
            "crackle glaze",
        ],
        (50, 3_000),
    ),
    (
        "books",
        &[
            "First edition",
            "Leather-bound",
            "Incunable leaf",
            "Illustrated",
        ],
        &[
            "travels in Persia",
            "botanical plates",
            "collected poems",
            "sea atlas",
            "natural history",
        ],
        &[
            "foxing",
            "original cloth",
            "two volumes",
            "signed by the author",
        ],
        (40, 2_200),
    ),
    (
        "music",
        &["Italian", "German", "American", "French"],
        &[
            "violin",
            "archtop guitar",
            "upright piano",
            "cello bow",
            "concertina",
        ],
        &["labelled", "in playing order", "with case", "needs strings"],
        (100, 6_000),
    ),
    (
        "wine",
        &["Bordeaux", "Burgundy", "Barolo", "Mosel", "Port"],
        &["six bottles", "twelve bottles", "magnum", "mixed case"],
        &[
            "original wooden case",
            "levels good",
            "cellared since release",
            "labels stained",
        ],
        (60, 3_500),
    ),
    (
        "photographs",
        &["Magnum circle", "Unknown", "E. Sørensen", "Press archive"],
        &[
            "Paris street",
            "jazz club",
            "Arctic expedition",
            "portrait of a boxer",
        ],
        &[
            "gelatin silver print",
            "vintage print",
            "stamped on the back",
            "framed",
        ],
        (50, 1_800),
    ),
    (
        "memorabilia",
        &["Tour", "Olympic", "Film", "Football"],
        &[
            "poster",
            "signed programme",
            "stage-worn jacket",
            "match shirt",
            "lobby cards",
        ],
        &[
            "with certificate",
            "framed",
            "light creases",
            "from a private collection",
        ],
        (30, 1_500),
    ),
];

/// Rounds down to a typical auction increment.
fn rounded(amount: u64) -> u64 {
    let step = match amount {
        0..=99 => 5,
        100..=499 => 10,
        500..=1_999 => 50,
        _ => 100,
    };
    (amount / step).max(1) * step
}

/// A lot, with its amounts in whole euros.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample {
    pub(crate) number: u64,
    /// Determines details that are not in the catalogue. Renumbering the lot does not change it.
    pub(super) seed: u64,
    pub(super) category: &'static str,
    pub(super) maker: &'static str,
    pub(super) thing: &'static str,
    pub(super) remark: &'static str,
    pub(super) year: u64,
    pub(super) low: u64,
    pub(super) high: u64,
    pub(super) start: u64,
    pub(super) reserve: Option<u64>,
    /// Whether the lot was donated to a charity.
    pub(super) is_gift: bool,
    pub(super) is_live: bool,
}

impl Sample {
    pub(super) fn title(&self) -> String {
        format!("{}, {}", self.maker, self.thing)
    }

    pub(super) fn description(&self) -> String {
        let (maker, thing, year, remark) = (self.maker, self.thing, self.year, self.remark);
        format!("{maker} {thing}, about {year}, {remark}")
    }

    /// The values for [`COLUMNS`].
    pub(super) fn cells(&self) -> [String; 9] {
        let amount = |whole: u64| format!("{whole}.00");
        [
            self.number.to_string(),
            self.title(),
            self.category.to_owned(),
            self.description(),
            amount(self.low),
            amount(self.high),
            amount(self.start),
            self.reserve.map(amount).unwrap_or_default(),
            "EUR".to_owned(),
        ]
    }
}

/// Generates all lots, deterministically.
pub(super) fn samples() -> Vec<Sample> {
    let mut sequence = Sequence::new(SEED);
    let sample = |number| {
        let (category, makers, things, remarks, (least, most)) = *sequence.pick(CATEGORIES);
        let (maker, thing, remark) = (
            *sequence.pick(makers),
            *sequence.pick(things),
            *sequence.pick(remarks),
        );
        let year = 1_780 + sequence.below(200);
        // Most lots are cheap: the product of two random numbers is skewed towards the low end.
        let lean = sequence.below(1_000) * sequence.below(1_000) / 1_000;
        let low = rounded(least + (most - least) * lean / 1_000);
        let start = rounded(low * 2 / 3);
        Sample {
            number,
            seed: number,
            category,
            maker,
            thing,
            remark,
            year,
            low,
            high: rounded(low + low / 2).max(low + 5),
            start,
            reserve: (sequence.below(3) > 0).then(|| rounded(low * 9 / 10).max(start)),
            is_gift: false,
            is_live: false,
        }
    };
    (1..=LOTS).map(sample).collect()
}

/// The catalogue in CSV.
pub(crate) fn lots() -> anyhow::Result<String> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(COLUMNS.iter().chain(&["image"]))?;
    for lot in samples() {
        let image = format!("https://images.example/lots/{}.jpg", lot.number);
        writer.write_record(lot.cells().into_iter().chain([image]))?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}

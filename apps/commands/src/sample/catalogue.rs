//! An auction house's catalogue: the 500 lots of `samples/lots.csv`, in twelve categories.

use csv::StringRecord;

/// A lot, with its amounts in whole euros.
#[derive(Clone, Debug)]
pub(crate) struct SampleLot {
    pub(crate) number: u64,
    /// Determines details that are not in the catalogue. Renumbering the lot does not change it.
    pub(super) seed: u64,
    pub(super) title: String,
    pub(super) category: String,
    pub(super) description: String,
    pub(super) low: u64,
    pub(super) high: u64,
    pub(super) start: u64,
    pub(super) reserve: Option<u64>,
    pub(super) is_donated: bool,
    pub(super) is_live: bool,
}

impl SampleLot {
    fn parse(row: &StringRecord) -> Option<Self> {
        let euros = |column: usize| row[column].strip_suffix(".00")?.parse::<u64>().ok();
        let number = row[0].parse().ok()?;
        Some(Self {
            number,
            seed: number,
            title: row[1].to_owned(),
            category: row[2].to_owned(),
            description: row[3].to_owned(),
            low: euros(4)?,
            high: euros(5)?,
            start: euros(6)?,
            reserve: euros(7),
            is_donated: false,
            is_live: false,
        })
    }
}

pub(super) fn samples() -> Vec<SampleLot> {
    let rows = csv::Reader::from_reader(super::LOTS.as_bytes()).into_records();
    let lots: Option<_> = rows.map(|row| SampleLot::parse(&row.ok()?)).collect();
    lots.expect("the embedded catalogue is valid")
}

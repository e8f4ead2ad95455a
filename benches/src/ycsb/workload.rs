//! YCSB's keys, records and request distribution (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010).

use clap::ValueEnum;

use crate::harness::seeded_rng::SeededRng;

const FIELD_BYTES: usize = 100;
/// Fields are cut from this much random text, which is cheaper than drawing each byte.
const TEXT_BYTES: usize = 4 << 20;
/// YCSB draws a rank among this many, and hashes it to a record.
const RANKS: f64 = 1e10;
const SKEW: f64 = 0.99;
/// The sum of `rank ^ -SKEW` over all ranks.
const ZETA: f64 = 26.469_028_201_783_02;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Write all records; run this first
    Load,
    /// 50 % reads, 50 % updates
    A,
    /// 95 % reads, 5 % updates
    B,
    /// Only reads
    C,
}

#[derive(Debug)]
pub(super) struct Operation {
    pub(super) key: String,
    /// The JSON to write; `None` for a read.
    pub(super) record: Option<String>,
}

impl Operation {
    /// Fails unless a read has returned this key's record, so that no server gains by a miss.
    pub(super) fn check_read(&self, found: Option<&[u8]>) -> anyhow::Result<()> {
        let first_field = found.and_then(|record| record.strip_prefix(br#"{"field0":""#));
        anyhow::ensure!(
            first_field.is_some_and(|field| field.starts_with(self.key.as_bytes())),
            "the record {} is missing or wrong: run the workload `load` first, with the same --records",
            self.key
        );
        Ok(())
    }
}

/// FNV-1a, without the sign that it has in Java.
fn scramble(number: u64) -> u64 {
    let mix = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = number
        .to_le_bytes()
        .into_iter()
        .fold(0xcbf2_9ce4_8422_2325, mix);
    hash.cast_signed().unsigned_abs()
}

/// Maps a uniform fraction to a Zipfian rank, by the approximation of Gray et al. (1994).
fn rank(fraction: f64) -> u64 {
    let first_two = (1.0 + 0.5_f64.powf(SKEW)) / ZETA;
    if fraction < first_two {
        return u64::from(fraction >= 1.0 / ZETA);
    }
    let slope = (1.0 - (2.0 / RANKS).powf(1.0 - SKEW)) / (1.0 - first_two);
    (RANKS * (1.0 - slope * (1.0 - fraction)).powf(1.0 / (1.0 - SKEW))) as u64
}

pub(super) struct Records {
    count: u64,
    fields: u8,
    text: String,
}

impl Records {
    /// `fields` is at most 10.
    pub(super) fn new(count: u64, fields: u8, rng: &mut SeededRng) -> Self {
        let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        let text = (0..TEXT_BYTES)
            .map(|_| char::from(*rng.pick(letters)))
            .collect();
        Self {
            count,
            fields,
            text,
        }
    }

    fn key(&self, number: u64) -> String {
        format!("user{}", scramble(number % self.count))
    }

    /// Writes a whole record, whose first field begins with its key.
    pub(super) fn write(&self, number: u64, rng: &mut SeededRng) -> Operation {
        let key = self.key(number);
        let mut record = String::with_capacity(usize::from(self.fields) * (FIELD_BYTES + 16));
        for field in 0..self.fields {
            let (separator, start) = if field == 0 {
                ("{", key.as_str())
            } else {
                (",", "")
            };
            let at = rng.below((TEXT_BYTES - FIELD_BYTES) as u64) as usize;
            record.extend([separator, "\"field"]);
            record.push(char::from(b'0' + field));
            record.extend([
                "\":\"",
                start,
                &self.text[at + start.len()..at + FIELD_BYTES],
                "\"",
            ]);
        }
        record.push('}');
        Operation {
            key,
            record: Some(record),
        }
    }

    /// Draws a batch. It writes no key twice, because etcd would reject it.
    pub(super) fn draw(
        &self,
        workload: Workload,
        size: u64,
        rng: &mut SeededRng,
    ) -> Vec<Operation> {
        let read_percent = match workload {
            Workload::Load => 0,
            Workload::A => 50,
            Workload::B => 95,
            Workload::C => 100,
        };
        let (mut batch, mut written) = (Vec::new(), Vec::new());
        let choose = |rng: &mut SeededRng| scramble(rank(rng.fraction())) % self.count;
        for _ in 0..size {
            let mut number = choose(rng);
            if rng.below(100) < read_percent {
                batch.push(Operation {
                    key: self.key(number),
                    record: None,
                });
                continue;
            }
            while written.contains(&number) {
                number = choose(rng);
            }
            written.push(number);
            batch.push(self.write(number, rng));
        }
        batch
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn keys_records_and_requests_are_those_of_ycsb() {
        let mut rng = SeededRng::new(1);
        let records = Records::new(100_000, 10, &mut rng);
        let first = records.write(0, &mut rng);
        assert_eq!(first.key, "user6284781860667377211");
        let record = first.record.as_deref().expect("a write");
        let fields: BTreeMap<String, String> = serde_json::from_str(record).expect("JSON");
        assert_eq!(
            fields.values().map(String::len).collect::<Vec<_>>(),
            [100; 10]
        );
        assert!(first.check_read(Some(record.as_bytes())).is_ok());
        assert!(first.check_read(None).is_err());
        assert!(
            records
                .write(1, &mut rng)
                .check_read(Some(record.as_bytes()))
                .is_err()
        );

        let drawn: Vec<_> = (0..20_000)
            .flat_map(|_| records.draw(Workload::B, 1, &mut rng))
            .collect();
        let writes = drawn.iter().filter(|one| one.record.is_some()).count();
        assert!((850..1_150).contains(&writes), "5 %: {writes}");
        let hottest = records.key(scramble(0));
        let hits = drawn.iter().filter(|one| one.key == hottest).count();
        assert!((630..880).contains(&hits), "3.8 %: {hits}");
    }
}

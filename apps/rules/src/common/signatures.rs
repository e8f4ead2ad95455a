//! A signature file: an index that finds entities by their state and texts without reading them.
//!
//! An entity's *marks* are the terms that lists filter by: its state, whole words, and every run of up to three characters of its folded
//! texts. Each mark sets a few bits of the entity's signature, chosen by hash. Signatures are stored in slices, one per bit, so that a
//! search reads only the slices of its own marks, 64 entities at a time.
//!
//! ```text
//!   entity             0 1 2 3 …
//!   a slice of "vas"   0 1 1 0      a search for "vase" finds where all slices of its marks have a bit
//!   a slice of "ase"   1 1 0 0      ──► 1
//! ```
//!
//! Invariant: every entity with all the marks is found. Marks share bits, and runs need not be adjacent, so there are false positives,
//! and the caller must check each result.
//!
//! This is derived state, and never in a snapshot. Numbers follow the order in which entities were added, which a restore changes;
//! results come in the order of keys.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::ops::Bound;
use std::ops::Range;

use xxhash_rust::xxh3::xxh3_64;

use super::folding::fold;

/// Bits of a signature that marks share: 128 bytes an entity. A title of 40 characters sets a third of them.
pub const SHARED_BITS: usize = 1_024;
/// The bits that each shared mark sets.
const BITS_OF_MARK: usize = 4;
/// States have bits of their own, since they change.
pub const STATES_MAX: usize = 4;
/// The longest runs of characters that are marks.
const RUN_CHARS_MAX: usize = 3;
/// Up to this many results are sorted by key. With more, scanning all keys in order fills a page sooner.
const SORTED_MAX: usize = 2_048;

/// A search term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchTerm {
    /// The entity's state, below [`STATES_MAX`].
    State(u8),
    /// The hash of a word, or of a run of characters.
    Shared(u64),
}

impl SearchTerm {
    /// The mark of a text that is matched as a whole.
    pub fn word(text: &str) -> Self {
        Self::Shared(xxh3_64(text.as_bytes()))
    }

    /// The marks of a text that is searched by substring, regardless of case and accents.
    pub fn of_text(text: &str) -> Vec<Self> {
        let text: Vec<char> = fold(text).chars().collect();
        let runs = (1..=RUN_CHARS_MAX).flat_map(|length| text.windows(length));
        runs.map(Self::run).collect()
    }

    /// The marks of every text that contains this one.
    pub fn of_part(text: &str) -> Vec<Self> {
        let text: Vec<char> = fold(text).chars().collect();
        let length = text.len().clamp(1, RUN_CHARS_MAX);
        text.windows(length).map(Self::run).collect()
    }

    fn run(characters: &[char]) -> Self {
        let mut bytes = [0; 4 * RUN_CHARS_MAX];
        for (place, character) in bytes.as_chunks_mut().0.iter_mut().zip(characters) {
            *place = u32::from(*character).to_le_bytes();
        }
        Self::Shared(xxh3_64(&bytes))
    }

    fn slices(self) -> impl Iterator<Item = usize> {
        (0..BITS_OF_MARK).map(move |number| match self {
            Self::State(state) => SHARED_BITS + state as usize % STATES_MAX,
            Self::Shared(hash) => (hash >> (16 * number)) as usize % SHARED_BITS,
        })
    }
}

#[derive(Debug)]
pub struct SignatureFile<K> {
    /// Every entity's number.
    numbers: BTreeMap<K, u32>,
    /// By number.
    keys: Vec<K>,
    /// One bitmap per signature bit, indexed by entity number. Missing words at the end count as zero.
    pub slices: Vec<Vec<u64>>,
}

impl<K> Default for SignatureFile<K> {
    fn default() -> Self {
        Self {
            numbers: BTreeMap::new(),
            keys: Vec::new(),
            slices: Vec::new(),
        }
    }
}

impl<K: Copy + Ord> SignatureFile<K> {
    /// Adds an entity that is not there yet.
    pub fn add(&mut self, key: K, marks: impl IntoIterator<Item = SearchTerm>) {
        self.slices
            .resize_with(SHARED_BITS + STATES_MAX, Vec::default);
        let number = self.keys.len();
        self.keys.push(key);
        self.numbers.insert(key, number as u32);
        for slice in marks.into_iter().flat_map(SearchTerm::slices) {
            self.set(slice, number);
        }
    }

    /// Forgets an entity. The last one gets its number, so that numbers stay dense.
    pub(crate) fn remove(&mut self, key: K) {
        let Some(number) = self.numbers.remove(&key).map(|number| number as usize) else {
            return;
        };
        self.keys.swap_remove(number);
        let last = self.keys.len();
        let moved = self.keys.get(number).copied();
        if let Some(moved) = moved {
            self.numbers.insert(moved, number as u32);
        }
        for slice in 0..self.slices.len() {
            let is_set = moved.is_some() && self.has(slice, last as u32);
            self.unset(slice, last);
            match is_set {
                true => self.set(slice, number),
                false => self.unset(slice, number),
            }
        }
    }

    fn unset(&mut self, slice: usize, number: usize) {
        if let Some(word) = self.slices[slice].get_mut(number / 64) {
            *word &= !(1 << (number % 64));
        }
    }

    fn set(&mut self, slice: usize, number: usize) {
        let slice = &mut self.slices[slice];
        if slice.len() <= number / 64 {
            slice.resize(number / 64 + 1, 0);
        }
        slice[number / 64] |= 1 << (number % 64);
    }

    fn has(&self, slice: usize, number: u32) -> bool {
        let word = self.slices[slice].get(number as usize / 64);
        word.is_some_and(|word| word >> (number % 64) & 1 == 1)
    }

    pub fn change_state(&mut self, key: K, state: u8) {
        self.replace(
            key,
            SHARED_BITS..self.slices.len(),
            [SearchTerm::State(state)],
        );
    }

    /// Replaces an entity's marks, and keeps its state.
    pub(crate) fn change_marks(&mut self, key: K, marks: impl IntoIterator<Item = SearchTerm>) {
        self.replace(key, 0..SHARED_BITS, marks);
    }

    fn replace(
        &mut self,
        key: K,
        slices: Range<usize>,
        marks: impl IntoIterator<Item = SearchTerm>,
    ) {
        let Some(number) = self.numbers.get(&key).map(|number| *number as usize) else {
            return;
        };
        for slice in slices {
            self.unset(slice, number);
        }
        for slice in marks.into_iter().flat_map(SearchTerm::slices) {
            self.set(slice, number);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    /// The keys after `after`, ascending, each with whether its entity may have all these marks. If only few match, the
    /// others are left out.
    pub fn search(
        &self,
        marks: &[SearchTerm],
        after: Option<K>,
    ) -> Box<dyn Iterator<Item = (K, bool)> + '_>
    where
        K: 'static,
    {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let rest = self.numbers.range((from, Bound::Unbounded));
        if marks.is_empty() {
            return Box::new(rest.map(|(key, _)| (*key, true)));
        }
        let found = self.candidates(marks);
        let count: usize = found.iter().map(|word| word.count_ones() as usize).sum();
        if count <= SORTED_MAX {
            let keys = set_bits(&found).filter_map(|number| self.keys.get(number));
            let is_next = |key: &&K| after.is_none_or(|after| **key > after);
            let mut keys: Vec<K> = keys.filter(is_next).copied().collect();
            keys.sort_unstable();
            return Box::new(keys.into_iter().map(|key| (key, true)));
        }
        Box::new(rest.map(move |(key, number)| {
            let word = found.get(*number as usize / 64);
            let is_found = word.is_some_and(|word| word >> (number % 64) & 1 == 1);
            (*key, is_found)
        }))
    }

    /// A bitmap of the entities that have a bit in every slice of `marks`, which must not be empty.
    fn candidates(&self, marks: &[SearchTerm]) -> Vec<u64> {
        let slices: BTreeSet<usize> = marks.iter().flat_map(|mark| mark.slices()).collect();
        let mut found = vec![u64::MAX; self.keys.len().div_ceil(64)];
        for slice in slices
            .into_iter()
            .filter_map(|slice| self.slices.get(slice))
        {
            found.truncate(slice.len());
            for (found, word) in found.iter_mut().zip(slice) {
                *found &= word;
            }
        }
        found
    }

    /// Whether both have the same signature for every entity, regardless of its number.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        self.numbers.len() == other.numbers.len()
            && self.numbers.iter().all(|(key, number)| {
                other.numbers.get(key).is_some_and(|twin| {
                    (0..self.slices.len())
                        .all(|slice| self.has(slice, *number) == other.has(slice, *twin))
                })
            })
    }
}

/// The positions of the bits that are set.
fn set_bits(words: &[u64]) -> impl Iterator<Item = usize> {
    words.iter().enumerate().flat_map(|(place, word)| {
        let rest = iter::successors(Some(*word), |word| Some(word & word.wrapping_sub(1)));
        let rest = rest.take_while(|word| *word != 0);
        rest.map(move |word| place * 64 + word.trailing_zeros() as usize)
    })
}

//! The regular expressions of JSON Schema, in JavaScript's syntax.
//!
//! The matcher maps the set of positions at which a part may start to the set at which it may end. It never backtracks, so
//! a pattern such as `(a+)+$` takes no exponential time.

use std::collections::BTreeSet;

use super::emoji;

const GROUP_DEPTH_MAX: usize = 16;
/// The price of trying one part, besides one for each position and range.
const PART_FUEL: usize = 8;

/// Inclusive ranges of code points.
type Ranges = Vec<(u32, u32)>;

const DIGITS: &[(u32, u32)] = &[(0x30, 0x39)];
const WORD: &[(u32, u32)] = &[(0x30, 0x39), (0x41, 0x5A), (0x5F, 0x5F), (0x61, 0x7A)];
const LINE_ENDS: &[(u32, u32)] = &[(0xA, 0xA), (0xD, 0xD), (0x2028, 0x2029)];
const WHITESPACE: &str =
    "\t\n\u{B}\u{C}\r \u{A0}\u{1680}\u{2028}\u{2029}\u{202F}\u{205F}\u{3000}\u{FEFF}";

/// The work that a check may still do.
pub(super) struct Fuel(pub(super) u64);

impl Fuel {
    /// `None` once the fuel is used up.
    pub(super) fn spend(&mut self, amount: usize) -> Option<()> {
        self.0 = self.0.saturating_sub(amount as u64);
        (self.0 > 0).then_some(())
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Pattern {
    Class(Ranges),
    Start,
    End,
    /// `\b`, or with `false` `\B`.
    Boundary(bool),
    /// Alternatives, each a sequence.
    Group(Vec<Vec<Self>>),
    /// `(?=…)`, or with `false` `(?!…)`.
    Lookahead(Box<Self>, bool),
    /// With the lowest and the highest count.
    Repeat(Box<Self>, usize, usize),
}

fn contains(ranges: &[(u32, u32)], character: Option<&char>) -> bool {
    let has = |code: u32| {
        ranges
            .iter()
            .any(|(low, high)| (*low..=*high).contains(&code))
    };
    character.is_some_and(|character| has((*character).into()))
}

fn complement(mut ranges: Ranges) -> Ranges {
    ranges.sort_unstable();
    let (mut others, mut next) = (Vec::new(), 0);
    for (low, high) in ranges {
        if next < low {
            others.push((next, low - 1));
        }
        next = next.max(high + 1);
    }
    others.push((next, char::MAX.into()));
    others
}

impl Pattern {
    /// An error continues a sentence about the pattern.
    pub(super) fn parse(source: &str, has_emoji: bool) -> Result<Self, String> {
        let mut parser = Parser {
            rest: source,
            has_emoji,
        };
        let pattern = parser.group(0)?;
        parser
            .rest
            .is_empty()
            .then_some(pattern)
            .ok_or_else(|| "has `)` without `(`".to_owned())
    }

    /// Whether any part of the text matches. `None` if the fuel runs out.
    pub(super) fn is_match(&self, text: &str, fuel: &mut Fuel) -> Option<bool> {
        let text: Vec<char> = text.chars().collect();
        Some(
            !self
                .ends(&text, (0..=text.len()).collect(), fuel)?
                .is_empty(),
        )
    }

    /// The positions at which a match from any of `starts` can end. Both lists are sorted.
    fn ends(&self, text: &[char], mut starts: Vec<usize>, fuel: &mut Fuel) -> Option<Vec<usize>> {
        fuel.spend(PART_FUEL + starts.len())?;
        let mut ends = Vec::new();
        match self {
            Self::Class(_) => return self.repeat(text, starts, (1, 1), fuel),
            Self::Repeat(part, min, max) => return part.repeat(text, starts, (*min, *max), fuel),
            Self::Start => ends.extend(starts.first().filter(|at| **at == 0)),
            Self::End => ends.extend(starts.last().filter(|at| **at == text.len())),
            Self::Boundary(is_positive) => {
                let is_word = |at: usize| contains(WORD, text.get(at));
                starts.retain(|at| (is_word(at.wrapping_sub(1)) != is_word(*at)) == *is_positive);
                ends = starts;
            }
            Self::Lookahead(part, is_positive) => {
                for at in starts {
                    if part.ends(text, vec![at], fuel)?.is_empty() != *is_positive {
                        ends.push(at);
                    }
                }
            }
            Self::Group(alternatives) => {
                for sequence in alternatives {
                    let (mut reached, mut parts) = (starts.clone(), sequence.iter());
                    while !reached.is_empty()
                        && let Some(part) = parts.next()
                    {
                        reached = part.ends(text, reached, fuel)?;
                    }
                    fuel.spend(PART_FUEL + 2 * reached.len())?;
                    ends.append(&mut reached);
                }
                ends.sort();
                ends.dedup();
            }
        }
        Some(ends)
    }

    fn repeat(
        &self,
        text: &[char],
        mut starts: Vec<usize>,
        (min, max): (usize, usize),
        fuel: &mut Fuel,
    ) -> Option<Vec<usize>> {
        // Most repetitions are of one class, and need only one pass over the text.
        if let Self::Class(ranges) = self {
            let (mut ends, mut run_end) = (Vec::new(), 0);
            for start in starts {
                run_end = start.max(run_end);
                fuel.spend(ranges.len())?;
                while run_end - start < max && contains(ranges, text.get(run_end)) {
                    fuel.spend(ranges.len())?;
                    run_end += 1;
                }
                let unseen = ends.last().map_or(0, |last| last + 1);
                ends.extend(start.saturating_add(min).max(unseen)..=run_end);
            }
            return Some(ends);
        }
        let mut reached = BTreeSet::new();
        for count in 0..=max {
            if count >= min {
                fuel.spend(PART_FUEL * starts.len())?;
                starts.retain(|at| reached.insert(*at));
            }
            if starts.is_empty() || count == max {
                break;
            }
            starts = self.ends(text, starts, fuel)?;
        }
        Some(reached.into_iter().collect())
    }
}

struct Parser<'a> {
    /// The unread part of the pattern.
    rest: &'a str,
    /// Whether `\p{…}` may name a property of emoji.
    has_emoji: bool,
}

fn unsupported<T>(syntax: &str) -> Result<T, String> {
    Err(format!("uses {syntax}, which is not supported"))
}

impl Parser<'_> {
    fn skip(&mut self, token: &str) -> bool {
        self.rest
            .strip_prefix(token)
            .map(|rest| self.rest = rest)
            .is_some()
    }

    fn next(&mut self) -> Result<char, String> {
        let next = self
            .rest
            .chars()
            .next()
            .ok_or("ends within a group, a class or an escape")?;
        self.rest = &self.rest[next.len_utf8()..];
        Ok(next)
    }

    fn group(&mut self, depth: usize) -> Result<Pattern, String> {
        if depth > GROUP_DEPTH_MAX {
            return Err(format!("nests more than {GROUP_DEPTH_MAX} groups"));
        }
        let mut alternatives = Vec::new();
        while alternatives.is_empty() || self.skip("|") {
            let mut sequence = Vec::new();
            while !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
                let atom = self.atom(depth)?;
                sequence.push(match self.quantifier() {
                    Some((min, max)) if min > max => {
                        return Err("has counts in the wrong order".to_owned());
                    }
                    Some((min, max)) => Pattern::Repeat(Box::new(atom), min, max),
                    None => atom,
                });
            }
            alternatives.push(sequence);
        }
        Ok(Pattern::Group(alternatives))
    }

    fn quantifier(&mut self) -> Option<(usize, usize)> {
        let (counts, rest) = match self.rest.split_at_checked(1)? {
            ("*", rest) => ((0, usize::MAX), rest),
            ("+", rest) => ((1, usize::MAX), rest),
            ("?", rest) => ((0, 1), rest),
            ("{", rest) => {
                let (counts, rest) = rest.split_once('}')?;
                let (min, max) = counts.split_once(',').unwrap_or((counts, counts));
                let max = if max.is_empty() {
                    usize::MAX
                } else {
                    max.parse().ok()?
                };
                ((min.parse().ok()?, max), rest)
            }
            _ => return None,
        };
        // A lazy repetition matches the same texts.
        self.rest = rest.strip_prefix('?').unwrap_or(rest);
        Some(counts)
    }

    fn atom(&mut self, depth: usize) -> Result<Pattern, String> {
        Ok(match self.next()? {
            '^' => Pattern::Start,
            '$' => Pattern::End,
            '.' => Pattern::Class(complement(LINE_ENDS.to_vec())),
            '[' if self.skip("^") => Pattern::Class(complement(self.class()?)),
            '[' => Pattern::Class(self.class()?),
            '\\' if self.skip("b") => Pattern::Boundary(true),
            '\\' if self.skip("B") => Pattern::Boundary(false),
            sign @ ('*' | '+' | '?' | '{') => {
                return Err(format!("has a misplaced `{sign}`: escape it"));
            }
            '(' => {
                let group = self.parenthesised(depth + 1)?;
                self.next()?;
                group
            }
            other => Pattern::Class(self.characters(other)?),
        })
    }

    fn parenthesised(&mut self, depth: usize) -> Result<Pattern, String> {
        for (start, is_positive) in [("?=", true), ("?!", false)] {
            if self.skip(start) {
                return Ok(Pattern::Lookahead(
                    Box::new(self.group(depth)?),
                    is_positive,
                ));
            }
        }
        if self.skip("?<=") || self.skip("?<!") {
            return unsupported("a lookbehind");
        }
        if self.skip("?<") || self.skip("?P<") {
            while self.next()? != '>' {}
        } else if self.skip("?") && !self.skip(":") {
            return unsupported("a flag such as `(?i)`");
        }
        self.group(depth)
    }

    fn class(&mut self) -> Result<Ranges, String> {
        let mut ranges = Vec::new();
        while !self.skip("]") {
            if self.rest.starts_with("[:") {
                return unsupported("a class such as `[:alpha:]`");
            }
            let mut part = self.next().and_then(|first| self.characters(first))?;
            if !self.rest.starts_with("-]") && self.skip("-") {
                let end = self.next().and_then(|first| self.characters(first))?;
                match (&part[..], &end[..]) {
                    (&[(low, a)], &[(b, high)]) if low == a && b == high => {
                        if low > high {
                            return Err("has a range in the wrong order".to_owned());
                        }
                        part = vec![(low, high)];
                    }
                    // As in `[\w-.]`, where the hyphen is a character.
                    _ => part.extend(end.into_iter().chain(self.characters('-')?)),
                }
            }
            ranges.append(&mut part);
        }
        Ok(ranges)
    }

    fn property(&mut self) -> Option<Ranges> {
        let (name, rest) = self.rest.strip_prefix('{')?.split_once('}')?;
        self.rest = rest;
        emoji::ranges(name)
    }

    /// A literal character, or the escape that it begins.
    fn characters(&mut self, first: char) -> Result<Ranges, String> {
        let single = |character: char| (u32::from(character), u32::from(character));
        if first != '\\' {
            return Ok(vec![single(first)]);
        }
        let letter = self.next()?;
        let ranges = match letter {
            'd' | 'D' => DIGITS.to_vec(),
            'w' | 'W' => WORD.to_vec(),
            's' | 'S' => WHITESPACE
                .chars()
                .map(single)
                .chain([(0x2000, 0x200A)])
                .collect(),
            'x' | 'u' => {
                let parts = self
                    .rest
                    .split_at_checked(if letter == 'x' { 2 } else { 4 });
                let (digits, rest) = parts.unwrap_or_default();
                self.rest = rest;
                let character = u32::from_str_radix(digits, 16)
                    .ok()
                    .and_then(char::from_u32);
                vec![single(character.ok_or(
                    "has an invalid character code: write the character itself",
                )?)]
            }
            'p' | 'P' if self.has_emoji => self
                .property()
                .ok_or("uses `\\p`, which is supported only as in Zod's `z.emoji()`")?,
            // These letters stand for consecutive codes.
            _ if let Some(at) = "btnvfr".find(letter) => vec![single(char::from(8 + at as u8))],
            _ if letter.is_ascii_alphanumeric() => return unsupported(&format!("`\\{letter}`")),
            _ => vec![single(letter)],
        };
        Ok(if letter.is_ascii_uppercase() {
            complement(ranges)
        } else {
            ranges
        })
    }
}

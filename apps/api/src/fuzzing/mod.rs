//! A fuzzer for the decoders. It checks that any input gets a result or a short error with a protocol code.
//!
//! ```text
//!   corpus ─► mutate ─► the WebSocket message decoder, or one route's body decoder ─► outcome
//!      ▲                                                                                 │
//!      └──────────────────────────────── a new kind of outcome ◄─────────────────────────┘
//! ```
//!
//! It needs no special compiler, because outcomes guide it instead of coverage. An input is kept and mutated further if its
//! outcome is new, ignoring digits and quoted text.
//!
//! Invariant: the same seed, corpus and number of inputs give the same run on every machine.
//!
//! It runs no commands, and sends no frames or HTTP headers: the libraries that parse those have their own fuzzers.

mod decoders;
mod mutate;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use app_api_core::convert;
use app_api_core::protocol::body::{BidBody, ConfirmBody};
use app_api_core::ticketing::holds::seat_choice;
use gateway::connection::http::problem;
use gateway::protocol::message;
use gateway::protocol::request::{CallMessage, Envelope, Request};
use gateway::{ErrorCode, Failure};
use serde_json::Value;

use crate::calls::CALLS;
use decoders::BODIES;
use mutate::{Rng, mutate};

/// The target name of the WebSocket message decoder.
const MESSAGE: &str = "message";
/// The maximum size of the error response to invalid input, including the echoed request ID and quoted input.
const ANSWER_BYTES_MAX: usize = 2 << 10;
/// The maximum number of outcome kinds, and so of new inputs, that are kept per target.
const SAVED_MAX: usize = 200;
/// The maximum size of a kept input.
const SAVED_BYTES_MAX: usize = 4 << 10;

/// An input that exposes a bug. Keep it as a regression test once the bug is fixed.
#[derive(Debug, thiserror::Error)]
#[error("{target}: {what}: {}", String::from_utf8_lossy(.input))]
pub struct Finding {
    /// The decoder's name.
    pub target: &'static str,
    /// The bytes given to the decoder.
    pub input: Vec<u8>,
    /// A description of the faulty outcome.
    pub what: String,
}

/// A file or folder of the corpus cannot be accessed.
#[derive(Debug, thiserror::Error)]
#[error("the corpus at {path}: {source}")]
pub struct CorpusError {
    path: String,
    source: std::io::Error,
}

#[derive(Debug)]
struct Target {
    name: &'static str,
    saved_inputs: Vec<Vec<u8>>,
    /// How many inputs had an outcome of each kind.
    kinds: BTreeMap<String, u64>,
}

/// An outcome-guided fuzzer for the gateway's message and body decoders.
#[derive(Debug)]
pub struct Fuzzer {
    targets: Vec<Target>,
    rng: Rng,
    inputs: u64,
}

fn in_corpus(path: &Path) -> impl Fn(std::io::Error) -> CorpusError {
    let path = path.display().to_string();
    move |source| CorpusError {
        path: path.clone(),
        source,
    }
}

impl Fuzzer {
    /// Starts from a corpus: a folder for each target, a file for each input.
    ///
    /// # Errors
    /// [`CorpusError`] if an existing file cannot be read.
    pub fn new(corpus: &Path, seed: u64) -> Result<Self, CorpusError> {
        let mut targets = Vec::new();
        let names = std::iter::once(MESSAGE).chain(BODIES.iter().map(|(name, _)| *name));
        for name in names {
            let folder = corpus.join(name);
            let mut paths = Vec::new();
            if folder.is_dir() {
                for entry in std::fs::read_dir(&folder).map_err(in_corpus(&folder))? {
                    paths.push(entry.map_err(in_corpus(&folder))?.path());
                }
            }
            paths.sort();
            let mut saved_inputs = vec![b"{}".to_vec()];
            for path in &paths {
                saved_inputs.push(std::fs::read(path).map_err(in_corpus(path))?);
            }
            targets.push(Target {
                name,
                saved_inputs,
                kinds: BTreeMap::new(),
            });
        }
        Ok(Self {
            targets,
            rng: Rng(seed),
            inputs: 0,
        })
    }

    /// Runs every input of the corpus without mutating it.
    ///
    /// # Errors
    /// The first [`Finding`].
    pub fn replay(&mut self) -> Result<(), Box<Finding>> {
        for target in &mut self.targets {
            for input in std::mem::take(&mut target.saved_inputs) {
                let kind = outcome(target.name, &input)?;
                self.inputs += 1;
                *target.kinds.entry(kind).or_default() += 1;
                target.saved_inputs.push(input);
            }
        }
        Ok(())
    }

    /// Runs the given number of mutated inputs.
    ///
    /// # Errors
    /// The first [`Finding`].
    pub fn run(&mut self, inputs: u64) -> Result<(), Box<Finding>> {
        for _ in 0..inputs {
            let donor = self.rng.below(self.targets.len());
            let donor_input = self.rng.below(self.targets[donor].saved_inputs.len());
            let chosen = self.rng.below(self.targets.len());
            let chosen_input = self.rng.below(self.targets[chosen].saved_inputs.len());
            let input = mutate(
                &mut self.rng,
                &self.targets[chosen].saved_inputs[chosen_input],
                &self.targets[donor].saved_inputs[donor_input],
            );
            let target = &mut self.targets[chosen];
            let kind = outcome(target.name, &input)?;
            self.inputs += 1;
            if let Some(count) = target.kinds.get_mut(&kind) {
                *count += 1;
            } else if target.kinds.len() < SAVED_MAX {
                target.kinds.insert(kind, 1);
                if input.len() <= SAVED_BYTES_MAX {
                    target.saved_inputs.push(input);
                }
            }
        }
        Ok(())
    }

    /// The number of inputs run, and the number of distinct outcome kinds.
    #[must_use]
    pub fn tally(&self) -> (u64, usize) {
        let kinds = self.targets.iter().map(|target| target.kinds.len());
        (self.inputs, kinds.sum())
    }

    /// Writes the kept inputs to a corpus.
    ///
    /// # Errors
    /// [`CorpusError`] if a folder or file cannot be written.
    pub fn keep(&self, corpus: &Path) -> Result<(), CorpusError> {
        for target in &self.targets {
            let folder = corpus.join(target.name);
            std::fs::create_dir_all(&folder).map_err(in_corpus(&folder))?;
            for input in &target.saved_inputs {
                let name = format!("{:016x}", xxhash_rust::xxh3::xxh3_64(input));
                let path = folder.join(name);
                std::fs::write(&path, input).map_err(in_corpus(&path))?;
            }
        }
        Ok(())
    }
}

/// Runs one input and returns the kind of its outcome.
fn outcome(target: &'static str, input: &[u8]) -> Result<String, Box<Finding>> {
    let finding = |what: String| {
        Box::new(Finding {
            target,
            input: input.to_vec(),
            what,
        })
    };
    let decoded = catch_unwind(AssertUnwindSafe(|| decode(target, input)));
    let decoded = decoded.map_err(|_| finding("the decoder panicked".to_owned()))?;
    let Some(answer) = decoded else {
        return Ok("taken".to_owned());
    };
    if answer.len() > ANSWER_BYTES_MAX {
        return Err(finding(format!("an answer of {} bytes", answer.len())));
    }
    let Ok(answer) = serde_json::from_slice::<Value>(&answer) else {
        return Err(finding("a response that is not JSON".to_owned()));
    };
    let code = answer["code"].as_str().unwrap_or_default();
    let is_bad_request = code == ErrorCode::BadRequest.as_str();
    if !is_bad_request {
        return Err(finding(format!("an answer with the code `{code}`")));
    }
    let text = answer["message"].as_str().or(answer["detail"].as_str());
    Ok(kind_of(text.unwrap_or_default()))
}

/// Normalises an error message by removing digits and quoted text.
fn kind_of(text: &str) -> String {
    let mut is_quoted = false;
    let plain = text.chars().filter(|letter| {
        is_quoted ^= *letter == '"';
        !is_quoted && !letter.is_ascii_digit()
    });
    plain.take(80).collect()
}

/// The serialised error response, or `None` if the input is accepted.
fn decode(target: &str, input: &[u8]) -> Option<Vec<u8>> {
    if target == MESSAGE {
        // Invalid UTF-8 never reaches this decoder, because it closes the connection.
        let text = String::from_utf8_lossy(input);
        return decode_message(&text).map(|answer| answer.to_vec());
    }
    let (_, decoder) = BODIES.iter().find(|(name, _)| *name == target)?;
    let failure = decoder(input).err()?;
    Some(problem::document(&failure).1)
}

fn decode_message(text: &str) -> Option<bytes::Bytes> {
    match Envelope::read(text, &CALLS) {
        Err(bad) => Some(message::error(bad.id, &Failure::bad_request(bad.reason))),
        Ok(envelope) => {
            let Request::Call(called) = &envelope.request else {
                return None;
            };
            let failure = decode_call(called).err()?;
            Some(message::error(envelope.id, &failure))
        }
    }
}

/// Decodes a call as far as is possible without a grid.
fn decode_call(called: &CallMessage<'_>) -> Result<(), Failure> {
    let (call, sent) = (called.call, called.raw());
    call.path_params_in(sent)?;
    match call.name {
        "place_bid" => {
            let (bid, _) = call.read::<BidBody>(sent)?;
            convert::raw_minor(&bid.amount, "amount", convert::currency_from("EUR")?).map(drop)
        }
        "hold_seats" => seat_choice(call.read_command(sent)?.0).map(drop),
        "confirm_hold" => call.read::<ConfirmBody>(sent).map(drop),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn corpus() -> std::path::PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/corpus")
    }

    #[test]
    fn the_corpus_and_a_short_run_have_no_finding() {
        for seed in 0..4 {
            let mut fuzzer = Fuzzer::new(&corpus(), seed).expect("a corpus");
            let result = fuzzer.replay().and_then(|()| fuzzer.run(10_000));
            result.unwrap_or_else(|finding| panic!("seed {seed}: {finding}"));
            let (inputs, kinds) = fuzzer.tally();
            assert!(
                inputs > 10_000 && kinds > 100,
                "{inputs} inputs, {kinds} kinds"
            );
        }
    }

    #[test]
    fn a_run_is_reproducible_from_its_seed() {
        let run = |seed| {
            let mut fuzzer = Fuzzer::new(&corpus(), seed).expect("a corpus");
            fuzzer.run(2_000).expect("no finding");
            fuzzer
                .targets
                .into_iter()
                .map(|target| target.kinds)
                .collect::<Vec<_>>()
        };
        assert_eq!(run(1), run(1));
        assert_ne!(run(1), run(2));
    }

    #[test]
    fn the_corpus_has_a_valid_input_for_every_decoder() {
        let mut fuzzer = Fuzzer::new(&corpus(), 0).expect("a corpus");
        fuzzer.replay().expect("no finding");
        for target in &fuzzer.targets {
            assert!(
                target.kinds.contains_key("taken"),
                "{} accepts no input of the corpus",
                target.name
            );
        }
    }
}

//! Runs the rule scripts: one rule per file, every reply and every change spelled out.
//!
//! Each command becomes one encoded log entry of a [`PartitionState`], stamped with the script's
//! clock and with entropy fixed by the index, so that ids are the same on every run. After every
//! command the invariants are checked; at a script's end the state must survive a snapshot. To record
//! new output, run with `UPDATE_GOLDENFILES=1` and read the difference.

use std::error::Error;
use std::path::Path;

use crate::script_language::{Names, Request, read_request};
use app_rules::{Reply, Unit};
use grid_core::snapshot::Restore;
use grid_core::{
    Applied, CommandRecord, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState,
    Space as _, Timestamp, codec,
};

struct Runner {
    state: PartitionState<Unit>,
    now: Timestamp,
    names: Names,
    level: u16,
    outage_ends_at: Option<Timestamp>,
}

impl Runner {
    fn new() -> Self {
        Self {
            level: Unit::RULES,
            outage_ends_at: None,
            state: PartitionState::new(PartitionId(0)),
            now: Timestamp::ZERO,
            names: Names::default(),
        }
    }

    fn apply(
        &mut self,
        command: Option<&app_rules::Command>,
    ) -> Result<Applied<Unit>, Box<dyn Error>> {
        let index = self.state.applied_index() + 1;
        let body = command.map(codec::encode).transpose()?;
        let mut entry = Entry::tick(self.now, u128::from(index));
        entry.rules = self.level;
        entry
            .commands
            .extend(body.as_deref().map(|body| CommandRecord {
                key: IdempotencyKey(u128::from(index)),
                fingerprint: 0,
                body,
            }));
        let mut bytes = entry.encode()?;
        if let Some(ends_at) = self.outage_ends_at.take() {
            bytes = grid_core::outage::mark(&bytes, ends_at)?;
        }
        Ok(self.state.apply(index, &bytes)?)
    }

    fn render(&mut self, name: &str, applied: &Applied<Unit>) -> String {
        let mut output = String::new();
        for outcome in &applied.outcomes {
            let reply = match outcome {
                Outcome::Reply { reply, .. } => match reply {
                    Reply::Auction(Ok(reply)) => format!("{reply:?}"),
                    Reply::BoxOffice(Ok(reply)) => format!("{reply:?}"),
                    Reply::WaitingRoom(Ok(reply)) => format!("{reply:?}"),
                    Reply::WaitingRoom(Err(rejection)) => format!("refused: {rejection:?}"),
                    Reply::Auction(Err(rejection)) => format!("refused: {rejection:?}"),
                    Reply::BoxOffice(Err(rejection)) => format!("refused: {rejection:?}"),
                    Reply::Domain(reply) => format!("{reply:?}"),
                    Reply::Away(away) => format!("{away:?}"),
                    Reply::Preparing | Reply::LotBid(_) => format!("{reply:?}"),
                },
                other => format!("{other:?}"),
            };
            output.push_str(&format!("{name} → {}\n", self.names.shorten(&reply)));
        }
        for change in &applied.batch.changes {
            let change = match change {
                app_rules::Change::Auction(change) => format!("{change:?}"),
                app_rules::Change::BoxOffice(change) => format!("{change:?}"),
                app_rules::Change::WaitingRoom(change) => format!("{change:?}"),
                app_rules::Change::Domain(change) => format!("{change:?}"),
            };
            output.push_str(&format!("  * {}\n", self.names.shorten(&change)));
        }
        output
    }
}

impl goldenscript::Runner for Runner {
    type Command = goldenscript::Command;

    fn run(
        &mut self,
        command: &goldenscript::Command,
        _context: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        match read_request(command, self.now, &mut self.names)? {
            Request::Clock(now) => {
                self.now = now;
                Ok(String::new())
            }
            Request::FeatureLevel(level) => {
                self.level = level;
                Ok(String::new())
            }
            Request::Outage(ends_at) => {
                self.outage_ends_at = Some(ends_at);
                Ok(String::new())
            }
            Request::Tick(now) => {
                self.now = now;
                let applied = self.apply(None)?;
                Ok(self.render("tick", &applied))
            }
            Request::Command(inner) => {
                let applied = self.apply(Some(&inner))?;
                Ok(self.render(&command.name, &applied))
            }
            Request::Query(query) => {
                let answer = match self.state.space().query(&query) {
                    app_rules::Answer::Auction(answer) => format!("{answer:?}"),
                    app_rules::Answer::BoxOffice(answer) => format!("{answer:?}"),
                    app_rules::Answer::WaitingRoom(answer) => format!("{answer:?}"),
                    app_rules::Answer::Domain(answer) => format!("{answer:?}"),
                    app_rules::Answer::Away(away) => format!("{away:?}"),
                    answer @ app_rules::Answer::Prepared => format!("{answer:?}"),
                };
                Ok(format!(
                    "{} = {}\n",
                    command.name,
                    self.names.shorten(&answer)
                ))
            }
            Request::Deadline => {
                let next = format!("{:?}", self.state.next_deadline());
                Ok(format!(
                    "{} = {}\n",
                    command.name,
                    self.names.shorten(&next)
                ))
            }
        }
    }

    fn end_command(
        &mut self,
        _command: &goldenscript::Command,
        _context: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        self.state.check_invariants()?;
        Ok(String::new())
    }

    fn end_script(&mut self) -> Result<(), Box<dyn Error>> {
        let view = self.state.view();
        let mut restore: Restore<Unit> = Restore::default();
        view.write_sections(|section| {
            restore
                .section(section)
                .map_err(|error| Box::new(error) as Box<dyn Error>)
        })?;
        let restored = restore.finish()?;
        restored.check_invariants()?;
        if restored.view().digest()? != view.digest()? {
            return Err("a restored state differs".into());
        }
        if restored.next_deadline() != self.state.next_deadline() {
            return Err("a restored state has another next deadline".into());
        }
        Ok(())
    }
}

fn run_all(folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/scripts")
        .join(folder);
    let mut paths: Vec<_> = std::fs::read_dir(folder)
        .expect("the scripts are in the package")
        .map(|entry| entry.expect("readable").path())
        .collect();
    paths.sort();
    assert!(!paths.is_empty());
    for path in paths {
        if let Err(error) = goldenscript::run(&mut Runner::new(), &path) {
            panic!("{}: {error}", path.display());
        }
    }
}

#[test]
fn auction_rules() {
    run_all("auction");
}

#[test]
fn box_office_rules() {
    run_all("box_office");
}

#[test]
fn waiting_room_rules() {
    run_all("waiting_room");
}

//! Reads the partitions' inputs from the archive of their logs, as one line of JSON for each entry.
//!
//! Of a cross-partition message, only the kind, the sender and the recipient are written. A provider's result names its outbox job by
//! number, so the entries are also applied here, only to find that job's payment and to detect when no work is pending.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use app_rules::domains::{Notice, Task, decode_task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::{Command, Named, Unit};
use data_pump::archive::{ArchiveKey, ArchiveReader};
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::{Delivery, Entry, PartitionState, SlotLayout, codec};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use uuid::Uuid;

struct Log {
    state: PartitionState<Unit>,
    /// Payment IDs by owner, in the order of creation.
    payments: BTreeMap<Uuid, Vec<Uuid>>,
}

pub(super) struct Inputs {
    archive: ArchiveReader,
    logs: Vec<Log>,
    pub(super) lines: Vec<String>,
    pub(super) commands: usize,
    /// The names of the commands sent to the sale.
    names: BTreeSet<String>,
}

fn decode_named<T: DeserializeOwned>(bytes: &[u8]) -> T {
    let framed = codec::encode(&bytes).expect("plain");
    codec::decode::<Named<T>>(&framed).expect("readable").0
}

/// The name and the fields of a variant.
fn variant(value: &Value) -> (String, &Value) {
    match value.as_object().and_then(|fields| fields.iter().next()) {
        Some((name, fields)) => (name.clone(), fields),
        None => (value.as_str().unwrap_or_default().to_owned(), &Value::Null),
    }
}

fn payment_task(job: &OutboxJob) -> Option<payment::Task> {
    match decode_task(&job.body)? {
        Task::Wallet(task) | Task::Saleroom(task) => Some(task),
        _ => None,
    }
}

impl Log {
    fn arrivals(&self, deliveries: &[Delivery]) -> Vec<Value> {
        let (post, mut arrivals, mut taken) = (self.state.post(), Vec::new(), BTreeMap::new());
        for delivery in deliveries {
            match delivery {
                Delivery::Parcel(parcel) => {
                    let before = post.messages().taken(parcel.from).mark.number;
                    let taken = taken.entry(parcel.from).or_insert(before);
                    for sent in &parcel.letters {
                        if sent.number > *taken {
                            *taken = sent.number;
                            let notice = json!(decode_named::<Notice>(&sent.letter.body));
                            let (kind, _) = variant(variant(&notice).1);
                            let envelope = (kind, sent.letter.from, sent.letter.to);
                            arrivals.push(json!({"letter": envelope}));
                        }
                    }
                }
                Delivery::Errand(JobUpdate::Done { number, result }) => {
                    if let Some(job) = post.outbox().get(*number)
                        && let Some(task) = payment_task(job)
                    {
                        let mut payments = self.payments[&job.entity].iter();
                        arrivals.push(json!({
                            "of": job.entity,
                            "payment": payments.position(|id| *id == task.payment_id()),
                            "result": variant(&json!(decode_named::<TaskResult>(result))).0,
                        }));
                    }
                }
                _ => {}
            }
        }
        arrivals
    }

    fn apply(&mut self, index: u64, bytes: &[u8]) {
        let before = self.state.post().outbox().opened();
        self.state.apply(index, bytes).expect("as on the nodes");
        for job in self.state.post().outbox().after(before) {
            if let Some(payment::Task::Open { payment_id, .. }) = payment_task(job) {
                let payments = self.payments.entry(job.entity).or_default();
                payments.push(payment_id);
            }
        }
    }
}

impl Inputs {
    pub(super) async fn open(data_dir: &Path, database_url: &str, partitions: u32) -> Self {
        let hex = std::fs::read_to_string(data_dir.join("ticket.key")).expect("written");
        let byte = |at: usize| u8::from_str_radix(&hex[2 * at..][..2], 16).expect("hexadecimal");
        let key = ArchiveKey::of(&std::array::from_fn(byte));
        let archive = ArchiveReader::connect(&app_sql::Apps, database_url, vec![key]).await;
        let layout = SlotLayout::new(partitions).expect("in range");
        let logs = layout.iter().map(|partition| Log {
            state: PartitionState::new(partition),
            payments: BTreeMap::new(),
        });
        Self {
            archive: archive.expect("an archive"),
            logs: logs.collect(),
            lines: Vec::new(),
            commands: 0,
            names: BTreeSet::new(),
        }
    }

    pub(super) async fn read_new_entries(&mut self) {
        for at in 0..self.logs.len() {
            let state = &self.logs[at].state;
            let (partition, read) = (state.partition(), state.applied_index());
            let blocks = self.archive.blocks(partition, read).await.expect("blocks");
            let entries = blocks.iter().flat_map(|it| it.entries().expect("opens"));
            for logged in entries.filter(|logged| logged.index > read) {
                match logged.payload {
                    Some(bytes) => self.record_entry(at, logged.index, &bytes),
                    None => (self.logs[at].state.apply_blank(logged.index)).expect("the next"),
                }
            }
        }
    }

    fn record_entry(&mut self, partition: usize, index: u64, bytes: &[u8]) {
        let entry = Entry::decode(bytes).expect("an entry");
        let mut commands = Vec::new();
        for record in &entry.commands {
            let command: Command = codec::decode(record.body).expect("a command");
            let Some(issued) = command.into_domain() else {
                continue;
            };
            let command = json!(issued.command);
            let (domain, command) = variant(&command);
            let (name, sent) = variant(command);
            if domain == "Saleroom" {
                self.names.insert(name.clone());
            } else if domain != "Wallet" {
                continue;
            }
            let key = record.key.0.to_string();
            commands.push(json!({"key": key, "by": issued.by, "name": name, "sent": sent}));
        }
        self.commands += commands.len();
        let log = &mut self.logs[partition];
        let line = json!({
            "partition": partition,
            "at": entry.now.max(log.state.clock()).as_millis(),
            "arrivals": log.arrivals(&entry.deliveries),
            "commands": commands,
        });
        self.lines.push(line.to_string());
        log.apply(index, bytes);
    }

    /// Whether the inputs include the command `last`, and every cross-partition message and payment that followed.
    pub(super) fn is_complete_with(&self, last: &str) -> bool {
        let is_idle = |from: &Log| {
            let post = from.state.post();
            let has_arrived = |to: &Log| {
                let taken = to.state.post().messages().taken(from.state.partition());
                taken.mark == post.messages().acknowledged(to.state.partition()).mark
            };
            post.messages().waiting() == 0
                && self.logs.iter().all(has_arrived)
                && post.outbox().iter().all(|it| payment_task(it).is_none())
        };
        self.names.contains(last) && self.logs.iter().all(is_idle)
    }
}

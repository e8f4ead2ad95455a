//! `grid load desk`: customers file requests at a desk while its staff come and go and its leader node is killed.
//!
//! ```text
//!   each round:  staff change ──► each customer files a request ──► the leader is killed ──► check once it is stable
//!                     ──► staff change again ──► check ──► the staff present answer and solve all requests
//!   afterwards:  this program's webhook receiver must have been notified of each solved request
//! ```
//!
//! A check verifies that each request is assigned to a staff member who is present, and that their loads differ by at most one
//! request. It uses only the gateways' API, as a desk lead would.

mod receiver;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use spacegrid_client::{Client, Gateways};
use uuid::Uuid;

use crate::api::Api;
use crate::data_dir::DataDir;
use crate::failure::Failure;
use crate::harness::fault::{kill_and_await_recovery, leader_of};
use crate::harness::identity;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::client_gateways;
use crate::output::{Output, table, with_commas};
use receiver::Receiver;

/// How long the desk may take to become stable.
const STABLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the simulated users retry a request.
const DEADLINE: Duration = Duration::from_secs(60);
const POLL_PAUSE: Duration = Duration::from_millis(250);
/// The duration of a staff member's presence, in seconds: longer than any round.
const PRESENT_S: u32 = 600;
/// How long the receiver waits for the next webhook.
const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct DeskPlan {
    pub(crate) clients: usize,
    pub(crate) staff: usize,
    /// The number of rounds; each customer files one request per round.
    pub(crate) rounds: u32,
    /// In how many of the rounds the desk's leader is killed.
    pub(crate) kills: u32,
    pub(crate) data_dir: DataDir,
    pub(crate) partitions: u32,
    pub(crate) seed: u64,
}

#[derive(Debug, Serialize)]
struct Round {
    present: usize,
    requests: usize,
    /// The largest difference between two staff members' loads, after the requests were filed.
    apart: u64,
    /// The same difference after the staff changed.
    apart_after_change: u64,
    /// Requests that were unassigned, or assigned to an absent staff member.
    without_anybody: usize,
    /// Whether the leader was killed.
    killed: bool,
    seconds: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct DeskReport {
    clients: usize,
    staff: usize,
    rounds: Vec<Round>,
    solved: usize,
    /// Solved requests whose webhook arrived.
    signals: usize,
    /// Webhooks that were delivered again because the sending node died before it recorded the response.
    signals_again: usize,
    ok: bool,
}

#[derive(Debug, Deserialize, PartialEq, Eq)]
struct DeskView {
    staff: Vec<StaffView>,
    waiting_count: u32,
}

#[derive(Debug, Deserialize, PartialEq, Eq)]
struct StaffView {
    user: Uuid,
    is_present: bool,
    load: u64,
}

#[derive(Debug, Deserialize)]
struct RequestPage {
    requests: Vec<RequestRow>,
    next: Option<u32>,
}

#[derive(Debug, Deserialize)]
struct RequestRow {
    request: RequestView,
}

#[derive(Debug, Deserialize)]
struct RequestView {
    request_id: Uuid,
    assigned_to: Option<Uuid>,
}

/// The benchmark's desk, accessed as its lead.
struct Desk<'a> {
    api: &'a Api,
    id: Uuid,
    staff: Vec<Uuid>,
}

impl Desk<'_> {
    async fn open(&self, receiver: &Receiver) -> anyhow::Result<()> {
        let staff = self.staff.iter();
        let staff: Vec<Value> = staff
            .map(|user| json!({"user": user, "role": "agent"}))
            .collect();
        let settings = json!({"desk_id": self.id, "name": "grid load desk", "staff": staff});
        let _: Value = self.api.post("/v1/desk/set", &settings, None).await?;
        let url = receiver.url();
        let receivers =
            json!({"desk_id": self.id, "receivers": [{"name": "grid load", "url": url}]});
        let _: Value = self
            .api
            .post("/v1/desk/receivers", &receivers, None)
            .await?;
        Ok(())
    }

    /// Polls until the desk is stable with `waiting` waiting requests, and returns its state.
    async fn await_stable(&self, waiting: usize) -> anyhow::Result<DeskView> {
        let until = Instant::now() + STABLE_TIMEOUT;
        let path = format!("/v1/desk?desk_id={}", self.id);
        let mut before: Option<DeskView> = None;
        loop {
            let now: DeskView = self.api.get(&path).await?;
            if now.waiting_count as usize == waiting && before.as_ref() == Some(&now) {
                return Ok(now);
            }
            ensure!(
                Instant::now() < until,
                "the desk did not stabilise: {} requests are waiting instead of {waiting}",
                now.waiting_count
            );
            before = Some(now);
            tokio::time::sleep(POLL_PAUSE).await;
        }
    }

    /// All unanswered requests, by assignee.
    async fn unanswered(&self) -> anyhow::Result<BTreeMap<Option<Uuid>, Vec<Uuid>>> {
        let mut all: BTreeMap<_, Vec<Uuid>> = BTreeMap::new();
        let mut before = String::new();
        loop {
            let path = format!("/v1/desk/requests?desk_id={}&status=new{before}", self.id);
            let page: RequestPage = self.api.get(&path).await?;
            for RequestRow { request } in page.requests {
                let assigned = all.entry(request.assigned_to).or_default();
                assigned.push(request.request_id);
            }
            match page.next {
                Some(next) => before = format!("&before={next}"),
                None => return Ok(all),
            }
        }
    }

    /// The spread of the present staff's loads, and the number of requests that none of them has.
    async fn check_assignments(&self, waiting: usize) -> anyhow::Result<(u64, usize)> {
        let now = self.await_stable(waiting).await?;
        let present = now.staff.iter().filter(|one| one.is_present);
        let loads: Vec<u64> = present.clone().map(|one| one.load).collect();
        let apart = loads.iter().max().zip(loads.iter().min());
        let present: BTreeSet<Uuid> = present.map(|one| one.user).collect();
        let assigned = self.unanswered().await?;
        let unassigned = assigned.iter().filter(|(user, _)| match user {
            Some(user) => !present.contains(user),
            None => true,
        });
        let unassigned = unassigned.map(|(_, requests)| requests.len()).sum();
        Ok((apart.map_or(0, |(most, least)| most - least), unassigned))
    }

    /// Kills the node that leads the desk, and waits until it is back.
    async fn kill_leader(&self, plan: &DeskPlan) -> anyhow::Result<()> {
        let leader = leader_of(self.api, plan.partitions, self.id).await?;
        kill_and_await_recovery(&plan.data_dir, self.api, leader).await
    }
}

/// A simulated customer or staff member.
struct Person {
    client: Client,
    is_present: bool,
}

async fn connect(gateways: &Gateways, people: &[Uuid]) -> anyhow::Result<Vec<Person>> {
    let connecting = people.iter().map(async |user| {
        let client =
            Client::connect_as_within(gateways.clone(), identity::of_client(*user), DEADLINE)
                .await?;
        anyhow::Ok(Person {
            client,
            is_present: false,
        })
    });
    try_join_all(connecting).await
}

/// Makes about half of the staff present, and at least one member.
async fn change_presence(
    desk: Uuid,
    staff: &mut [Person],
    random: &mut SeededRng,
) -> anyhow::Result<()> {
    let first = random.below(staff.len() as u64) as usize;
    let wanted: Vec<bool> = (0..staff.len())
        .map(|place| place == first || random.below(2) == 0)
        .collect();
    let changing = staff.iter_mut().zip(wanted);
    try_join_all(changing.map(async |(person, is_wanted)| {
        if person.is_present != is_wanted {
            let for_s = if is_wanted { PRESENT_S } else { 0 };
            let request = json!({"desk_id": desk, "for_s": for_s});
            let _: Value = person.client.call("be_present", &request).await?;
            person.is_present = is_wanted;
        }
        anyhow::Ok(())
    }))
    .await?;
    Ok(())
}

async fn file_requests(desk: Uuid, clients: &mut [Person], round: u32) -> anyhow::Result<()> {
    let request = json!({
        "desk_id": desk, "subject": format!("Question {round}"), "text": "Where is my seat?",
    });
    let filing = clients.iter_mut().map(async |person| {
        let filed: Result<Value, _> = person.client.call("file_request", &request).await;
        filed
    });
    try_join_all(filing).await?;
    Ok(())
}

/// The present staff answer and solve all their requests. Returns the number solved.
async fn solve(desk: Uuid, staff: &mut [Person]) -> anyhow::Result<usize> {
    #[derive(Deserialize)]
    struct AssignedRequests {
        mine: Vec<RequestRow>,
    }
    let present = staff.iter_mut().filter(|person| person.is_present);
    let solving = present.map(async |person| {
        let client = &mut person.client;
        let mut solved = 0;
        loop {
            let AssignedRequests { mine } = client.call("desk", &json!({"desk_id": desk})).await?;
            if mine.is_empty() {
                return anyhow::Ok(solved);
            }
            for RequestRow { request } in mine {
                let id = request.request_id;
                let answer = json!({"desk_id": desk, "request_id": id, "text": "In row 7."});
                let _: Value = client.call("write_message", &answer).await?;
                let status = json!({"desk_id": desk, "request_id": id, "status": "solved"});
                let _: Value = client.call("set_status", &status).await?;
                solved += 1;
            }
        }
    });
    Ok(try_join_all(solving).await?.into_iter().sum())
}

pub(crate) async fn run(output: Output, plan: &DeskPlan, api: &Api) -> anyhow::Result<DeskReport> {
    let mut random = SeededRng::new(plan.seed);
    let receiver = Receiver::start().await?;
    let desk = Desk {
        api,
        id: random.uuid(),
        staff: (0..plan.staff).map(|_| random.uuid()).collect(),
    };
    desk.open(&receiver).await?;
    let gateways = client_gateways(api.gateways())?;
    let people: Vec<Uuid> = (0..plan.clients).map(|_| random.uuid()).collect();
    let mut clients = connect(&gateways, &people).await?;
    let mut staff = connect(&gateways, &desk.staff).await?;
    let bar = output.bar(plan.rounds.into(), "rounds");
    let (mut rounds, mut solved) = (Vec::new(), 0);
    for number in 0..plan.rounds {
        let began = Instant::now();
        change_presence(desk.id, &mut staff, &mut random).await?;
        // The kills are spread evenly over the rounds, starting with the first.
        let killed = (number * plan.kills) % plan.rounds < plan.kills;
        let kill = async {
            match killed {
                true => desk.kill_leader(plan).await,
                false => Ok(()),
            }
        };
        tokio::try_join!(file_requests(desk.id, &mut clients, number), kill)?;
        let (apart, unassigned) = desk.check_assignments(clients.len()).await?;
        change_presence(desk.id, &mut staff, &mut random).await?;
        let (apart_after_change, unassigned_after_change) =
            desk.check_assignments(clients.len()).await?;
        solved += solve(desk.id, &mut staff).await?;
        desk.await_stable(0).await?;
        rounds.push(Round {
            present: staff.iter().filter(|person| person.is_present).count(),
            requests: clients.len(),
            apart,
            apart_after_change,
            without_anybody: unassigned + unassigned_after_change,
            killed,
            seconds: began.elapsed().as_secs_f64(),
        });
        bar.inc(1);
    }
    bar.finish_and_clear();
    let (signals, signals_again) = receiver.wait_for(solved, WEBHOOK_TIMEOUT).await;
    if signals == 0 {
        let text = "no webhook arrived: nodes send webhooks to this machine only with the settings \
                    signals.allowed = [\"127.0.0.1\"] and signals.allow_http = true";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let is_balanced = |round: &Round| {
        round.apart <= 1 && round.apart_after_change <= 1 && round.without_anybody == 0
    };
    let all = plan.clients * plan.rounds as usize;
    Ok(DeskReport {
        clients: plan.clients,
        staff: plan.staff,
        ok: rounds.iter().all(is_balanced) && solved == all && signals == all,
        rounds,
        solved,
        signals,
        signals_again,
    })
}

impl DeskReport {
    pub(crate) fn is_ok(&self) -> bool {
        self.ok
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let mut rows = table([
                "round",
                "staff present",
                "requests",
                "loads apart",
                "after a change",
                "unassigned",
                "leader",
                "seconds",
            ]);
            for (number, round) in (1..).zip(&self.rounds) {
                rows.add_row([
                    number.to_string(),
                    format!("{} of {}", round.present, self.staff),
                    with_commas(round.requests as u64),
                    round.apart.to_string(),
                    round.apart_after_change.to_string(),
                    round.without_anybody.to_string(),
                    if round.killed { "killed" } else { "" }.to_owned(),
                    format!("{:.1}", round.seconds),
                ]);
            }
            let mut text = format!("{rows}\n\n");
            // Writing to a string cannot fail.
            let _ = write!(
                text,
                "{} requests solved; {} webhooks received, and {} duplicates\n{}",
                with_commas(self.solved as u64),
                with_commas(self.signals as u64),
                with_commas(self.signals_again as u64),
                match self.ok {
                    true => "every request was assigned, and the staff's loads were balanced",
                    false => "a check FAILS",
                }
            );
            text
        })
    }
}

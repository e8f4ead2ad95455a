//! The assignment of requests, compared with a model that scans all requests at every step.

use std::collections::BTreeMap;

use app_rules::UserId;
use app_rules::desk::{
    Assign, BePresent, DESK_ID, FileRequest, REASSIGN_BATCH_SIZE, RequestStatus, SetDesk,
};
use proptest::prelude::*;
use uuid::Uuid;

use crate::declared::desk::requests::{
    MINUTE_MS, file_request, grid_with_agents, manager, new_request, requests, send_desk,
    set_status, write,
};
use crate::declared::test_grid::{TestGrid, restored, user};

const ANSWER_TIMEOUT_MS: u64 = 15 * MINUTE_MS;
const PRESENT_MS: u64 = 600_000;
/// All users file requests. Those from `FIRST_OF_STAFF` on are also agents.
const PEOPLE: u128 = 8;
const FIRST_OF_STAFF: u128 = 3;

#[derive(Clone, Copy, Debug)]
enum Step {
    File(u128, bool),
    Arrive(u128),
    Leave(u128),
    Answer(u128, usize),
    Write(usize),
    Solve(usize),
    Take(u128, usize),
    Wait(u64),
    Restart,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let pick = || 0..20_usize;
    let staff = || FIRST_OF_STAFF..PEOPLE;
    let step = prop_oneof![
        8 => (0..PEOPLE, any::<bool>()).prop_map(|(who, is_heavy)| Step::File(who, is_heavy)),
        5 => staff().prop_map(Step::Arrive),
        2 => staff().prop_map(Step::Leave),
        4 => (staff(), pick()).prop_map(|(who, pick)| Step::Answer(who, pick)),
        3 => pick().prop_map(Step::Write),
        3 => pick().prop_map(Step::Solve),
        1 => (staff(), pick()).prop_map(|(who, pick)| Step::Take(who, pick)),
        2 => (1..12 * MINUTE_MS).prop_map(Step::Wait),
        1 => Just(Step::Restart),
    ];
    prop::collection::vec(step, 1..120)
}

#[derive(Clone, Debug, Default)]
struct ModelRequest {
    client: OptionalUser,
    weight: u32,
    is_open: bool,
    assignee: OptionalUser,
    has_replied: bool,
    is_manual: bool,
    assigned_at: u64,
    waits_since: Option<u64>,
}

type OptionalUser = Option<UserId>;

/// A naive implementation of the assignment rules.
#[derive(Debug, Default)]
struct Model {
    requests: Vec<ModelRequest>,
    /// For each agent: when their presence expires, and the sequence number of their latest assignment.
    staff: BTreeMap<UserId, (Option<u64>, u64)>,
    assignments: u64,
    round_at: Option<u64>,
}

impl Model {
    fn is_present(&self, who: OptionalUser) -> bool {
        who.is_some_and(|who| self.staff[&who].0.is_some())
    }

    fn present_agents(&self) -> Vec<UserId> {
        let staff = self.staff.keys().copied();
        staff.filter(|who| self.is_present(Some(*who))).collect()
    }

    fn load(&self, who: UserId) -> u32 {
        let open = self.requests.iter().filter(|request| request.is_open);
        let theirs = open.filter(|request| request.assignee == Some(who));
        theirs.map(|request| request.weight).sum()
    }

    fn least_loaded(&self, excluded: &[OptionalUser]) -> OptionalUser {
        let present_agents = self.present_agents().into_iter();
        let eligible = present_agents.filter(|who| !excluded.contains(&Some(*who)));
        eligible.min_by_key(|who| (self.load(*who), self.staff[who].1, *who))
    }

    fn assign(&mut self, index: usize, to: UserId, now: u64, is_manual: bool) {
        self.assignments += 1;
        self.staff
            .get_mut(&to)
            .expect("the agent is on the staff")
            .1 = self.assignments;
        let request = &mut self.requests[index];
        (request.assignee, request.assigned_at) = (Some(to), now);
        (request.has_replied, request.is_manual) = (false, is_manual);
    }

    fn ensure_assigned(&mut self, index: usize, now: u64) {
        let request = &self.requests[index];
        if request.is_open
            && !self.is_present(request.assignee)
            && let Some(to) = self.least_loaded(&[request.client])
        {
            self.assign(index, to, now, false);
        }
    }

    /// A request that may go from the most loaded to the least.
    fn next_move(&self) -> Option<(usize, UserId)> {
        let to = self.least_loaded(&[])?;
        let mut best = None;
        for from in self.present_agents() {
            let eligible = |request: &&(usize, &ModelRequest)| {
                let (_, request) = request;
                let is_free = request.is_open && !request.has_replied && !request.is_manual;
                is_free && request.assignee == Some(from) && request.client != Some(to)
            };
            let requests = self.requests.iter().enumerate();
            let requests: Vec<_> = requests.collect();
            let lightest = requests.iter().filter(eligible);
            let lightest =
                lightest.min_by_key(|(index, request)| (request.weight, usize::MAX - index));
            let load = self.load(from);
            if let Some((index, request)) = lightest
                && load > self.load(to) + request.weight
                && best.is_none_or(|(most, _)| load > most)
            {
                best = Some((load, *index));
            }
        }
        best.map(|(_, index)| (index, to))
    }

    /// Fires all deadlines that are due, in order.
    fn tick(&mut self, now: u64) {
        loop {
            let away = self
                .staff
                .iter()
                .filter_map(|(who, (until, _))| Some(((*until)?, *who)));
            let away = away.min().filter(|(at, _)| *at <= now);
            let has_others = self.present_agents().len() > 1;
            let reply_deadline = |(index, request): (usize, &ModelRequest)| {
                let waits = request
                    .waits_since
                    .filter(|_| request.is_open && !request.has_replied)?;
                request.assignee?;
                Some((waits.max(request.assigned_at) + ANSWER_TIMEOUT_MS, index))
            };
            let late = self
                .requests
                .iter()
                .enumerate()
                .filter_map(reply_deadline)
                .min();
            let late = late.filter(|(at, _)| *at <= now && has_others);
            let round = self.round_at.filter(|at| *at <= now);
            let first = [away.map(|(at, _)| at), late.map(|(at, _)| at), round];
            let Some(first) = first.into_iter().flatten().min() else {
                return;
            };
            if let Some((_, who)) = away.filter(|(at, _)| *at == first) {
                self.staff
                    .get_mut(&who)
                    .expect("the agent is on the staff")
                    .0 = None;
                self.round_at = Some(now);
            } else if let Some((_, index)) = late.filter(|(at, _)| *at == first) {
                let request = &self.requests[index];
                match self.least_loaded(&[request.client, request.assignee]) {
                    Some(to) => self.assign(index, to, now, false),
                    None => self.requests[index].assigned_at = now,
                }
            } else {
                self.round_at = None;
                for index in 0..self.requests.len() {
                    self.ensure_assigned(index, now);
                }
                while let Some((index, to)) = self.next_move() {
                    self.assign(index, to, now, false);
                }
            }
        }
    }
}

/// The assignee of each open request, from the replicated state.
fn assignees(grid: &mut TestGrid) -> Vec<OptionalUser> {
    let requests = requests(grid).into_iter();
    let users = requests.map(|request| request.assigned_to.filter(|_| request.status.is_open()));
    users.collect()
}

fn present(for_s: u32) -> BePresent {
    BePresent {
        for_s: Some(for_s),
        ..BePresent::default()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The test grid checks after each entry that no request is unassigned while an eligible agent is present.
    #[test]
    fn requests_are_assigned_as_in_the_model(steps in steps()) {
        let staff: Vec<UserId> = (FIRST_OF_STAFF..PEOPLE).map(user).collect();
        let mut grid = grid_with_agents(&staff);
        let weights = [(app_rules::desk::AboutKind::Payment, 3)];
        let set = SetDesk { weights: Some(weights.into()), ..SetDesk::default() };
        grid.submit_as(manager(), set.into()).expect("a manager");
        let mut model = Model::default();
        model.staff.extend(staff.iter().map(|who| (*who, (None, 0))));
        let mut ids: Vec<Uuid> = Vec::new();
        for (number, step) in steps.into_iter().enumerate() {
            // The entry comes a millisecond later, and due deadlines fire before it.
            let now = grid.now + 1;
            let nth = |pick: usize| (!ids.is_empty()).then(|| pick % ids.len());
            let text = format!("{number}");
            match step {
                Step::File(who, is_heavy) => {
                    model.tick(now);
                    let about = is_heavy.then_some(app_rules::desk::About {
                        kind: app_rules::desk::AboutKind::Payment,
                        id: Uuid::nil(),
                        event_id: None,
                    });
                    let command = FileRequest { about, ..new_request(&text) };
                    let filed = send_desk(&mut grid, user(who), command);
                    let Ok(app_rules::desk::Done::Own(own)) = filed else {
                        panic!("{filed:?}");
                    };
                    ids.push(own.request_id);
                    model.requests.push(ModelRequest {
                        client: Some(user(who)),
                        weight: if is_heavy { 3 } else { 1 },
                        is_open: true,
                        waits_since: Some(now),
                        ..ModelRequest::default()
                    });
                    model.ensure_assigned(ids.len() - 1, now);
                }
                Step::Arrive(who) => {
                    model.tick(now);
                    send_desk(&mut grid, user(who), present(600)).expect("the caller is on the staff");
                    let until = &mut model.staff.get_mut(&user(who)).expect("the caller is on the staff").0;
                    if until.replace(now + PRESENT_MS).is_none() {
                        model.round_at = Some(now);
                    }
                }
                Step::Leave(who) => {
                    model.tick(now);
                    send_desk(&mut grid, user(who), present(0)).expect("the caller is on the staff");
                    if model.staff.get_mut(&user(who)).expect("the caller is on the staff").0.take().is_some() {
                        model.round_at = Some(now);
                    }
                }
                Step::Answer(who, pick) => if let Some(index) = nth(pick) {
                    model.tick(now);
                    let who = user(who);
                    let done = write(&mut grid, who, ids[index], &text);
                    if model.requests[index].client == Some(who) {
                        // In their own request, an agent writes as the client.
                        let request = &mut model.requests[index];
                        request.is_open = true;
                        request.waits_since.get_or_insert(now);
                        model.ensure_assigned(index, now);
                        continue;
                    }
                    done.expect("the caller is on the staff");
                    let request = &mut model.requests[index];
                    request.waits_since = None;
                    if request.is_open {
                        let (is_assignee, has_replied) = (request.assignee == Some(who), request.has_replied);
                        if !is_assignee && !has_replied && model.is_present(Some(who)) {
                            model.assign(index, who, now, true);
                        }
                        let request = &mut model.requests[index];
                        request.has_replied |= request.assignee == Some(who);
                        model.ensure_assigned(index, now);
                    }
                },
                Step::Write(pick) => if let Some(index) = nth(pick) {
                    model.tick(now);
                    let request = &mut model.requests[index];
                    let client = request.client.expect("a request has a client");
                    write(&mut grid, client, ids[index], &text).expect("their own");
                    request.is_open = true;
                    request.waits_since.get_or_insert(now);
                    model.ensure_assigned(index, now);
                },
                Step::Solve(pick) => if let Some(index) = nth(pick) {
                    model.tick(now);
                    let lead = user(FIRST_OF_STAFF);
                    let is_own = model.requests[index].client == Some(lead);
                    let solved = set_status(&mut grid, lead, ids[index], RequestStatus::Solved);
                    if !is_own {
                        solved.expect("the caller is on the staff");
                        let request = &mut model.requests[index];
                        (request.is_open, request.waits_since) = (false, None);
                    }
                },
                Step::Take(who, pick) => if let Some(index) = nth(pick) {
                    model.tick(now);
                    let assign = Assign { desk_id: None, request_id: ids[index], to: None };
                    if send_desk(&mut grid, user(who), assign).is_ok() {
                        let request = &model.requests[index];
                        prop_assert!(request.is_open && request.client != Some(user(who)));
                        let is_taken = request.has_replied || request.is_manual;
                        if request.assignee != Some(user(who)) || !is_taken {
                            model.assign(index, user(who), now, true);
                        }
                    }
                },
                Step::Wait(ms) => {
                    grid.now += ms;
                    grid.apply(grid.layout.partition_of(DESK_ID), None, vec![]);
                    model.tick(grid.now);
                }
                Step::Restart => {
                    let partition = grid.layout.partition_of(DESK_ID);
                    let state = grid.state(partition);
                    *state = restored(state);
                }
            }
            let is_rebalanced = model.round_at.is_some();
            let partition = grid.layout.partition_of(DESK_ID);
            while is_rebalanced
                && let Some(due) = grid.state(partition).next_deadline()
                && due.as_millis() <= grid.now
            {
                grid.apply(partition, None, vec![]);
                model.tick(grid.now);
            }
            let expected = model.requests.iter();
            let expected: Vec<_> = expected.map(|request| request.assignee.filter(|_| request.is_open)).collect();
            prop_assert_eq!(assignees(&mut grid), expected, "after {:?}", step);
            if is_rebalanced {
                prop_assert_eq!(model.next_move(), None, "the loads are no more than one request apart");
            }
        }
    }
}

/// Ten thousand open requests, and fifty agents who arrive and leave: every entry does a bounded part of the work.
#[test]
fn a_full_desk_is_reassigned_in_batches() {
    const CLIENTS: u128 = 250;
    const EACH: u128 = 40;
    let staff: Vec<UserId> = (1_000..1_050).map(user).collect();
    let mut grid = grid_with_agents(&staff);
    grid.is_checked = false;
    for client in 0..CLIENTS {
        for number in 0..EACH {
            file_request(&mut grid, user(client), &format!("{number}"));
        }
    }
    let partition = grid.layout.partition_of(DESK_ID);
    let settle = |grid: &mut TestGrid| {
        let mut entries = 0;
        while let Some(due) = grid.state(partition).next_deadline()
            && due.as_millis() < grid.now + 1_000
        {
            grid.now = grid.now.max(due.as_millis());
            let (_, changes) = grid.apply(partition, None, vec![]);
            assert!(
                changes.len() <= REASSIGN_BATCH_SIZE + staff.len(),
                "{}",
                changes.len()
            );
            entries += 1;
        }
        entries
    };
    let loads = |grid: &mut TestGrid| {
        let mut loads: BTreeMap<OptionalUser, u128> = BTreeMap::new();
        for who in assignees(grid) {
            *loads.entry(who).or_default() += 1;
        }
        loads
    };
    for who in &staff {
        send_desk(&mut grid, *who, present(600)).expect("the caller is on the staff");
    }
    assert!(settle(&mut grid) as u128 >= CLIENTS * EACH / REASSIGN_BATCH_SIZE as u128);
    let each = CLIENTS * EACH / staff.len() as u128;
    let all = loads(&mut grid);
    assert_eq!(all.len(), staff.len());
    assert!(all.values().all(|load| *load == each), "{all:?}");

    for who in &staff[1..] {
        send_desk(&mut grid, *who, present(0)).expect("the caller is on the staff");
    }
    settle(&mut grid);
    let all = loads(&mut grid);
    assert_eq!(
        all.into_iter().collect::<Vec<_>>(),
        [(Some(staff[0]), CLIENTS * EACH)]
    );
    send_desk(&mut grid, staff[7], present(600)).expect("the caller is on the staff");
    settle(&mut grid);
    let half = CLIENTS * EACH / 2;
    assert!(loads(&mut grid).values().all(|load| *load == half));
    grid.state(partition)
        .check_invariants()
        .expect("the invariants hold");
}

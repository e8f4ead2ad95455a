//! The assignment of requests, compared with a model that scans all requests at every step.

use std::collections::BTreeMap;

use app_rules::UserId;
use app_rules::desk::{
    Assign, BePresent, DESK_ID, FileRequest, REASSIGN_BATCH_SIZE, RequestStatus, SetDesk,
};
use proptest::prelude::*;
use uuid::Uuid;

use crate::desk::requests::{
    MINUTE_MS, at_desk, file, manager, new_request, requests, set_status, staffed, write,
};
use crate::test_grid::{TestGrid, restored, user};

const ANSWER_TIMEOUT_MS: u64 = 15 * MINUTE_MS;
const PRESENT_MS: u64 = 600_000;
/// Some of them answer, some ask, some do both.
const PEOPLE: u128 = 8;
const FIRST_OF_STAFF: u128 = 3;

#[derive(Clone, Copy, Debug)]
enum Step {
    File(u128, bool),
    Come(u128),
    Go(u128),
    Answer(u128, usize),
    Write(usize),
    Solve(usize),
    Take(u128, usize),
    Wait(u64),
    Restart,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let which = || 0..20_usize;
    let staff = || FIRST_OF_STAFF..PEOPLE;
    let step = prop_oneof![
        8 => (0..PEOPLE, any::<bool>()).prop_map(|(who, weighs)| Step::File(who, weighs)),
        5 => staff().prop_map(Step::Come),
        2 => staff().prop_map(Step::Go),
        4 => (staff(), which()).prop_map(|(who, which)| Step::Answer(who, which)),
        3 => which().prop_map(Step::Write),
        3 => which().prop_map(Step::Solve),
        1 => (staff(), which()).prop_map(|(who, which)| Step::Take(who, which)),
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
    /// Whether they have answered, or were chosen by hand.
    is_begun: bool,
    is_chosen: bool,
    given_at: u64,
    waits_since: Option<u64>,
}

type OptionalUser = Option<UserId>;

/// The rule by hand.
#[derive(Debug, Default)]
struct Model {
    requests: Vec<ModelRequest>,
    /// Until when they are there, and which giving was their last.
    staff: BTreeMap<UserId, (Option<u64>, u64)>,
    given: u64,
    round_at: Option<u64>,
}

impl Model {
    fn is_here(&self, who: OptionalUser) -> bool {
        who.is_some_and(|who| self.staff[&who].0.is_some())
    }

    fn here(&self) -> Vec<UserId> {
        let staff = self.staff.keys().copied();
        staff.filter(|who| self.is_here(Some(*who))).collect()
    }

    fn load(&self, who: UserId) -> u32 {
        let open = self.requests.iter().filter(|modelled| modelled.is_open);
        let theirs = open.filter(|modelled| modelled.assignee == Some(who));
        theirs.map(|modelled| modelled.weight).sum()
    }

    fn least_loaded(&self, but_not: &[OptionalUser]) -> OptionalUser {
        let here = self.here().into_iter();
        let may = here.filter(|who| !but_not.contains(&Some(*who)));
        may.min_by_key(|who| (self.load(*who), self.staff[who].1, *who))
    }

    fn give(&mut self, place: usize, to: UserId, now: u64, is_chosen: bool) {
        self.given += 1;
        self.staff
            .get_mut(&to)
            .expect("the agent is on the staff")
            .1 = self.given;
        let modelled = &mut self.requests[place];
        (modelled.assignee, modelled.given_at) = (Some(to), now);
        (modelled.is_begun, modelled.is_chosen) = (false, is_chosen);
    }

    fn place(&mut self, place: usize, now: u64) {
        let modelled = &self.requests[place];
        if modelled.is_open
            && !self.is_here(modelled.assignee)
            && let Some(to) = self.least_loaded(&[modelled.client])
        {
            self.give(place, to, now, false);
        }
    }

    /// A request that may go from the most loaded to the least.
    fn move_(&self) -> Option<(usize, UserId)> {
        let to = self.least_loaded(&[])?;
        let mut best = None;
        for from in self.here() {
            let may = |modelled: &&(usize, &ModelRequest)| {
                let (_, modelled) = modelled;
                let is_free = modelled.is_open && !modelled.is_begun && !modelled.is_chosen;
                is_free && modelled.assignee == Some(from) && modelled.client != Some(to)
            };
            let requests = self.requests.iter().enumerate();
            let requests: Vec<_> = requests.collect();
            let lightest = requests.iter().filter(may);
            let lightest =
                lightest.min_by_key(|(place, modelled)| (modelled.weight, usize::MAX - place));
            let load = self.load(from);
            if let Some((place, modelled)) = lightest
                && load > self.load(to) + modelled.weight
                && best.is_none_or(|(most, _)| load > most)
            {
                best = Some((load, *place));
            }
        }
        best.map(|(_, place)| (place, to))
    }

    /// Everything that is due at a time, one after another.
    fn tick(&mut self, now: u64) {
        loop {
            let away = self
                .staff
                .iter()
                .filter_map(|(who, (until, _))| Some(((*until)?, *who)));
            let away = away.min().filter(|(at, _)| *at <= now);
            let has_others = self.here().len() > 1;
            let sits = |(place, modelled): (usize, &ModelRequest)| {
                let waits = modelled
                    .waits_since
                    .filter(|_| modelled.is_open && !modelled.is_begun)?;
                modelled.assignee?;
                Some((waits.max(modelled.given_at) + ANSWER_TIMEOUT_MS, place))
            };
            let late = self.requests.iter().enumerate().filter_map(sits).min();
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
            } else if let Some((_, place)) = late.filter(|(at, _)| *at == first) {
                let modelled = &self.requests[place];
                match self.least_loaded(&[modelled.client, modelled.assignee]) {
                    Some(to) => self.give(place, to, now, false),
                    None => self.requests[place].given_at = now,
                }
            } else {
                self.round_at = None;
                for place in 0..self.requests.len() {
                    self.place(place, now);
                }
                while let Some((place, to)) = self.move_() {
                    self.give(place, to, now, false);
                }
            }
        }
    }
}

/// The assignee of each open request, from the replicated state.
fn held(grid: &mut TestGrid) -> Vec<OptionalUser> {
    let requests = requests(grid).into_iter();
    let of = requests.map(|request| request.assigned_to.filter(|_| request.status.is_open()));
    of.collect()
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
        let mut grid = staffed(&staff);
        let weights = [(app_rules::desk::AboutKind::Payment, 3)];
        let set = SetDesk { weights: Some(weights.into()), ..SetDesk::default() };
        grid.order_as(manager(), set.into()).expect("a manager");
        let mut model = Model::default();
        model.staff.extend(staff.iter().map(|who| (*who, (None, 0))));
        let mut ids: Vec<Uuid> = Vec::new();
        for (number, step) in steps.into_iter().enumerate() {
            // The entry comes a millisecond later, and what is due goes first.
            let now = grid.now + 1;
            let nth = |which: usize| (!ids.is_empty()).then(|| which % ids.len());
            let text = format!("{number}");
            match step {
                Step::File(who, weighs) => {
                    model.tick(now);
                    let about = weighs.then_some(app_rules::desk::About {
                        kind: app_rules::desk::AboutKind::Payment,
                        id: Uuid::nil(),
                        event_id: None,
                    });
                    let order = FileRequest { about, ..new_request(&text) };
                    let filed = at_desk(&mut grid, user(who), order);
                    let Ok(app_rules::desk::Done::Own(own)) = filed else {
                        panic!("{filed:?}");
                    };
                    ids.push(own.request_id);
                    model.requests.push(ModelRequest {
                        client: Some(user(who)),
                        weight: if weighs { 3 } else { 1 },
                        is_open: true,
                        waits_since: Some(now),
                        ..ModelRequest::default()
                    });
                    model.place(ids.len() - 1, now);
                }
                Step::Come(who) => {
                    model.tick(now);
                    at_desk(&mut grid, user(who), present(600)).expect("the caller is on the staff");
                    let until = &mut model.staff.get_mut(&user(who)).expect("the caller is on the staff").0;
                    if until.replace(now + PRESENT_MS).is_none() {
                        model.round_at = Some(now);
                    }
                }
                Step::Go(who) => {
                    model.tick(now);
                    at_desk(&mut grid, user(who), present(0)).expect("the caller is on the staff");
                    if model.staff.get_mut(&user(who)).expect("the caller is on the staff").0.take().is_some() {
                        model.round_at = Some(now);
                    }
                }
                Step::Answer(who, which) => if let Some(place) = nth(which) {
                    model.tick(now);
                    let who = user(who);
                    let done = write(&mut grid, who, ids[place], &text);
                    if model.requests[place].client == Some(who) {
                        // Then they have only asked again.
                        let modelled = &mut model.requests[place];
                        modelled.is_open = true;
                        modelled.waits_since.get_or_insert(now);
                        model.place(place, now);
                        continue;
                    }
                    done.expect("the caller is on the staff");
                    let modelled = &mut model.requests[place];
                    modelled.waits_since = None;
                    if modelled.is_open {
                        let (is_assignee, is_begun) = (modelled.assignee == Some(who), modelled.is_begun);
                        if !is_assignee && !is_begun && model.is_here(Some(who)) {
                            model.give(place, who, now, true);
                        }
                        let modelled = &mut model.requests[place];
                        modelled.is_begun |= modelled.assignee == Some(who);
                        model.place(place, now);
                    }
                },
                Step::Write(which) => if let Some(place) = nth(which) {
                    model.tick(now);
                    let modelled = &mut model.requests[place];
                    let client = modelled.client.expect("a request has a client");
                    write(&mut grid, client, ids[place], &text).expect("their own");
                    modelled.is_open = true;
                    modelled.waits_since.get_or_insert(now);
                    model.place(place, now);
                },
                Step::Solve(which) => if let Some(place) = nth(which) {
                    model.tick(now);
                    let lead = user(FIRST_OF_STAFF);
                    let is_own = model.requests[place].client == Some(lead);
                    let solved = set_status(&mut grid, lead, ids[place], RequestStatus::Solved);
                    if !is_own {
                        solved.expect("the caller is on the staff");
                        let modelled = &mut model.requests[place];
                        (modelled.is_open, modelled.waits_since) = (false, None);
                    }
                },
                Step::Take(who, which) => if let Some(place) = nth(which) {
                    model.tick(now);
                    let assign = Assign { desk_id: None, request_id: ids[place], to: None };
                    if at_desk(&mut grid, user(who), assign).is_ok() {
                        let modelled = &model.requests[place];
                        prop_assert!(modelled.is_open && modelled.client != Some(user(who)));
                        let is_taken = modelled.is_begun || modelled.is_chosen;
                        if modelled.assignee != Some(user(who)) || !is_taken {
                            model.give(place, user(who), now, true);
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
            let is_evened = model.round_at.is_some();
            let partition = grid.layout.partition_of(DESK_ID);
            while is_evened
                && let Some(due) = grid.state(partition).next_deadline()
                && due.as_millis() <= grid.now
            {
                grid.apply(partition, None, vec![]);
                model.tick(grid.now);
            }
            let of_model = model.requests.iter();
            let of_model: Vec<_> = of_model.map(|modelled| modelled.assignee.filter(|_| modelled.is_open)).collect();
            prop_assert_eq!(held(&mut grid), of_model, "after {:?}", step);
            if is_evened {
                prop_assert_eq!(model.move_(), None, "the loads are no more than one request apart");
            }
        }
    }
}

/// Ten thousand open requests, and fifty people who come and go: every entry does a bounded part of the work.
#[test]
fn a_full_desk_is_reassigned_in_batches() {
    const CLIENTS: u128 = 250;
    const EACH: u128 = 40;
    let staff: Vec<UserId> = (1_000..1_050).map(user).collect();
    let mut grid = staffed(&staff);
    grid.is_checked = false;
    for client in 0..CLIENTS {
        for number in 0..EACH {
            file(&mut grid, user(client), &format!("{number}"));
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
        for who in held(grid) {
            *loads.entry(who).or_default() += 1;
        }
        loads
    };
    for who in &staff {
        at_desk(&mut grid, *who, present(600)).expect("the caller is on the staff");
    }
    assert!(settle(&mut grid) as u128 >= CLIENTS * EACH / REASSIGN_BATCH_SIZE as u128);
    let each = CLIENTS * EACH / staff.len() as u128;
    let all = loads(&mut grid);
    assert_eq!(all.len(), staff.len());
    assert!(all.values().all(|load| *load == each), "{all:?}");

    for who in &staff[1..] {
        at_desk(&mut grid, *who, present(0)).expect("the caller is on the staff");
    }
    settle(&mut grid);
    let all = loads(&mut grid);
    assert_eq!(
        all.into_iter().collect::<Vec<_>>(),
        [(Some(staff[0]), CLIENTS * EACH)]
    );
    at_desk(&mut grid, staff[7], present(600)).expect("the caller is on the staff");
    settle(&mut grid);
    let half = CLIENTS * EACH / 2;
    assert!(loads(&mut grid).values().all(|load| *load == half));
    grid.state(partition)
        .check_invariants()
        .expect("the invariants hold");
}

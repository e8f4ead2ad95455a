//! Requests to entities and to services. The test plays the outbox.

use std::sync::Arc;

use deployed_units::requests::{
    ANSWER_WAIT_MS, FinalAnswer, OPEN_REQUESTS_MAX, RETRY_PERIOD_MS, Response, Route,
    ServiceRequest, ServiceResult,
};
use deployed_units::{
    Action, Address, Answer, Change, Command, Edit, Json, Kind, Outcome, Query, Reply, Resolution,
    module,
};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::grid::{Expect as _, Grid, USER};

const FEATURES: &[u8] = include_bytes!("../../../../testing/modules/features-1.wasm");
const ORDER: &str = "features/order/1";
const URL: &str = "https://pay.example/";

fn deploy(grid: &mut Grid, url: &str) {
    let (mut release, _) = module::prepare(FEATURES).unwrap();
    release
        .services
        .insert("payments".to_owned(), url.to_owned());
    grid.change("features", Action::Deploy(Arc::new(release)))
        .unwrap();
    grid.run_for(100);
}

fn new_grid() -> Grid {
    let mut grid = Grid::new();
    deploy(&mut grid, URL);
    grid
}

/// Takes the data of the events with this name.
fn events(grid: &mut Grid, name: &str) -> Vec<Value> {
    let data = grid.changes.drain(..).filter_map(|change| match change {
        Change::Event(event) if event.name == name => {
            serde_json::from_str(event.data.as_str()).ok()
        }
        _ => None,
    });
    data.collect()
}

/// Two accounts, in the partitions 0 and 1. The first has 1,000.
fn accounts(grid: &mut Grid) -> [String; 2] {
    let names = [0, 1].map(|partition| grid.entity_in("features/account/a", partition));
    grid.command(&names[0], "deposit", json!({"amount": 1_000}))
        .done();
    names
}

fn wire(grid: &mut Grid, [from, to]: &[String; 2], amount: u32) {
    let input = json!({"to": to.rsplit('/').next(), "amount": amount, "timeout_ms": 500});
    grid.command(from, "wire", input).done();
}

#[track_caller]
fn assert_answer(grid: &mut Grid, wait_ms: u64, outcome: &str, late: bool) {
    grid.check();
    grid.run_for(wait_ms);
    assert_eq!(
        events(grid, "answered"),
        [json!({"outcome": outcome, "late": late})]
    );
}

#[test]
fn a_request_to_an_entity_gets_exactly_one_final_answer() {
    let mut grid = new_grid();
    let pair = accounts(&mut grid);

    // The receiver has no room for a new account, until the request expires.
    wire(&mut grid, &pair, 1);
    grid.is_memory_full = true;
    grid.run_for(600);
    grid.is_memory_full = false;
    assert_answer(&mut grid, 5_000, "not_done", false);

    for (amount, outcome) in [(5, "ok"), (13, "rejected"), (666, "not_done")] {
        wire(&mut grid, &pair, amount);
        assert_answer(&mut grid, 5_000, outcome, false);
    }
    // The request is delayed, then the answer. The sender cannot tell these apart.
    for (cut_off, outcome) in [(1, "not_done"), (0, "ok")] {
        grid.cut_off = Some(cut_off);
        wire(&mut grid, &pair, 20);
        assert_answer(&mut grid, 5_000, "unknown", false);
        grid.cut_off = None;
        assert_answer(&mut grid, 5_000, outcome, true);
    }
    assert_eq!(
        pair.each_ref()
            .map(|name| grid.stored(name, "")["balance"].clone()),
        [975, 25]
    );
    assert_eq!((grid.status().requests, grid.status().failed), (0, 0));

    wire(&mut grid, &pair, 7);
    grid.lose_messages();
    grid.run_for(31 * 86_400_000);
    assert_eq!(
        events(&mut grid, "grid.request_abandoned")[0]["context"]["amount"],
        7
    );
    assert_eq!(grid.status().requests, 0);
}

fn pay(grid: &mut Grid) -> Outcome {
    grid.command(ORDER, "pay", json!({"amount": 5, "timeout_ms": 500}))
        .outcome
}

fn finish_service_request(grid: &mut Grid, result: &ServiceResult) -> ServiceRequest {
    let request = grid.service_requests.remove(0);
    grid.apply(request.from.key, |units, entry| {
        units.finish_request(entry, &request, result.clone())
    });
    grid.run_for(10);
    grid.check();
    request
}

/// Begins a payment whose service is reachable.
fn send_payment(grid: &mut Grid) -> ServiceRequest {
    assert!(matches!(pay(grid), Outcome::Done(_)));
    finish_service_request(grid, &ServiceResult::Reachable)
}

fn to_json(value: &Value) -> Json {
    Json::parse(value.to_string().as_bytes(), 1_000).unwrap()
}

fn charged() -> ServiceResult {
    ServiceResult::Answered(Response::Ok(to_json(
        &json!({"charge_id": "a charge's ID"}),
    )))
}

#[track_caller]
fn assert_order(grid: &Grid, status: &str, answers: u32, late: bool) {
    let order = grid.stored(ORDER, "");
    assert_eq!(
        json!([order["status"], order["answers"], order["late"]]),
        json!([status, answers, late])
    );
}

fn resolve(grid: &mut Grid, kind: Kind, resolution: Resolution) {
    let failed = grid.failed("features").remove(0);
    assert_eq!(failed.kind, kind);
    grid.send(&Command::Resolve {
        home: failed.key,
        unit: "features".to_owned(),
        tasks: vec![(failed.key, failed.task)],
        resolution,
    });
    grid.run_for(10);
}

fn edit(grid: &mut Grid, edit: Edit) {
    grid.send(&Command::Edit {
        to: Address::parse(ORDER).unwrap(),
        edit,
        by: USER,
    });
}

#[test]
fn a_service_that_charges_and_hangs_gives_unknown_and_then_a_late_answer() {
    let mut grid = new_grid();
    let probe = send_payment(&mut grid);
    grid.run_for(500);
    assert_order(&grid, "unknown", 1, false);
    grid.run_for(60_000);
    let sent = finish_service_request(&mut grid, &charged());
    assert_eq!(
        (probe.may_send, sent.may_send, sent.key),
        (false, true, probe.key)
    );
    assert_order(&grid, "ok", 2, true);

    pay(&mut grid);
    let unsent =
        finish_service_request(&mut grid, &ServiceResult::NotSent("it is down".to_owned()));
    assert_ne!(unsent.key, sent.key);
    assert_order(&grid, "not_done", 3, false);
    deploy(&mut grid, "");
    pay(&mut grid);
    grid.run_for(60_000);
    assert_order(&grid, "not_done", 4, false);
    assert_eq!(
        (grid.status().requests, grid.service_requests.len()),
        (0, 0)
    );
}

#[test]
fn a_failed_request_is_repeated_under_its_key_and_after_a_day_only_by_name() {
    let mut grid = new_grid();
    let key = send_payment(&mut grid).key;
    let failure = ServiceResult::Failed("too long".to_owned());
    finish_service_request(&mut grid, &failure);
    assert_eq!(grid.stored(ORDER, "")["detail"], "too long");
    deploy(&mut grid, URL);
    assert_eq!(finish_service_request(&mut grid, &failure).key, key);

    resolve(
        &mut grid,
        Kind::Service,
        Resolution::Retry(Some(Json::null())),
    );
    grid.run_for(RETRY_PERIOD_MS);
    deploy(&mut grid, URL);
    assert!(grid.service_requests.is_empty());
    assert!(grid.failed("features")[0].error.contains(&key.to_string()));
    resolve(&mut grid, Kind::Service, Resolution::Retry(None));
    assert_eq!(finish_service_request(&mut grid, &charged()).key, key);
    assert_order(&grid, "ok", 2, true);

    send_payment(&mut grid);
    finish_service_request(&mut grid, &ServiceResult::Dropped);
    assert_order(&grid, "unknown", 3, false);
    assert_eq!(events(&mut grid, "grid.task_discarded").len(), 1);
    deploy(&mut grid, URL);
    assert!(grid.service_requests.is_empty());
    assert_eq!(
        (grid.status().overdue_requests, grid.status().failed),
        (1, 0)
    );
}

fn answer(grid: &mut Grid, entity: &str, id: Uuid, response: Response, by: Option<Uuid>) -> Reply {
    let from = grid.address(entity);
    let reply = grid.send(&Command::Answer(Box::new(FinalAnswer {
        from,
        id,
        response,
        by,
    })));
    grid.check();
    grid.run_for(10);
    reply
}

fn answer_not_done(grid: &mut Grid, entity: &str, id: Uuid) -> Reply {
    answer(
        grid,
        entity,
        id,
        Response::NotDone("checked".to_owned()),
        Some(USER),
    )
}

#[test]
fn an_operators_answer_races_the_services_and_the_handler_gets_one_of_them() {
    let mut grid = new_grid();
    // The steps, the handler's final answer, and whether a contradiction is reported.
    for (steps, outcome, is_reported) in [
        ("charged refused", "ok", false),
        ("pending refused charged", "ok", true),
        ("pending failed", "not_done", false),
        ("pending wait charged", "not_done", true),
        ("pending wait declined", "not_done", false),
        ("pending wait failed late late", "not_done", true),
        ("failed closed refused", "not_done", false),
        ("dropped pending wait", "not_done", false),
        ("dropped late refused", "ok", false),
        ("pending dropped late", "ok", true),
        ("late charged", "ok", false),
    ] {
        let request = send_payment(&mut grid);
        grid.run_for(1_000);
        let answers = grid.stored(ORDER, "")["answers"].as_u64().unwrap();
        for step in steps.split(' ') {
            run_race_step(&mut grid, &request, step);
        }
        // A deployment retries all failed tasks.
        deploy(&mut grid, URL);
        grid.run_for(ANSWER_WAIT_MS);
        assert_order(&grid, outcome, u32::try_from(answers).unwrap() + 1, true);
        assert_eq!(
            (grid.status().requests, grid.service_requests.len()),
            (0, 0),
            "{steps}"
        );
        assert_eq!(grid.status().failed, u64::from(is_reported), "{steps}");
        let reports = events(&mut grid, "grid.answer_contradicted");
        assert_eq!(reports.len(), usize::from(is_reported), "{steps}");
        if is_reported {
            resolve(&mut grid, Kind::Reply, Resolution::Discard);
        }
    }
}

fn run_race_step(grid: &mut Grid, request: &ServiceRequest, step: &str) {
    let result = match step {
        "charged" => charged(),
        "declined" => ServiceResult::Answered(Response::Rejected {
            code: "declined".to_owned(),
            message: String::new(),
        }),
        "failed" => ServiceResult::Failed("no answer".to_owned()),
        "dropped" => ServiceResult::Dropped,
        "wait" => {
            grid.run_for(ANSWER_WAIT_MS);
            return;
        }
        "late" => {
            let output = to_json(&json!({"charge_id": "late"}));
            answer(grid, ORDER, request.key, Response::Ok(output), None);
            return;
        }
        _ => {
            let outcome = match answer_not_done(grid, ORDER, request.key) {
                Reply::Found(0) => "pending",
                Reply::Found(_) => "closed",
                _ => "refused",
            };
            assert_eq!(outcome, step);
            let may_attempt = grid.apply(request.from.key, |units, _| {
                units.service_url(request).is_some()
            });
            assert!(!may_attempt);
            return;
        }
    };
    finish_service_request(grid, &result);
}

#[test]
fn an_operator_answers_a_request_to_an_entity_once_it_is_overdue() {
    let mut grid = new_grid();
    let pair = accounts(&mut grid);
    grid.cut_off = Some(0);
    wire(&mut grid, &pair, 20);
    let home = grid.address(&pair[0]).key;
    let query = Query::Requests {
        home,
        unit: "features".to_owned(),
        after: Uuid::nil(),
    };
    let Answer::Requests(open) = grid.apply(home, |units, _| units.query(&query)) else {
        panic!("a listing was expected");
    };
    let early = answer_not_done(&mut grid, &pair[0], open[0].id);
    assert!(matches!(early, Reply::Refused(_)));
    assert_answer(&mut grid, 5_000, "unknown", false);
    assert_eq!(
        answer_not_done(&mut grid, &pair[0], open[0].id),
        Reply::Found(1)
    );
    assert_eq!(
        events(&mut grid, "grid.request_answered")[0]["by"],
        USER.to_string()
    );
    grid.cut_off = None;
    grid.run_for(5_000);
    assert_eq!(grid.stored(&pair[0], "")["balance"], 1_000);
    assert!(grid.failed("features")[0].error.contains("contradicts"));
}

#[test]
fn a_reply_that_fails_or_must_wait_is_kept_and_replaces_an_unhandled_unknown() {
    let mut grid = new_grid();
    send_payment(&mut grid);
    let state = |value: &Value| Edit::Write {
        key: String::new(),
        value: Some(to_json(value)),
        expected: None,
    };
    let repair = state(&grid.stored(ORDER, ""));
    edit(&mut grid, state(&json!({"status": 7})));
    grid.run_for(1_000);
    assert_eq!(grid.status().failed, 1);
    finish_service_request(&mut grid, &charged());
    assert_eq!(grid.status().failed, 1);
    edit(&mut grid, repair);
    resolve(&mut grid, Kind::Reply, Resolution::Retry(None));
    assert_order(&grid, "ok", 1, false);

    // The replies would create the entity again, which needs memory.
    send_payment(&mut grid);
    grid.is_memory_full = true;
    assert!(matches!(pay(&mut grid), Outcome::Busy(_)));
    edit(&mut grid, Edit::Delete);
    grid.run_for(1_000);
    finish_service_request(&mut grid, &charged());
    grid.run_for(5_000);
    assert_eq!(grid.stored(ORDER, ""), Value::Null);
    grid.is_memory_full = false;
    grid.run_for(5_000);
    assert_order(&grid, "ok", 1, false);
}

#[test]
fn the_answer_for_a_removed_unit_is_recorded_and_never_reaches_its_successor() {
    let mut grid = new_grid();
    let request = send_payment(&mut grid);
    let has_url = |grid: &mut Grid| {
        grid.apply(request.from.key, |units, _| {
            units.service_url(&request).is_some()
        })
    };
    assert!(has_url(&mut grid));
    grid.change("features", Action::Remove).unwrap();
    grid.run_for(5_000);
    deploy(&mut grid, URL);
    assert!(!has_url(&mut grid));
    finish_service_request(&mut grid, &charged());
    assert_eq!(grid.stored(ORDER, ""), Value::Null);
    assert_eq!(
        events(&mut grid, "grid.request_abandoned")[0]["key"],
        request.key.to_string()
    );
}

#[test]
fn a_service_without_answers_blocks_only_its_own_requests() {
    let mut grid = new_grid();
    let order = grid.entity_in("features/order/", 0);
    for number in 0..=OPEN_REQUESTS_MAX {
        grid.run_for(5);
        let called = grid.command(&order, "pay", json!({"amount": 1, "timeout_ms": 3_600_000}));
        assert_eq!(
            matches!(called.outcome, Outcome::Busy(_)),
            number == OPEN_REQUESTS_MAX
        );
    }
    assert!(grid.status().blocked.contains("service payments"));
    let pair = accounts(&mut grid);
    wire(&mut grid, &pair, 5);
    assert_answer(&mut grid, 100, "ok", false);
}

#[test]
fn a_route_stays_below_the_assigned_url() {
    for valid in ["", "GET", "PUT /a/b%20c.json", "GET ?range=1..2"] {
        assert!(Route::parse(valid).is_ok(), "{valid}");
    }
    for invalid in [
        "get",
        "GET a",
        "GET /../a",
        "GET /%2E%2e/a",
        "GET /a b",
        "GET /ü",
    ] {
        assert!(Route::parse(invalid).is_err(), "{invalid}");
    }
}

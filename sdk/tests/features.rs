//! Scans, indexes, groups, requests, row migrations and limits, in the test harness.

use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;
use spacegrid_sdk::testing::{TestGrid, Value, json};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
struct Shop {
    cash: u32,
    answers: Vec<(Value, bool)>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
struct Offer {
    owner: String,
    #[schemars(regex(pattern = r"^-?\d+(\.\d+)?$"))]
    price: String,
    #[schemars(extend("format" = "date-time"))]
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Text(String);

type Step = fn(&mut Shop, &mut Context) -> Result;

thread_local!(static STEP: std::cell::Cell<Step> = std::cell::Cell::new(|_, _| Ok(())));
static INITS: AtomicU32 = AtomicU32::new(0);
const SHOP: &str = "shop/mall:a";
const SECOND: Duration = Duration::from_secs(1);

fn count_init() {
    INITS.fetch_add(1, Ordering::Relaxed);
}

fn step(shop: &mut Shop, context: &mut Context, (): ()) -> Result {
    STEP.get()(shop, context)
}

/// Runs a closure as a command.
fn run(grid: &mut TestGrid, step: Step) -> Result {
    STEP.set(step);
    grid.command(SHOP, "step", ()).map(drop)
}

fn is_clerk(_: &mut (), context: &mut Context, (): ()) -> Result<bool> {
    Ok(context.has_own_role(CLERK))
}

fn earn(shop: &mut Shop, _: &mut Context, Text(amount): Text) -> Result {
    shop.cash += amount.parse::<u32>().map_err(|_| Error::new("nan", ""))?;
    Ok(())
}

fn earned(shop: &mut Shop, context: &mut Context, _: Text, answer: Answer<()>) -> Result {
    shop.answers.push((json!(answer), context.is_late()));
    Ok(())
}

fn widen(key: &str, price: Option<u32>) -> Result<Offer> {
    Ok(offer(key, price.ok_or(Error::new("no_price", ""))?))
}

unit! {
    name = "shops";
    role clerk = CLERK;
    init count_init;
    entity shop(Shop) version 2 as grouped {
        collection offers(Offer);
        collection drafts(Offer) = DRAFTS;
        index mine(Offer) by owner, price for User as own = MINE;
        index ending(Offer) on drafts by until = ENDING;
        index richest by cash for clerk;
        listing all for Anyone;
        command step for Anyone;
        request earn(Text) -> ();
        reply earned(Text, ());
        timer earn(Text);
        event said(Text);
        row_migration widen on offers from 1 to 2;
    }
    entity desk(()) {
        command step for clerk | Manager = is_clerk;
    }
}

fn offer(owner: &str, price: impl ToString) -> Offer {
    Offer {
        owner: owner.into(),
        price: price.to_string(),
        until: None,
    }
}

fn keys(rows: impl IntoIterator<Item = (String, Offer)>) -> String {
    rows.into_iter()
        .map(|(key, _)| key)
        .collect::<Vec<_>>()
        .join(" ")
}

fn text(length: usize) -> Text {
    Text("1".repeat(length))
}

#[test]
fn scans_keep_their_bounds_over_batches_and_pages() -> Result {
    run(&mut TestGrid::new(&UNIT), |_, context| {
        for number in 0..400 {
            context.put(&format!("{number:03}"), &offer("a,]\"", number));
        }
        assert_eq!((context.count::<Offer>(), DRAFTS.count(context)), (400, 0));
        let scan = || context.scan::<Offer>();
        assert_eq!(keys(scan().above("007").to("009").reverse()), "009 008");
        assert_eq!(keys(scan().above("398").from("398")), "399");
        assert_eq!(keys(scan().from("3").below("2")), "");
        assert_eq!(keys(scan().prefix("19").reverse().take(2)), "199 198");
        assert_eq!(keys(scan().prefix("2").page(Some("0"), 1).items), "200");
        let index = || MINE.scan(context).equal("a,]\"");
        assert_eq!(keys(index().above(8).to("10.00")), "009 010");
        assert_eq!(keys(index().equal("7.0")), "007");
        let first = index().reverse().page(None, 250);
        let second = index().reverse().page(first.next.as_deref(), 250);
        assert_eq!((second.items.len(), second.next), (150, None));
        assert_eq!(
            keys(first.items.into_iter().chain(second.items)),
            keys(scan().reverse())
        );
        Ok(())
    })
}

#[test]
fn pages_of_long_rows_end_early_and_skip_nothing() -> Result {
    run(&mut TestGrid::new(&UNIT), |_, context| {
        for number in 0..12 {
            DRAFTS.put(
                context,
                &format!("{number:02}"),
                &offer(&"x".repeat(4_000), 1),
            );
        }
        let first = DRAFTS.scan(context).reverse().page(None, 50);
        let second = DRAFTS
            .scan(context)
            .reverse()
            .page(first.next.as_deref(), 50);
        assert_eq!((first.items.len(), second.next), (10, None));
        assert_eq!(keys(second.items), "01 00");
        Ok(())
    })
}

#[test]
fn an_index_sorts_times_by_instant_and_follows_writes() -> Result {
    run(&mut TestGrid::new(&UNIT), |_, context| {
        for (key, time) in [
            ("a", "10:00:00.5Z"),
            ("b", "10:00:00Z"),
            ("c", "11:00:00+02:00"),
        ] {
            let until = Some(format!("2030-01-01T{time}"));
            DRAFTS.put(
                context,
                key,
                &Offer {
                    until,
                    ..Offer::default()
                },
            );
        }
        assert_eq!(keys(ENDING.scan(context)), "c b a");
        DRAFTS.put(context, "b", &Offer::default());
        DRAFTS.remove(context, "a");
        assert_eq!(keys(ENDING.scan(context)), "c");
        Ok(())
    })
}

fn stock(shop: &mut Shop, context: &mut Context) -> Result {
    shop.cash += 1;
    context.put(&context.id(), &offer("tester", shop.cash));
    context.set_timer("", context.now() + SECOND, &text(1));
    context.emit(&text(1));
    Ok(())
}

#[test]
fn a_group_changes_together_or_not_at_all() -> Result {
    let mut grid = TestGrid::new(&UNIT);
    run(&mut grid, |shop, context| {
        context.update_member("mall:b", stock)?;
        context.update_member("mall:b", stock)?;
        stock(shop, context)?;
        context.read_member("mall:b", |other: &Shop, member| {
            let both = member.scan().chain(context.scan()).chain(member.scan());
            assert_eq!((other.cash, &*keys(both)), (2, "mall:b mall:a mall:b"));
            Ok(())
        })
    })?;
    assert_eq!(grid.take_events()[0].entity, "shop/mall:b");
    let contents = |grid: &TestGrid| ["mine", "all"].map(|name| grid.find("shop", name, json!({})));
    let before = contents(&grid);
    let failures: [Step; 4] = [
        |shop, context| {
            drop(MINE.scan(context).page(Some("no cursor"), 1));
            stock(shop, context)
        },
        |_, context| context.update_member("street:b", stock),
        |_, context| context.update_member("mall:a", stock),
        |_, context| {
            context.delete_entity();
            let _ignored = context.update_member("mall:b", |shop, member| {
                stock(shop, member)?;
                member.update_member("mall:a", stock)
            });
            Ok(())
        },
    ];
    for step in failures {
        assert_eq!(run(&mut grid, step).unwrap_err().code, "bad_request");
        assert_eq!((&contents(&grid), grid.take_events().len()), (&before, 0));
    }
    grid.advance(SECOND);
    let first =
        grid.grant("clerk")
            .find("shop", "richest", json!({"reverse": true, "limit": 1}))?;
    let second = grid.find(
        "shop",
        "richest",
        json!({"reverse": true, "after": first["next"]}),
    )?;
    assert_eq!(
        [&first, &second].map(|page| &page["items"][0]["value"]["cash"]),
        [3, 2]
    );
    assert_eq!(
        grid.log_in("eve", &[]).find("shop", "mine", json!({}))?["items"],
        json!([])
    );
    Ok(())
}

#[test]
fn a_request_is_answered_or_expires_without_effect() -> Result {
    let mut grid = TestGrid::new(&UNIT);
    let send: Step = |_, context| {
        context.request("far", &text(1), &text(0), SECOND);
        context.request("far", &text(0), &text(0), 9 * SECOND);
        Ok(())
    };
    run(&mut grid, send)?;
    grid.pause_delivery();
    run(&mut grid, send)?;
    grid.advance(3 * SECOND);
    grid.resume_delivery();
    let answers = grid.stored_as::<Shop>(SHOP, "").unwrap().answers;
    let expected = ["ok", "rejected", "unknown", "not_done", "rejected"];
    assert_eq!(answers.len(), expected.len());
    for ((answer, late), kind) in answers.iter().zip(expected) {
        assert!(answer.get(kind).is_some() && *late == (kind == "not_done"));
    }
    assert_eq!(grid.stored("shop/far", "").unwrap()["cash"], 1);
    Ok(())
}

#[test]
fn migrated_rows_enter_the_index() -> Result {
    let mut grid = TestGrid::new(&UNIT);
    grid.store(SHOP, "offers/tester", 5);
    grid.store(SHOP, "offers/zoe", ());
    assert_eq!(grid.migrate(SHOP, 1, 2).unwrap_err().code, "no_price");
    grid.store(SHOP, "offers/zoe", 6);
    grid.migrate(SHOP, 1, 2)?;
    assert_eq!(
        grid.find("shop", "mine", json!({}))?["items"][0]["value"]["price"],
        "5"
    );
    Ok(())
}

#[test]
fn own_roles_admit_callers_and_init_runs_once() {
    let [_, mut grid] = [&UNIT; 2].map(TestGrid::new);
    assert_eq!(INITS.load(Ordering::Relaxed), 1);
    let call = |grid: &mut TestGrid| grid.command("desk/a", "step", ());
    assert_eq!(call(&mut grid).unwrap_err().code, "forbidden");
    assert_eq!(call(grid.grant("clerk")), Ok(json!(true)));
    assert_eq!(call(grid.log_in("ann", &[Role::Admin])), Ok(json!(false)));
}

#[test]
fn thousands_of_timers_at_one_time_are_no_loop() -> Result {
    let mut grid = TestGrid::new(&UNIT);
    run(&mut grid, |_, context| {
        (0..4_200)
            .for_each(|key| context.set_timer(&key.to_string(), context.now() + SECOND, &text(1)));
        Ok(())
    })?;
    grid.advance(SECOND);
    assert_eq!(grid.stored(SHOP, "").unwrap()["cash"], 4_200);
    Ok(())
}

#[test]
fn a_call_beyond_a_limit_fails_the_test() {
    macro_rules! fails {
        ($message:literal, |$context:ident| $body:expr) => {
            let step: Step = |_, $context| {
                $body;
                Ok(())
            };
            let call = || run(TestGrid::new(&UNIT).limit_entity_bytes(2_000), step);
            let message = catch_unwind(call)
                .unwrap_err()
                .downcast::<String>()
                .unwrap();
            assert!(message.contains($message), "{message}");
        };
    }
    let wide = TestGrid::new(&UNIT).command(SHOP, "step", text(16_383));
    assert!(wide.unwrap_err().message.contains("is 16384"));
    fails!("is 65536", |c| c.put("a", &offer(&text(65_536).0, 1)));
    fails!("is 2000", |c| DRAFTS.put(c, "a", &offer("", text(2_000).0)));
    fails!("`owner` is longer", |c| c.put("a", &offer(&text(257).0, 1)));
    fails!("a key has", |c| c.put(&text(250).0, &offer("", 1)));
    fails!("128 members", |c| for id in 0..128 {
        c.update_member(&format!("mall:{id}"), stock)?;
    });
    fails!("NUL", |c| c.emit(&Text("\0".into())));
    fails!("256 events", |c| (0..257).for_each(|_| c.emit(&text(1))));
    fails!("is 4096", |c| c.set_timer("", Time(0), &text(4_095)));
    fails!("ID has", |c| c.request("", &text(1), &text(1), SECOND));
}

/// Compiles only while the SDK adds no role, and no name that clashes with a unit's own under `*`.
#[expect(dead_code)]
mod released {
    mod own {
        macro_rules! types {
            ($($Name:ident)*) => { $(pub(super) struct $Name;)* };
        }
        types!(Answer Collection Index Member Note Page Request Scan Service);
    }
    use own::*;
    use spacegrid_sdk::prelude::*;
    use spacegrid_sdk::*;

    struct Names(
        Answer,
        Collection,
        Index,
        Member,
        Note,
        Page,
        Request,
        Scan,
        Service,
        Unit,
    );

    fn exhaustive(role: Role, _: impl Serialize) {
        use Role::*;
        let (Anyone | User | Bidder | Buyer | Host | Manager | Admin | Cashier | Steward) = role;
    }
}

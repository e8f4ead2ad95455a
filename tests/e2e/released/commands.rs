//! The command lines that each release supported. They must work on its data before `grid upgrade finish`.

use std::collections::BTreeMap;

use serde_json::json;
use test_support::modules::COUNTER;

use crate::support::{Grid, person, text};

/// The files that the commands read.
const FILES: [(&str, &str); 9] = [
    (
        "venue.json",
        r#"{"name": "Gala", "currency": "EUR", "max_seats_per_buyer": 4,
            "sections": [{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": 8}, {"name": "2", "seats": ["1", "2a"]}]}]}"#,
    ),
    (
        "lots.csv",
        "lot,title,category,description,estimate_low,estimate_high,starting_price,reserve,currency,image\n\
         901,Violin,music,Old,200,300,100,150,EUR,https://images.example/901.jpg\n",
    ),
    (
        "hall.csv",
        "section,row,seats,price\nStalls,1,12,50\nStalls,2,12,50\n",
    ),
    ("rates.csv", "date,currency,rate\n2026-12-21,USD,1.11\n"),
    (
        "plan.csv",
        "Section,Row,Seat From,Seat To,By,Price Code\nLeft,A,15,1,-2,P1\nFloor,GA,1,30,1,P2\n",
    ),
    (
        "sale.csv",
        "lot,title,starting_price,reserve\n1,Violin,100,150\n2,Bow,20,\n",
    ),
    (
        "consigned.csv",
        "lot,title,starting_price,closing,ring,consignor,consignor_name,commission\n1,Jug,20,webcast,Ring 2,C1,Cora,12\n",
    ),
    ("future.csv", "date,currency,rate\n2099-01-01,USD,1.12\n"),
    ("guests.csv", "id,name,age\n1,Ana,30\n2,Ben,40\n"),
];

/// The commands by the feature level of the first release that had them. `-> FIELD` stores a field of the output, which later
/// lines use as `{FIELD}`.
const COMMANDS: [(u16, &str); 6] = [
    (
        4,
        "status
         node list
         node drain 3 --dry-run --fewer-copies
         partition show 0
         import venue {folder}/venue.json -> event_id
         event show {event_id}
         event list
         waitingroom create {event_id} --rate 60
         waitingroom pause {event_id}
         import lots {folder}/lots.csv
         auction create Cello --starting-price 100 --reserve 150 --soft-close 30 -> auction_id
         auction close {auction_id}
         auction list
         snapshot take --partition 0 --node 1
         verify --no-database",
    ),
    (
        7,
        r#"import venue {folder}/hall.csv --event-name Gala --currency EUR -> event_id
           import rates {folder}/rates.csv --margin 1.5
           import rates {folder}/future.csv --yes
           call set_returns --with {"event_id":"{event_id}","steps":[{"hours_before":24,"percent":80}]}
           call move_event --with {"event_id":"{event_id}","starts_at":"2099-06-01T19:00:00Z","venue":"Berlin"}
           person export {user}
           person erase {user}
           errands list
           partition settle"#,
    ),
    (
        15,
        r#"import venue {folder}/plan.csv --event-name Club --currency EUR --price P1=19 --price P2=9 --hold-back P2 --starts-at 2099-06-01T19:00:00Z -> event_id
           call edit_event --with {"event_id":"{event_id}","about":{"ends_at":"2099-06-01T22:00:00Z"},"codes":[{"code":"FANS","seats_max":2}]}
           call add_date --with {"event_id":"{event_id}","starts_at":"2099-06-02T19:00:00Z"}
           call move_event --with {"event_id":"{event_id}","starts_at":"2099-06-03T19:00:00Z"}
           import lots {folder}/sale.csv --sale Spring --duration 48h --issuer House --issuer-address Quay --premium 25 --commission 12 --tax 19
           event archive --older-than 520w"#,
    ),
    (
        24,
        "import lots {folder}/consigned.csv --sale Autumn --duration 48h --issuer House --issuer-address Quay --fee 3
         unit deploy {folder}/counter.wasm
         unit list
         unit logs parking
         unit retry parking
         placement
         scale set --lead-s 1800
         node replicas 3 --dry-run
         entities
         sale archive --older-than 520w",
    ),
    (
        30,
        "space create guestbook --read anyone --write manager,editor --take editor --ttl 7d --export
         space import guestbook {folder}/guests.csv --key id
         space put guestbook d 4 --ttl 1h --if-version 0
         space get guestbook d
         space delete guestbook d
         space alter guestbook --index age --no-export --allow access
         space limits guestbook --space-bytes 1GiB
         space describe guestbook
         space list
         space query guestbook --prefix 1
         space export guestbook --out {folder}/guests.jsonl
         unit limits counter --entity-bytes 16MiB
         unit failed vault
         unit entities vault
         unit show vault/account/acmeA:ann --limit 2
         unit find vault/account all --prefix acmeA:
         unit types vault --out {folder}/vault.d.ts
         operator add cleo --read-only
         operator list
         operator revoke cleo",
    ),
    (
        34,
        "space create baskets --owner read,write --history none
         space create scratch --no-sql
         space alter baskets --owner read,write,take --history 7d
         space put baskets a 1 --delay 1h
         space import baskets {folder}/guests.csv --key id --decimal point --totals skip
         unit deploy {folder}/counter.wasm --dry-run
         unit requests vault
         reconcile list --all
         person erase {user} --yes",
    ),
];

/// Runs the commands of all releases up to a feature level.
pub(super) fn run(grid: &Grid, level: u16) {
    let folder = tempfile::tempdir().expect("temporary directory");
    let files = FILES.map(|(name, content)| (name, content.as_bytes()));
    for (name, content) in files.into_iter().chain([("counter.wasm", COUNTER)]) {
        std::fs::write(folder.path().join(name), content).expect("written");
    }
    let mut values = BTreeMap::from([("folder", json!(folder.path())), ("user", json!(person(7)))]);
    let released = COMMANDS.iter().filter(|(since, _)| *since <= level);
    for line in released.flat_map(|(_, lines)| lines.lines()) {
        let (command, field) = line.split_once(" -> ").unwrap_or((line, ""));
        let fill = |word: &str| {
            values.iter().fold(word.to_owned(), |word, (name, value)| {
                word.replace(&format!("{{{name}}}"), text(value))
            })
        };
        let words: Vec<String> = command.split_whitespace().map(fill).collect();
        let mut outcome = grid.run(&words.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(outcome.code, 0, "{line} at level {level}: {outcome:?}");
        if !field.is_empty() {
            values.insert(field, outcome.json[field].take());
        }
    }
}

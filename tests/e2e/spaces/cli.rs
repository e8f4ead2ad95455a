//! Every `grid space` command, in mode `token`.

use serde_json::json;

use crate::support::{Grid, Outcome};

fn assert_fails(outcome: &Outcome, code: i32, words: &str) {
    assert!(
        outcome.code == code && format!("{outcome:?}").contains(words),
        "{outcome:?}"
    );
}

fn copy_list_and_retry_dead_jobs(
    run: impl Fn(&str) -> Outcome,
    file: impl Fn(&str, &str) -> String,
) {
    run("create queue --attempts=3").done();
    let kinds = "key,value,kind\na,1,dead\nb,2,Dead\nc,3,result\nd,4,\n";
    run(&format!("import queue {}", file("kinds.csv", kinds))).done();
    let saved = file("kinds.jsonl", "");
    run(&format!("export queue --out {saved}")).done();
    run(&format!("import queue {saved}")).done();
    assert_eq!(run("describe queue").done()["status"]["dead"], 2);
    assert_eq!(
        run("query queue --state=dead").done()["items"][1]["key"],
        "b"
    );
    assert_fails(&run("retry queue --prefix=a"), 2, "--all");
    assert_fails(&run("retry queue c"), 1, "no dead job");
    assert_eq!(run("retry queue a").done()["retried"], 1);
    assert_eq!(run("retry queue --all").done()["retried"], 1);
    assert_eq!(run("describe queue").done()["status"]["waiting"], 3);
    assert_fails(&run("alter queue --evict"), 1, "creation");
    run("drop queue --yes").done();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_defines_fills_copies_and_drops_a_closed_space() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).expect("written");
        path.display().to_string()
    };
    let config = file("grid.toml", "[gateway.identity]\nmode = \"token\"\n");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--nodes=1", "--config", &config],
    );
    let run = |line: &str| {
        grid.run(
            &["space"]
                .into_iter()
                .chain(line.split(' '))
                .collect::<Vec<_>>(),
        )
    };
    for changed in [true, false] {
        assert_eq!(
            run("create people --index=zip,n").done()["changed"],
            changed
        );
    }
    assert_eq!(run("describe people").done()["closed"], true);

    let rows: Vec<String> = (0..1_100).map(|n| format!("{n:04};{n};01067")).collect();
    let table = format!("\u{feff}id;n;zip\r\n{}\r\n", rows.join("\r\n"));
    let import = |text: &str, more: &str| {
        run(&format!(
            "import people {} --key=id{more}",
            file("in.csv", text)
        ))
    };
    assert_fails(&import(&format!("{table}0000;1;1"), ""), 4, "line 1102");
    assert_eq!(import(&table, " --dry-run").done()["entries"], 1_100);
    assert_fails(&run("get people 0000"), 1, "not_found");
    run("put people 0007 18446744073709551617").done();
    assert_fails(
        &run("put people 0007 1 --if-version=0"),
        1,
        "version_conflict",
    );
    let report = import(&table, " --keep-existing").done();
    assert_eq!(
        (&report["created"], &report["kept"]),
        (&json!(1_099), &json!(1))
    );
    let found = run("query people --where=zip=01067 --where=n>=9 --where=n<11 --reverse").done();
    assert_eq!(
        found["items"][1]["value"],
        json!({"id": "0009", "n": 9, "zip": "01067"})
    );
    assert_fails(&run("query people --where=id=1"), 1, "index_needed");
    assert_fails(&run("query people --where=n!=1"), 2, "needs one of");

    let export = |space: &str, name: &str| {
        let path = file(name, "");
        assert_eq!(
            run(&format!("export {space} --out {path}")).done()["entries"],
            1_100
        );
        path
    };
    run("create twin --ttl=1h").done();
    run(&format!("import twin {}", export("people", "out.csv"))).done();
    let [original, copy] = ["people", "twin"]
        .map(|space| std::fs::read_to_string(export(space, "out.jsonl")).expect("read"));
    assert!(
        original == copy && copy.contains(":18446744073709551617,"),
        "{copy}"
    );
    assert_eq!(run("delete twin 0007").done()["deleted"], true);

    copy_list_and_retry_dead_jobs(run, file);

    assert_fails(
        &run("alter people --drop-index=zip,n"),
        1,
        "deployment_refused",
    );
    run("alter twin --read=user --index=n").done();
    let altered = run("describe twin").done();
    assert_eq!(
        (&altered["closed"], &altered["definition"]["ttl_ms"]),
        (&json!(false), &json!(3_600_000))
    );
    assert_eq!(
        run("limits twin --space-bytes=1GiB").done()["limits"]["unit_bytes"],
        1 << 30
    );
    for command in ["describe", "entities", "remove"] {
        assert_fails(&grid.run(&["unit", command, "people"]), 2, "is a space");
    }
    assert_fails(&run("drop people"), 2, "1,100 entries");
    run("drop people --yes").done();
    assert_eq!(run("list").done()["spaces"][0]["space"], "twin");
    grid.stop().await;
}

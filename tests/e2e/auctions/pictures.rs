//! Sales with pictures: the demo's sale, and one that is imported from typical user files.

use std::path::Path;

use axum::response::Redirect;
use axum::routing::get;
use reqwest::Client;
use serde_json::{Value, json};

use crate::support::{Grid, grid_command, person, text, wait_for};

async fn catalogue(grid: &Grid, sale: &Value) -> Value {
    let path = format!("/v1/saleroom/catalogue?sale_id={}", text(sale));
    grid.get(&path, person(1)).await
}

async fn the_demo_has_its_sales(grid: &Grid, http: &Client) {
    let demo = &grid.ready["demo"];
    assert_eq!(catalogue(grid, &demo["sale_id"]).await["total"], 500);
    wait_for("the promoter has money", async || {
        let sale = catalogue(grid, &demo["charity_sale_id"]).await;
        (sale["sale"]["promotion"]["is_funded"] == true).then_some(())
    })
    .await;
    let shows = wait_for("the concert has its poster", async || {
        let shows = grid.get("/v1/shows", person(1)).await["shows"].take();
        shows[0]["card"]["picture"].is_string().then_some(shows)
    })
    .await;
    assert_eq!(shows[0]["event_id"], demo["event_id"]);
    assert_eq!(shows.as_array().map(Vec::len), Some(6), "{shows}");
    let id = wait_for("the first lot has a picture", async || {
        let sale = catalogue(grid, &demo["sale_id"]).await;
        Some(sale["lots"][0]["picture"].as_str()?.to_owned())
    })
    .await;
    for (size, pixels) in [("", (640, 480)), ("/small", (400, 300))] {
        let address = format!("{}/v1/pictures/{id}{size}", grid.gateway(2));
        let response = http.get(address).send().await.expect("an answer");
        assert_eq!(response.headers()["content-type"], "image/jpeg");
        let caching = response.headers()["cache-control"].to_str().expect("text");
        assert!(caching.contains("immutable"), "{caching}");
        let jpeg = pictures::prepare(&response.bytes().await.expect("whole"));
        let jpeg = jpeg.expect("a picture").large;
        assert_eq!((jpeg.width, jpeg.height), pixels);
    }
}

async fn invalid_uploads_are_rejected_with_a_reason(grid: &Grid, http: &Client) {
    let address = format!("{}/v1/pictures", grid.gateway(0));
    for (file, status, cause) in [
        (vec![0; 50_000_000], 413, "25 MB"),
        (b"\0\0\0\x18ftypheic".to_vec(), 400, "HEIC"),
        (Vec::new(), 400, "no picture"),
    ] {
        let sending = http
            .post(&address)
            .header("x-user-id", person(9).to_string());
        let response = sending.body(file).send().await.expect("an answer");
        assert_eq!(response.status(), status);
        let problem: Value = response.json().await.expect("a problem");
        assert!(text(&problem["detail"]).contains(cause), "{problem}");
    }
    let unknown = http.get(format!("{address}/{}", "0".repeat(32)));
    let unknown = unknown.send().await.expect("an answer");
    assert_eq!(unknown.status(), 404);
    assert_eq!(unknown.headers()["cache-control"], "no-store");
}

/// A web server whose `/moved` redirects to a picture.
async fn site() -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    let jpeg = pictures::jpeg(&[200; 256], 8, 8).expect("a picture").bytes;
    let routes = axum::Router::new()
        .route("/moved", get(async || Redirect::temporary("/grey.jpg")))
        .route("/grey.jpg", get(move || std::future::ready(jpeg.clone())));
    tokio::spawn(axum::serve(listener, routes).into_future());
    address
}

async fn a_catalogue_becomes_one_sale_once(grid: &Grid, folder: &Path) {
    let (photos, table) = (folder.join("photos"), folder.join("lots.csv"));
    let [photos_path, table_path] = [&photos, &table].map(|path| path.to_str().expect("plain"));
    let sample = ["sample", "lots", "--pictures", photos_path, "--first=3"];
    let sample = grid_command().args(sample).output().expect("runs");
    std::fs::write(&table, sample.stdout).expect("written");
    let drawn = std::fs::read_dir(&photos).expect("drawn").count();
    let import = |more: &[&str]| {
        let arguments = [&["import", "lots", table_path], more].concat();
        tokio::task::block_in_place(|| grid.run(&arguments))
    };
    let counts = |done: &Value| {
        ["created", "changed", "pictures", "pictures_sent"].map(|name| done[name].clone())
    };
    assert_eq!(import(&["--sale=Spring"]).code, 2, "without an issuer");
    let sale = [
        "--sale=Spring",
        "--pictures",
        photos_path,
        "--issuer=House",
        "--issuer-address=Quay 1",
        "--premium=25",
    ];
    let first = import(&sale).done();
    assert_eq!(counts(&first)[..3], [json!(3), json!(0), json!(drawn)]);
    let before = catalogue(grid, &first["sale_id"]).await;
    assert_eq!(before["sale"]["terms"]["premium"][0]["percent"], "25");
    assert_eq!(
        counts(&import(&sale).done()),
        [0, 0, drawn, 0].map(Value::from)
    );
    assert_eq!(catalogue(grid, &first["sale_id"]).await, before);

    let huge = std::fs::File::create(photos.join("huge.jpg")).expect("made");
    huge.set_len(50_000_000).expect("long");
    std::fs::write(photos.join("text.jpg"), "no picture").expect("written");
    let site = site().await;
    let corrected = format!(
        "lot,title,starting_price,image 1,image 2,image 3\n1,Corrected,5,,,\n\
         1A,Added,5,\"C:\\Eva\\PHOTOS\\3_1.JPG; lost.jpg, photos/huge; photos/text.jpg\",{site}/moved,{site}/gone\n"
    );
    std::fs::write(&table, corrected).expect("written");
    let done = import(&["--sale-id", text(&first["sale_id"]), "--fetch-pictures"]).done();
    let left_out = done["pictures_left_out"].as_array().expect("a list");
    assert_eq!(left_out.len(), 4, "{done}");
    for (one, cause) in left_out
        .iter()
        .zip(["no such file", "25 MB", "no picture", "404"])
    {
        assert!(
            one["lot"] == "1A" && text(&one["reason"]).contains(cause),
            "{one}"
        );
    }
    assert_eq!(done["pictures_sent"], 1);
    let after = catalogue(grid, &first["sale_id"]).await;
    let (after, before) = (&after["lots"], &before["lots"]);
    assert_eq!(
        [0, 1].map(|place| text(&after[place]["title"])),
        ["Corrected", "Added"]
    );
    assert_eq!(text(&after[0]["picture"]), text(&before[0]["picture"]));
    assert_eq!(text(&after[1]["picture"]), text(&before[2]["picture"]));

    let lot = format!("/v1/saleroom/lot?sale_id={}&lot=1", text(&first["sale_id"]));
    let pictures = async || grid.get(&lot, person(1)).await["about"]["pictures"].take();
    let mut expected = pictures().await.as_array().expect("a list").clone();
    let added = pictures::jpeg(&[90; 256], 8, 8).expect("a picture").bytes;
    expected.push(pictures::format_id(pictures::id_of(&added)).into());
    std::fs::write(folder.join("more.jpg"), added).expect("written");
    std::fs::write(&table, "lot,image\n1,more.jpg\n").expect("written");
    assert_eq!(
        import(&["--sale=Spring", "--dry-run"]).done()["changes"][0]["fields"],
        json!(["pictures"])
    );
    assert_eq!(import(&["--sale=Spring"]).done()["pictures_sent"], 1);
    assert_eq!(pictures().await, json!(expected));
    import(&["--sale=Spring", "--replace-pictures"]).done();
    assert_eq!(pictures().await, json!([expected.last()]));
}

/// Follows [`a_catalogue_becomes_one_sale_once`], whose sale it tries to change.
fn a_dry_run_fails_as_the_import_does_and_neither_changes_anything(grid: &Grid, folder: &Path) {
    let table = folder.join("rejected.csv");
    let run = |arguments: &[&str]| tokio::task::block_in_place(|| grid.run(arguments));
    let sales = || -> Vec<Value> {
        let own = run(&["call", "list_sales", "--with", r#"{"own":true}"#]).done();
        let own = own["sales"].as_array().expect("a list").iter();
        own.map(|sale| json!([sale["terms"], sale["lots"]]))
            .collect()
    };
    let before = sales();
    let new = ["--sale=Autumn", "--issuer=House", "--issuer-address=Quay 1"];
    let past = "--end=2020-01-01T00:00Z";
    let cases: [(&str, &str, &[&str], &str); 7] = [
        (
            "consignor,iban",
            "C1,DE89370400440532013001",
            &new,
            "check digits",
        ),
        ("end_time", "2020-01-01T00:00Z", &new, "in the future"),
        ("Owner", "Eva", &new, "may affect money"),
        (
            "section",
            "A",
            &[&new[..], &[past]].concat(),
            "end has passed",
        ),
        (
            "section",
            "A",
            &[&new[..], &["--commission=60"]].concat(),
            "at most 50",
        ),
        (
            "end_time",
            "2020-01-01T00:00Z",
            &["--sale=Spring", "--place=Quay 2"],
            "in the future",
        ),
        (
            "section",
            "A",
            &["--sale=Spring", "--premium=30"],
            "keeps its rules",
        ),
    ];
    for (headings, cells, options, cause) in cases {
        let content = format!("lot,title,starting_price,{headings}\n9,Jug,5,{cells}\n");
        std::fs::write(&table, content).expect("written");
        let import = [&["import", "lots", table.to_str().expect("plain")], options].concat();
        let (dry, real) = (run(&[&import[..], &["--dry-run"]].concat()), run(&import));
        assert!(
            text(&real.json["error"]["message"]).contains(cause),
            "{real:?}"
        );
        assert_eq!((dry.code, dry.json), (real.code, real.json));
    }
    assert_eq!(sales(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_demo_and_an_imported_catalogue_are_sales_with_pictures() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--demo", "--demo-pictures=1"],
    );
    if grid.has_database() {
        let http = http_client::plain();
        the_demo_has_its_sales(&grid, &http).await;
        invalid_uploads_are_rejected_with_a_reason(&grid, &http).await;
        a_catalogue_becomes_one_sale_once(&grid, folder.path()).await;
        a_dry_run_fails_as_the_import_does_and_neither_changes_anything(&grid, folder.path());
    }
    grid.stop().await;
}

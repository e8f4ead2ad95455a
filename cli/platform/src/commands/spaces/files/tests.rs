//! Files as people save them, and the round trip of an export.

use processing_unit::units::spaces::Definition;
use serde_json::json;

use super::notation::Notation;
use super::reader::{Expiry, Format, ReadOptions, Reader, Row, Totals};
use super::rules::Rules;
use super::writer::{Saved, Writer};

fn read(bytes: &[u8], key: Option<&str>) -> anyhow::Result<Vec<Row>> {
    let options = ReadOptions {
        key: key.map(str::to_owned),
        ..ReadOptions::default()
    };
    read_with(bytes, &options)
}

fn read_with(bytes: &[u8], options: &ReadOptions) -> anyhow::Result<Vec<Row>> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, bytes)?;
    let schema = json!({"properties": {
        "code": {"type": "string"},
        "age": {"type": "integer"},
        "paid": {"type": "boolean"},
        "addr": {"properties": {"city": {"type": "string"}, "zip": {"type": "string"}}},
    }});
    let rules = Rules::new(
        "people",
        &Definition {
            schema: Some(schema),
            ..Definition::default()
        },
    )?;
    let mut reader = Reader::open(file.path(), options, &rules, &mut Vec::new())?;
    let count = reader.check(&rules, drop)?;
    let mut rows = Vec::new();
    while let Some((_, row)) = reader.read()? {
        rows.push(row.expect("checked"));
    }
    assert_eq!(rows.len() as u64, count);
    Ok(rows)
}

#[test]
fn each_way_to_save_a_table_gives_the_same_entries() {
    let table = |end: &str| {
        [
            "id,name,zip,card,code,sum",
            "007,\"Jürgen \"\"J\"\"\nMüller\",01067,12345678901234567890,1,1.50",
            "8,Käthe,10115,1,2,",
        ]
        .join(end)
    };
    let text = table("\r\n");
    let files: [Vec<u8>; 7] = [
        table("\n").into(),
        table("\r").into(),
        format!("\u{feff}{text}\r\n,,,\r\n").into(),
        format!("sep=;\r\nPeople\r\n\r\n{}", text.replace(',', ";")).into(),
        format!("\u{feff}{}", text.replace(',', "\t"))
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect(),
        text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        encoding_rs::WINDOWS_1252.encode(&text).0.into_owned(),
    ];
    for file in files {
        let rows = read(&file, Some("id")).expect("valid");
        let rows: Vec<_> = rows
            .iter()
            .map(|row| (row.key.as_str(), row.value.as_str()))
            .collect();
        let first = r#"{"id":"007","name":"Jürgen \"J\"\nMüller","zip":"01067","card":"12345678901234567890","code":"1","sum":1.50}"#;
        let second = r#"{"id":"8","name":"Käthe","zip":"10115","card":"1","code":"2"}"#;
        assert_eq!(rows, [("007", first), ("8", second)]);
    }
}

#[test]
fn an_export_is_not_read_as_a_plain_table() {
    let file = b"key,value.zip,expires_at\n'1,'01067,\n";
    assert!(read(file, Some("key")).is_err());
    assert_eq!(read(file, None).expect("an export")[0].key, "1");
}

#[test]
fn a_scientific_number_is_read_unless_it_has_lost_digits_or_is_no_quantity() {
    let rows = read(b"id,age,sum\na,7E+00,-1.255E+02\n", Some("id")).expect("valid");
    assert_eq!(rows[0].value.as_str(), r#"{"id":"a","age":7,"sum":-125.5}"#);
    for file in ["id,age\na,1.2E+02", "id,code\na,7E+00", "id\n7E+00"] {
        assert!(read(file.as_bytes(), Some("id")).is_err(), "{file}");
    }
}

#[test]
fn errors_name_their_lines() {
    let cases: [(&[u8], &str); 10] = [
        (
            b"id,a\r\n1,\"x\r\ny\"\r\n\r\n1,z",
            "line 5: the key `1` is also in line 2",
        ),
        (b"id,a\n1,\"x\n2,y\n", "line 2: a quote"),
        (b"id,a\n1,x,y\n", "line 2: cell 3"),
        (b"id,a\n1\n", "line 2: only 1 of 2"),
        (b"id,a\n,x\n", "line 2: a key has"),
        (b"id,age\n1,2\n2,old\n", "errors: 1\nline 3: "),
        (b"id\n1.23457E+17\n", "line 2: a spreadsheet"),
        (b"id,a,a\n", "line 1: two columns"),
        (b"id\n\xc3\xa4\n\xe4x\n", "line 3: not UTF-8"),
        (b"{\"id\":1}\n{\"id\":", "line 2: not one whole"),
    ];
    for (file, words) in cases {
        let error = read(file, Some("id"))
            .map(drop)
            .expect_err(words)
            .to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn an_export_has_no_formulas_and_is_read_back_exactly() {
    let entries = [
        ("=1+1", r#"{"a":"=2+2","b":12345678901234567890,"c":"007"}"#),
        (
            "'x ",
            r#"{"a":"","b":null,"c":"TRUE","d":[1.10,{"e":"a;b"}]}"#,
        ),
        ("007", r#""two\r\nlines""#),
        ("MARCH1", "{}"),
        ("{g}ü", "null"),
        ("k", r#"{"padded ":-1}"#),
    ];
    for format in [Format::Csv, Format::Jsonl] {
        let mut file = Vec::new();
        let mut writer = Writer::new(&mut file, format).expect("a writer");
        for (key, json) in entries {
            let expires_at = (key == "k").then(|| "1970-01-01T00:00:01.500Z".to_owned());
            let value = serde_json::from_str(json).expect("JSON");
            writer
                .add(&Saved {
                    key: key.to_owned(),
                    value,
                    leased_until: expires_at.clone(),
                    kind: None,
                    expires_at,
                })
                .expect("written");
        }
        writer.finish().expect("written");
        let text = String::from_utf8_lossy(&file);
        assert!(
            format == Format::Jsonl || text.contains("\n'=1+1,'=2+2,#12345678901234567890,'007,"),
            "{text}"
        );
        let rows = read(&file, None).expect("valid");
        assert_eq!(
            (rows[0].expiry, rows[5].expiry),
            (Expiry::Never, Expiry::AtMs(1_500))
        );
        let delays =
            [(0, 0), (5, 1_000), (5, 1_499)].map(|(at, now): (usize, i64)| rows[at].delay_ms(now));
        assert_eq!(delays, [None, Some(499), None]);
        let rows: Vec<_> = rows
            .iter()
            .map(|row| (row.key.as_str(), row.value.as_str()))
            .collect();
        assert_eq!(rows, entries);
    }
}

#[test]
fn a_file_has_one_notation_and_ambiguous_numbers_stay_text() {
    for (file, fields) in [
        ("id,a\nk,1.234", r#""a":1.234"#),
        ("id;a\nk;1.234", r#""a":"1.234""#),
        ("id;a;b\nk;1.234;0.5", r#""a":1.234,"b":0.5"#),
        ("id;a\nk;1.234\nl;0,5", r#""a":1234"#),
        ("id;age;b\nk;1.234;-1.000,50", r#""age":1234,"b":-1000.50"#),
        ("id;a;b\nk;1.5;1,5", r#""a":"1.5","b":"1,5""#),
        ("id,a,b\nk,1.234,\"1,5\"", r#""a":"1.234","b":"1,5""#),
        (
            "id;a;b\nk;10.100.100.100;1,5",
            r#""a":"10.100.100.100","b":1.5"#,
        ),
        ("id,a,b\nk,1E-03,12E4", r#""a":0.001,"b":"12E4""#),
        ("id,a\nk,6.022e23", r#""a":602200000000000000000000.0"#),
    ] {
        let rows = read(file.as_bytes(), Some("id")).expect(file);
        assert_eq!(rows[0].value.as_str(), format!(r#"{{"id":"k",{fields}}}"#));
    }
    assert!(read(b"id;age\nk;1.000", Some("id")).is_err());
    assert!(read(b"key;value\nk;1.000,5", None).is_err());
}

#[test]
fn a_totals_row_needs_a_decision() {
    let file = b"id;a\n1;1.000\nGrand Total:;1.000";
    assert!(read(file, Some("id")).is_err());
    for (totals, count, first) in [
        (Totals::Skip, 1, r#"{"id":1,"a":1000}"#),
        (Totals::Keep, 2, r#"{"id":"1","a":1000}"#),
    ] {
        let options = ReadOptions {
            key: Some("id".to_owned()),
            decimal: Some(Notation::Comma),
            totals: Some(totals),
            ..ReadOptions::default()
        };
        let rows = read_with(file, &options).expect("valid");
        assert_eq!((rows.len(), rows[0].value.as_str()), (count, first));
    }
}

#[test]
fn headings_and_booleans_follow_the_schema() {
    let file = b"id;addr.city;paid;addr.zip;no.;word\nk;Bonn;WAHR;53111;1;WAHR";
    assert_eq!(
        read(file, Some("id")).expect("valid")[0].value.as_str(),
        r#"{"id":"k","addr":{"city":"Bonn","zip":"53111"},"paid":true,"no.":1,"word":"WAHR"}"#
    );
    let saved_again = read(b"key;value.paid\nk;FALSCH", None).expect("valid");
    assert_eq!(saved_again[0].value.as_str(), r#"{"paid":false}"#);
    for (file, words) in [
        ("id,Age\nk,1", "`Age` as `age`"),
        ("id,addr.City\nk,Bonn", "`City` as `city`"),
        ("id,addr,addr.city\nk,{},Bonn", "either `addr`"),
    ] {
        let error = read(file.as_bytes(), Some("id"))
            .map(drop)
            .expect_err(words);
        assert!(error.to_string().contains(words), "{error}");
    }
}

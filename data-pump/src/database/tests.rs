//! Connections to a remote server: over TCP, with and without TLS, with a password.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgConnection};

use super::access::AccessError;
use super::address::Address;
use super::network::{HOST, TestProxy, create_test_ca};
use super::timeouts::within;
use crate::pump::tests::fixtures::TestDatabase;

async fn connect(url: &str) -> Result<PgConnection, sqlx::Error> {
    Address::parse(url)?.connect("test").await
}

async fn access_error(url: &str) -> Option<AccessError> {
    AccessError::of(&connect(url).await.expect_err("refused"))
}

#[tokio::test]
async fn tls_is_used_as_the_url_requires() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let (authority, tls) = create_test_ca(database.folder.path());
    let encrypted = TestProxy::start(&database, Some(tls)).await;
    let file = format!("sslrootcert={}", authority.display());
    for parameters in [
        String::new(),
        "?sslmode=require".to_owned(),
        format!("?sslmode=verify-ca&{file}"),
        format!("?sslmode=verify-full&{file}"),
    ] {
        let connected = connect(&encrypted.url(&parameters)).await;
        assert!(connected.is_ok(), "{parameters}: {connected:?}");
    }
    let untrusted = Some(AccessError::CertificateNotTrusted);
    assert_eq!(
        access_error(&encrypted.url("?sslmode=verify-full")).await,
        untrusted
    );
    let other_name = encrypted.url(&format!("?sslmode=verify-full&{file}"));
    let other_name = other_name.replace(HOST, "127.0.0.1");
    assert_eq!(access_error(&other_name).await, untrusted);
    let no_file = encrypted.url("?sslmode=verify-full&sslrootcert=/nowhere.pem");
    assert_eq!(access_error(&no_file).await, untrusted);

    let plain = TestProxy::start(&database, None).await;
    assert_eq!(
        access_error(&plain.url("?sslmode=require")).await,
        Some(AccessError::NoTls)
    );
    connect(&plain.url("")).await.expect("TLS is optional");
}

#[tokio::test]
async fn a_rejected_connection_reports_its_cause() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut owner = database.connect().await;
    let rules = "local all stranger scram-sha-256\nlocal all outcast reject\nlocal all all trust\n";
    let file: String = sqlx::query_scalar("SHOW hba_file")
        .fetch_one(&mut owner)
        .await
        .expect("a setting");
    std::fs::write(file, rules).expect("our server's");
    for sql in [
        "CREATE ROLE stranger LOGIN PASSWORD 'right'",
        "CREATE ROLE outcast LOGIN",
        "CREATE ROLE single LOGIN CONNECTION LIMIT 0",
        "CREATE DATABASE asleep",
        "ALTER DATABASE asleep SET default_transaction_read_only = on",
        "SELECT pg_reload_conf()",
    ] {
        let done = sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut owner).await;
        done.expect(sql);
    }
    let url = &database.database.url;
    // The server reloads `pg_hba.conf` asynchronously.
    let outcast = url.replace("spacegrid@", "outcast@");
    while connect(&outcast).await.is_ok() {
        tokio::task::yield_now().await;
    }
    for (url, expected) in [
        (outcast, AccessError::NotAdmitted),
        (
            url.replace("spacegrid@", "stranger:wrong@"),
            AccessError::WrongPassword,
        ),
        (
            url.replace("spacegrid@", "single@"),
            AccessError::TooManyConnections,
        ),
        (
            url.replace("/postgres?", "/nothing?"),
            AccessError::NoSuchDatabase,
        ),
    ] {
        assert_eq!(access_error(&url).await, Some(expected), "{url}");
    }
    connect(&url.replace("spacegrid@", "stranger:right@"))
        .await
        .expect("the right one");

    let asleep = url.replace("/postgres?", "/asleep?");
    connect(&asleep).await.expect("it may be read");
    let asleep = Address::parse(&asleep).expect("an address");
    let refused = asleep
        .connect_to_write("test")
        .await
        .expect_err("read only");
    assert_eq!(AccessError::of(&refused), Some(AccessError::ReadOnly));
}

#[tokio::test]
async fn of_several_servers_the_one_that_takes_writes_is_found() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let network = TestProxy::start(&database, None).await;
    // Nothing listens at port 1.
    let url = network.url("").replace('@', "@localhost:1,");
    let address = Address::parse(&url).expect("an address");
    address.connect_to_write("test").await.expect("the second");
}

#[tokio::test]
async fn a_query_that_the_network_drops_times_out() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let network = TestProxy::start(&database, None).await;
    let mut connection = connect(&network.url("")).await.expect("answers");
    network.drop_traffic();
    let asked = sqlx::query("SELECT 1").execute(&mut connection);
    let answer = within(Duration::from_millis(50), asked).await;
    let error = answer.expect_err("no answer").to_string();
    assert!(error.contains("no answer within"), "{error}");
}

#[tokio::test]
async fn a_session_has_none_of_its_roles_timeouts_that_would_end_it() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    // The server has the first from version 14 on, and the second from 17 on.
    let timeouts = "FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')";
    let set_all = format!(
        "DO $$ DECLARE timeout text; BEGIN FOR timeout IN SELECT name {timeouts} LOOP
             EXECUTE format('ALTER DATABASE %I SET %I = 60000', current_database(), timeout);
         END LOOP; END $$"
    );
    super::execute(&mut database.connect().await, &set_all)
        .await
        .expect("set");
    let mut connection = connect(&database.database.url).await.expect("connected");
    let settings = sqlx::query_as(AssertSqlSafe(format!(
        "SELECT reset_val, setting {timeouts}"
    )));
    let settings: Vec<(String, String)> = settings.fetch_all(&mut connection).await.expect("read");
    assert!(!settings.is_empty(), "this test needs PostgreSQL 14");
    for (default, own) in settings {
        assert_eq!((default.as_str(), own.as_str()), ("60000", "0"));
    }
}

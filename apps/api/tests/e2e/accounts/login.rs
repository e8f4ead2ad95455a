//! Registering and logging in.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::testing::Authenticator;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::mock_services::{Auth, MockServices, PASSWORD, code_in, link_in, user_id};
use crate::accounts::identity_provider::{Provider, RSA, claims};
use crate::accounts::profiles::link_in_mail;
use crate::accounts::tokens::{redeem_link, user_of};
use crate::harness::{Grid, person, text};
use crate::payments::wallets::{euros, fund_wallet};
use crate::ticketing::orders::buy;

#[tokio::test]
async fn an_address_gets_one_account_across_spellings_and_concurrent_logins() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    for (address, mailed_to, others) in [
        (
            "ann.lee@gmail.com",
            "ann.lee@gmail.com",
            ["AnnLee+seats@GoogleMail.com", " Ann <ａｎｎ.lee@gmail.com>"],
        ),
        (
            "ann@почта.рф",
            "ann@xn--80a1acny.xn--p1ai",
            ["ANN@ПОЧТА.РФ", "ann@xn--80a1acny.xn--p1ai"],
        ),
    ] {
        let code = code_in(
            &services
                .code_mail(Auth::Anonymous, address, mailed_to)
                .await,
        );
        let attempt = json!({"who": address, "code": code});
        let at_once = (1..=8).map(|one| {
            services.call(
                Auth::UserId(person(one + address.len() as u128 * 100)),
                "log_in",
                attempt.clone(),
            )
        });
        let (accepted, refused): (Vec<_>, Vec<_>) = join_all(at_once)
            .await
            .into_iter()
            .partition(|one| one["code"].is_null());
        assert_eq!(accepted.len(), 1, "a code is good once: {refused:?}");
        assert!(refused.iter().all(|one| one["code"] == "code_expired"));
        assert_eq!(accepted[0]["is_new"], true);
        for other in others {
            // The code is not sent to the typed spelling, which may be another person's address.
            let code = code_in(&services.code_mail(Auth::Anonymous, other, mailed_to).await);
            let spaced = format!(" {} {}", &code[..3], &code[3..]);
            let again = services
                .call_ok(
                    Auth::Anonymous,
                    "log_in",
                    json!({"who": other, "code": spaced}),
                )
                .await;
            assert_eq!(
                (&again["user"], &again["is_new"]),
                (&accepted[0]["user"], &json!(false)),
                "{other}"
            );
        }
    }
}

#[tokio::test]
async fn wrong_guesses_void_a_code_but_not_its_link_and_reveal_no_accounts() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let who = "ann@example.com";
    let mail = services.code_mail(Auth::Anonymous, who, who).await;
    let try_login = async |code: &str| {
        services
            .rejection_code(Auth::Anonymous, "log_in", json!({"who": who, "code": code}))
            .await
    };
    let bens = code_in(
        &services
            .code_mail(Auth::Anonymous, "ben@example.com", "ben@example.com")
            .await,
    );
    let wrong = if bens == code_in(&mail) {
        "none"
    } else {
        &bens
    };
    for _ in 0..5 {
        assert_eq!(try_login(wrong).await, "wrong_code");
    }
    assert_eq!(
        try_login(&code_in(&mail)).await,
        "wrong_code",
        "the sixth try"
    );
    let link = json!({"link": link_in(&mail, "http://pages.test/login#link=")});
    services
        .call_ok(Auth::Anonymous, "log_in", link.clone())
        .await;
    assert_eq!(
        services
            .rejection_code(Auth::Anonymous, "log_in", link)
            .await,
        "code_expired"
    );

    let ask = async |who: &str| {
        services
            .call(Auth::Anonymous, "ask_code", json!({ "who": who }))
            .await
    };
    let guess = async |who: &str| {
        services
            .call(
                Auth::Anonymous,
                "log_in",
                json!({"who": who, "password": PASSWORD}),
            )
            .await
    };
    for nobody in ["nobody@example.com", "nobody"] {
        assert_eq!(ask(nobody).await, ask(who).await);
        assert_eq!(guess(nobody).await, guess(who).await);
    }
}

#[tokio::test]
async fn strangers_who_guess_are_slowed_and_the_owner_is_not_locked_out() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let who = "quandt@example.com";
    let code = code_in(&services.code_mail(Auth::Anonymous, who, who).await);
    for (weak, why) in [
        ("otters", "short"),
        ("1234567890", "common"),
        ("quandt@example.com", "common"),
        (&"otter ".repeat(50), "long"),
    ] {
        let attempt = json!({"who": who, "code": code, "new_password": weak});
        let refused = services.call(Auth::Anonymous, "log_in", attempt).await;
        assert_eq!(
            (&refused["code"], &refused["data"]["why"]),
            (&json!("weak_password"), &json!(why))
        );
    }
    let attempt = json!({"who": who, "code": code, "new_password": PASSWORD});
    let first = services.call_ok(Auth::Anonymous, "log_in", attempt).await;
    let try_login = async |password: &str, device: &Value| {
        let attempt = json!({"who": who, "password": password, "device": device});
        services
            .rejection_code(Auth::Anonymous, "log_in", attempt)
            .await
    };
    assert_eq!(
        try_login(&PASSWORD.to_uppercase(), &first["device"]).await,
        "wrong_login"
    );

    // Another account's device token counts as an unknown device.
    let strangers = services.log_in("eve@example.com").await;
    let mut guesses =
        join_all((0..200).map(|_| try_login("a wrong one", &strangers["device"]))).await;
    // A slow machine rejects some guesses before it looks at them.
    for code in guesses.iter_mut().filter(|code| *code == "overloaded") {
        *code = try_login("a wrong one", &strangers["device"]).await;
    }
    let checked = guesses.iter().filter(|code| *code == "wrong_login").count();
    let slowed = guesses.iter().filter(|code| *code == "slow_down").count();
    assert!(
        (5..12).contains(&checked) && checked + slowed == 200,
        "{guesses:?}"
    );
    assert_eq!(try_login(PASSWORD, &first["device"]).await, "");

    while services
        .rejection_code(Auth::Anonymous, "ask_code", json!({ "who": who }))
        .await
        != "too_many_codes"
    {}
    services
        .call_ok(
            Auth::Anonymous,
            "ask_code",
            json!({"who": who, "device": first["device"]}),
        )
        .await;
}

#[tokio::test]
async fn password_spraying_is_limited_by_source_address() {
    let grid = Grid::with(|settings| settings.edge.exempt.clear()).await;
    let services = MockServices::start(&grid, &[]).await;
    let mut tried = 0;
    while tried < 1_000 {
        // The attempt is counted before it is checked, and a code needs no password hashing.
        let attempt = json!({"who": format!("person{tried}@example.com"), "code": "123456"});
        if services
            .rejection_code(Auth::Anonymous, "log_in", attempt)
            .await
            == "rate_limited"
        {
            break;
        }
        tried += 1;
    }
    assert!((500..1_000).contains(&tried), "{tried}");
}

#[tokio::test]
async fn a_passkey_logs_in_once_per_challenge_and_only_from_the_sites_origin() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let ann = services.log_in("ann@example.com").await;
    let challenge = async || {
        let response = services
            .call_ok(Auth::Anonymous, "passkey_challenge", json!({}))
            .await;
        URL_SAFE_NO_PAD
            .decode(text(&response["challenge"]))
            .expect("base64url")
    };
    let (key, own, foreign) = (
        Authenticator::new(),
        "http://localhost:7700",
        "https://tickets.invalid",
    );
    let add =
        |challenge: &[u8], origin| json!({"add_passkey": key.create(challenge, origin).to_json()});
    let rejection = services.rejection_code(
        Auth::Login(&ann),
        "change_account",
        add(&challenge().await, foreign),
    );
    assert_eq!(rejection.await, "bad_request");
    let account = services
        .call_ok(
            Auth::Login(&ann),
            "change_account",
            add(&challenge().await, own),
        )
        .await;
    let attempt = |key: &Authenticator, challenge: &[u8], origin| {
        let mut passkey = key.get(challenge, origin).to_json();
        passkey["id"] = account["passkeys"][0]["id"].clone();
        passkey["user_handle"] = URL_SAFE_NO_PAD.encode(user_id(&ann)).into();
        json!({ "passkey": passkey })
    };
    let right = attempt(&key, &challenge().await, own);
    assert_eq!(
        services
            .call_ok(Auth::Anonymous, "log_in", right.clone())
            .await["user"],
        ann["user"]
    );
    for wrong in [
        right,
        attempt(&key, &challenge().await, foreign),
        attempt(&key, b"a challenge of one's own making", own),
        attempt(&Authenticator::new(), &challenge().await, own),
    ] {
        assert_eq!(
            services
                .rejection_code(Auth::Anonymous, "log_in", wrong)
                .await,
            "wrong_login"
        );
    }
    let remove = json!({"remove_passkey": account["passkeys"][0]["id"]});
    services
        .call_ok(Auth::Login(&ann), "change_account", remove)
        .await;
    let removed = attempt(&key, &challenge().await, own);
    assert_eq!(
        services
            .rejection_code(Auth::Anonymous, "log_in", removed)
            .await,
        "wrong_login"
    );
}

#[tokio::test]
async fn a_guests_purchases_merge_into_the_account_with_their_codes() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let event = grid.event(60).await;
    let (first, second, mail) = (person(1), person(2), "ann@example.com");
    let tickets = async |by| services.call_ok(by, "own_tickets", json!({})).await["items"].clone();
    buy(&grid, &event, first, &["A-1-1"]).await;
    buy(&grid, &event, second, &["A-1-2"]).await;
    fund_wallet(&grid, second, "20.00").await;
    let (firsts, seconds) = (
        tickets(Auth::UserId(first)).await,
        tickets(Auth::UserId(second)).await,
    );

    let phone = services
        .log_in_with(Auth::UserId(first), mail, json!({}))
        .await;
    assert_eq!(tickets(Auth::Login(&phone)).await, firsts);
    let laptop = services
        .log_in_with(Auth::UserId(second), mail, json!({}))
        .await;
    services
        .log_in_with(Auth::UserId(person(3)), mail, json!({}))
        .await;
    let account = services
        .call_ok(Auth::Login(&laptop), "account", json!({}))
        .await;
    assert_eq!(
        account["moved_in"],
        json!([second]),
        "a guest without purchases is not merged"
    );
    let acting = |user| json!({"refresh_token": phone["refresh_token"], "user": user});
    let as_second = services
        .call_ok(Auth::Anonymous, "renew_login", acting(second))
        .await;
    assert_eq!(tickets(Auth::Login(&as_second)).await, seconds);
    assert_eq!(
        services
            .rejection_code(Auth::Anonymous, "renew_login", acting(person(3)))
            .await,
        "forbidden"
    );
    crate::payments::wallets::await_wallets(&grid, first, |has| {
        has["wallets"][0]["balance"]["available"] == euros("20.00")
    })
    .await;
    guests_join_the_account_of_their_confirmed_address(&services).await;
}

async fn guests_join_the_account_of_their_confirmed_address(services: &MockServices<'_>) {
    let mail = "bea@example.com";
    let [early, unconfirmed, moved_away, erased, late] = [11, 12, 13, 14, 15].map(person);
    let enter_address = async |guest, address: &str| {
        services
            .call_ok(Auth::UserId(guest), "set_person", json!({"mail": address}))
            .await;
        code_in(&services.mail(address, "").await)
    };
    let confirm = async |guest, address: &str| {
        // As a Japanese keyboard types it.
        let wide = |digit| char::from_u32(u32::from(digit) + 0xfee0);
        let code: String = enter_address(guest, address)
            .await
            .chars()
            .filter_map(wide)
            .collect();
        services
            .call_ok(Auth::UserId(guest), "confirm_mail", json!({"code": code}))
            .await;
    };
    confirm(early, "Bea@example.com").await;
    enter_address(unconfirmed, mail).await;
    confirm(moved_away, mail).await;
    confirm(moved_away, "cat@example.com").await;
    confirm(erased, mail).await;
    services
        .call_ok(Auth::UserId(erased), "forget_person", json!({}))
        .await;

    let bea = services.log_in(mail).await;
    let moved_in = async || {
        services
            .call_ok(Auth::Login(&bea), "account", json!({}))
            .await["moved_in"]
            .clone()
    };
    assert_eq!(moved_in().await, json!([early]));
    confirm(late, mail).await;
    assert_eq!(
        moved_in().await,
        json!([early, late]),
        "without a new login"
    );
}

#[tokio::test]
async fn an_account_reaches_the_purchases_of_a_merged_id_but_cannot_bid_under_it() {
    let provider = Provider::start(&[RSA]).await;
    let with_both = |identity: &mut grid_config::IdentitySettings| {
        (identity.guests_may_buy, identity.accounts) = (true, Some(true));
    };
    let grid = provider.grid(with_both).await;
    let services = MockServices::start(&grid, &[]).await;
    let (_, guest) = grid
        .call(reqwest::Method::POST, "/v1/guests", None, &[], None)
        .await;
    let mail = "hal@example.com";
    services
        .call_ok(Auth::Login(&guest), "set_person", json!({"mail": mail}))
        .await;
    let code = json!({"code": code_in(&services.mail(mail, "").await)});
    services
        .call_ok(Auth::Login(&guest), "confirm_mail", code)
        .await;
    let account = services.log_in(mail).await;
    let merged_id = user_of(&text(&guest["access_token"]));
    let renewal = json!({"refresh_token": account["refresh_token"], "user": merged_id});
    let merged = services
        .call_ok(Auth::Anonymous, "renew_login", renewal)
        .await;
    for name in [
        "own_tickets",
        "own_bids",
        "orders",
        "wallets",
        "gifts",
        "person",
        "my_sales",
    ] {
        services
            .call_ok(Auth::Login(&merged), name, json!({}))
            .await;
    }

    let auction_bids = format!("/v1/auctions/{}/bids", person(1));
    for path in [&auction_bids, "/v1/saleroom/register", "/v1/saleroom/bid"] {
        for (login, is_forbidden) in [(&account, false), (&merged, true)] {
            let request = grid.http.post(grid.url(path)).json(&json!({}));
            let response = request
                .bearer_auth(text(&login["access_token"]))
                .send()
                .await;
            let status = response.expect("a response").status();
            assert_eq!(status == 403, is_forbidden, "{path}: {status}");
        }
    }
}

#[tokio::test]
async fn a_guests_token_and_links_end_with_the_account_and_a_forwarded_link_takes_nothing() {
    let provider = Provider::start(&[RSA]).await;
    let with_both = |identity: &mut grid_config::IdentitySettings| {
        (identity.guests_may_buy, identity.accounts) = (true, Some(true));
    };
    let grid = provider.grid(with_both).await;
    let services = MockServices::start(&grid, &[]).await;
    let (_, guest) = grid
        .call(reqwest::Method::POST, "/v1/guests", None, &[], None)
        .await;
    let token = text(&guest["access_token"]);
    let link = link_in_mail(&grid, user_of(&token), "orders").await;
    let (_, forwarded) = redeem_link(&grid, &link).await;
    let eve = services
        .log_in_with(Auth::Login(&forwarded), "eve@example.com", json!({}))
        .await;
    assert_ne!(user_id(&eve), user_of(&token));

    let (_, other) = grid
        .call(reqwest::Method::POST, "/v1/guests", None, &[], None)
        .await;
    let mallorys = services
        .code_mail(Auth::Anonymous, "mal@example.com", "mal@example.com")
        .await;
    let lured = services
        .call_ok(
            Auth::Login(&other),
            "log_in",
            json!({"link": link_in(&mallorys, "#link=")}),
        )
        .await;
    assert_ne!(user_id(&lured), user_of(&text(&other["access_token"])));

    let ann = services
        .log_in_with(Auth::Token(&token), "ann@example.com", json!({}))
        .await;
    assert_eq!(user_id(&ann), user_of(&token));
    services.await_token_rejected(&token).await;
    services
        .call_ok(Auth::Login(&ann), "account", json!({}))
        .await;
    assert_eq!(redeem_link(&grid, &link).await.1["code"], "forbidden");
    assert_eq!(
        link_in_mail(&grid, user_id(&ann), "orders").await,
        "/orders"
    );
}

#[tokio::test]
async fn a_providers_login_links_to_the_account_of_the_address_that_it_vouches_for() {
    let provider = Provider::start(&[RSA]).await;
    let without = provider.grid(|_| ()).await;
    assert_eq!(
        without.get("/v1/login").await.1.get("accounts"),
        None,
        "registration is off unless the operator enables it"
    );
    let request = json!({"who": "ann@example.com"});
    let request = without.call(
        reqwest::Method::POST,
        "/v1/accounts/code",
        None,
        &[],
        Some(request),
    );
    assert_eq!(request.await.1["code"], "forbidden");

    let grid = provider
        .grid(|identity| identity.accounts = Some(true))
        .await;
    let services = MockServices::start(&grid, &[]).await;
    let mail = "ann@example.com";
    let ann = services.log_in(mail).await;
    for (who, is_proven, linked) in [
        (person(1), false, Value::Null),
        (person(2), true, ann["user"].clone()),
    ] {
        let mut token_claims = claims(who, &["bidder"]);
        (token_claims["email"], token_claims["email_verified"]) = (mail.into(), is_proven.into());
        let token = RSA.sign(&token_claims);
        let by_provider = async || {
            services
                .call(Auth::Token(&token), "log_in", json!({"provider": true}))
                .await
        };
        assert_eq!(
            by_provider().await["code"],
            "not_found",
            "a provider's token alone creates no account"
        );
        services
            .log_in_with(Auth::Token(&token), mail, json!({}))
            .await;
        assert_eq!(by_provider().await["user"], linked);
    }
}

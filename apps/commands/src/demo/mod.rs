//! The sample sales and auctions of `grid up --demo`.

pub(crate) mod sales;
mod shows;

use std::collections::BTreeMap;

use anyhow::Context as _;
use app_rules::{
    LEVEL_DOMAINS, LEVEL_FAIR_ON_SALE, LEVEL_HALLS, LEVEL_ORDERS, LEVEL_PERSONS, LEVEL_SALEROOM,
    LEVEL_TICKET_DELIVERY,
};
use cli_platform::commands::cluster::members;
use cli_shared::api::Api;
use cli_shared::data_dir::DataDir;
use jiff::tz::TimeZone;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::{CreatedEvent, get_optional, submit};
use crate::sample::{self, programme};
use sales::Sale;
use shows::Show;

/// The demo's auctions: minutes until the end, title, category and starting price.
pub(crate) const AUCTIONS: &[(i64, &str, &str, &str)] = &[
    (5, "Concert grand piano, 1978", "music", "4000.00"),
    (10, "Signed tour poster", "memorabilia", "40.00"),
    (15, "Mechanical wristwatch, steel", "watches", "650.00"),
];

/// Bid increments: the price from which each applies, and the increment.
const BID_STEPS: [(&str, &str); 5] = [
    ("0.00", "2.00"),
    ("100.00", "10.00"),
    ("500.00", "25.00"),
    ("2000.00", "100.00"),
    ("10000.00", "500.00"),
];

/// Fictitious exchange rates per euro. They are dated far in the past, so that any real rates replace them.
const RATES: [(&str, &str); 5] = [
    ("CHF", "0.94"),
    ("GBP", "0.87"),
    ("JPY", "170"),
    ("PLN", "4.25"),
    ("USD", "1.1"),
];
const RATES_DATE: &str = "2025-01-02";

/// Refund tiers: the minimum hours before the event starts, and the percentage of the ticket price that is refunded.
const REFUND_TIERS: [(u32, u8); 3] = [(240, 100), (120, 50), (72, 30)];

/// The demo's environment and options.
#[derive(Debug)]
pub(crate) struct DemoOptions {
    /// The location of the demo's mailbox, which captures emails instead of delivering them.
    pub(crate) mailbox_url: String,
    /// Whether the sandbox handles payments, so that no real provider would be charged.
    pub(crate) uses_payment_sandbox: bool,
    /// How many shows, and lots of each sale, get pictures.
    pub(crate) pictures_max: usize,
    /// Whether the demo has a live sale, and an arena with a drawn plan.
    pub(crate) is_showcase: bool,
}

/// The entities that the demo created.
#[derive(Debug)]
pub(crate) struct Demo {
    pub(crate) event_id: String,
    seats: u64,
    /// The first is the arena's.
    pub(crate) shows: Vec<Show>,
    /// The IDs of [`AUCTIONS`].
    pub(crate) auctions: Vec<String>,
    /// `None` below feature level 14, as is `charity`.
    sale: Option<Sale>,
    charity: Option<Sale>,
    pub(crate) live: Option<Sale>,
    pub(crate) options: DemoOptions,
    /// Whether the gateways require tokens.
    pub(crate) requires_token: bool,
}

#[derive(Deserialize)]
struct Login {
    mode: String,
}

#[derive(Deserialize)]
struct CreatedAuction {
    auction_id: String,
}

/// Sets the sample exchange rates, unless the grid already has rates.
async fn set_rates(api: &Api) -> anyhow::Result<()> {
    if get_optional::<Value>(api, "/v1/rates").await?.is_some() {
        return Ok(());
    }
    let rates = json!({"base": "EUR", "date": RATES_DATE, "rates": BTreeMap::from(RATES)});
    submit(api, "/v1/rates", &rates).await
}

async fn create_events(
    api: &Api,
    data_dir: &DataDir,
    is_showcase: bool,
    level: u16,
) -> anyhow::Result<(CreatedEvent, Vec<Show>)> {
    let now = grid::time::now_utc().to_zoned_datetime(venue_zone());
    let mut venue: Value = serde_json::from_str(sample::ARENA)?;
    let mut concert = programme::concert(&now)?;
    if is_showcase {
        let mut hall = sample::arena_plan();
        venue["sections"] = hall["sections"].take();
        concert.event["about"]["landmarks"] = hall["landmarks"].take();
    }
    venue["on_sale_at"] = json!(now.timestamp());
    let (days, time) = programme::CONCERT;
    venue["starts_at"] = json!(programme::local_time(&now, days, time)?);
    venue["time_zone"] = json!(now.time_zone().iana_name());
    fit_to_level(&mut venue, level);
    let event: CreatedEvent = api
        .post("/v1/events", &venue, None)
        .await
        .context("the demo's sale")?;
    data_dir.remember_event(&event.event_id);
    let returns = json!({"event_id": event.event_id, "steps": REFUND_TIERS.map(|(hours_before, percent)| {
        json!({"hours_before": hours_before, "percent": percent})
    })});
    let returns = api.post::<Value>("/v1/sales/returns", &returns, None);
    optional_part("return policy", level >= LEVEL_ORDERS, returns).await?;
    let shows = shows::create(api, &now, (concert, &event.event_id), level);
    let shows = optional_part("shows", level >= LEVEL_HALLS, shows).await;
    // The grid's settings may reject a show, for example for its date. The rest of the demo still works.
    let shows = shows.inspect_err(|error| tracing::warn!("{error:#}"));
    Ok((event, shows.ok().flatten().unwrap_or_default()))
}

/// Removes the settings that a grid does not know until its upgrade is finished.
fn fit_to_level(event: &mut Value, level: u16) {
    for (field, since) in [
        ("guests_per_address", LEVEL_FAIR_ON_SALE),
        ("pay_minutes", LEVEL_PERSONS),
        ("time_zone", LEVEL_TICKET_DELIVERY),
    ] {
        if let Some(fields) = event.as_object_mut().filter(|_| level < since) {
            fields.remove(field);
        }
    }
}

/// The zone of the demo's venues: this machine's, unless that is a server's UTC, in which no concert is announced.
fn venue_zone() -> TimeZone {
    let own = TimeZone::system();
    match own
        .iana_name()
        .is_some_and(|name| name.contains('/') && !name.starts_with("Etc/"))
    {
        true => own,
        false => TimeZone::get("Europe/Amsterdam").unwrap_or(own),
    }
}

/// Creates a part of the demo if the grid's feature level has it, so that `--demo` also starts on the data of an older release.
async fn optional_part<T>(
    name: &str,
    is_supported: bool,
    create: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<Option<T>> {
    if !is_supported {
        tracing::warn!("the demo lacks its {name} until you run `grid upgrade finish`");
        return Ok(None);
    }
    let part = create.await.with_context(|| format!("the demo's {name}"))?;
    Ok(Some(part))
}

/// Creates one of [`AUCTIONS`], starting now.
pub(crate) async fn create_auction(
    api: &Api,
    (minutes, title, category, price): &(i64, &str, &str, &str),
    is_showcase: bool,
) -> anyhow::Result<String> {
    let now = grid::time::now_utc();
    let steps = BID_STEPS.map(|(from, increment)| json!({"from": from, "increment": increment}));
    let mut body = json!({
        "item": {"name": title, "category": category},
        "title": title, "category": category, "currency": "EUR", "starting_price": price,
        "increments": steps,
        "start_time": now.to_string(),
        "end_time": (now + jiff::SignedDuration::from_mins(*minutes)).to_string(),
        "soft_close": {"window_s": 60, "extend_s": 60},
    });
    if is_showcase {
        body["item"]["description"] =
            json!("Simulated bidders take part in this auction. They stop shortly before its end.");
    }
    let created: CreatedAuction = api
        .post("/v1/auctions", &body, None)
        .await
        .context("a demo auction")?;
    Ok(created.auction_id)
}

async fn create_auctions(api: &Api, is_showcase: bool) -> anyhow::Result<Vec<String>> {
    let mut ids = Vec::new();
    for auction in AUCTIONS {
        ids.push(create_auction(api, auction, is_showcase).await?);
    }
    Ok(ids)
}

/// Creates the sales, the auctions and the exchange rates.
pub(crate) async fn create(
    api: &Api,
    data_dir: &DataDir,
    options: DemoOptions,
) -> anyhow::Result<Demo> {
    let login: Login = api.get("/v1/login").await?;
    let level = members::read(api).await?.0.rules;
    let has_lots = level >= LEVEL_SALEROOM;
    let charity = Sale::for_charity(api, options.uses_payment_sandbox);
    let ((event, shows), auctions, sale, charity, _) = tokio::try_join!(
        Box::pin(create_events(api, data_dir, options.is_showcase, level)),
        create_auctions(api, options.is_showcase),
        optional_part("lots", has_lots, Box::pin(Sale::of_auction_house(api))),
        optional_part("silent lots", has_lots, Box::pin(charity)),
        optional_part("exchange rates", level >= LEVEL_DOMAINS, set_rates(api)),
    )?;
    let live = match options.is_showcase {
        true => Some(Sale::live(api).await.context("the showcase's live sale")?),
        false => None,
    };
    Ok(Demo {
        live,
        event_id: event.event_id,
        seats: event.seats,
        shows,
        auctions,
        sale,
        charity,
        options,
        requires_token: login.mode == "token",
    })
}

impl Demo {
    pub(crate) async fn fund_promoter(&self, api: &Api) {
        if self.options.uses_payment_sandbox
            && let Some(charity) = &self.charity
            && let Err(error) = charity.fund_promoter(api).await
        {
            tracing::warn!("the demo's promoter has no money: {error:#}");
        }
    }

    /// Failures are only logged.
    pub(crate) async fn add_pictures(&self, api: &Api) {
        for show in self.shows.iter().take(self.options.pictures_max) {
            if let Err(error) = show.add_pictures(api).await {
                tracing::warn!("a show of the demo stays without its poster: {error:#}");
            }
        }
        for sale in self.live.iter().chain(&self.charity).chain(&self.sale) {
            if let Err(error) = sale.add_pictures(api, self.options.pictures_max).await {
                return tracing::warn!("lots of the demo stay without pictures: {error:#}");
            }
        }
    }

    /// The demo's part of the `--json` output.
    pub(crate) fn document(&self) -> Value {
        let shows = self.shows.iter().skip(1);
        let shows = shows.map(|show| json!({"name": show.name, "event_ids": show.event_ids}));
        json!({
            "shows": shows.collect::<Vec<_>>(),
            "event_id": self.event_id,
            "seats": self.seats,
            "auctions": self.auctions,
            "sale_id": self.sale.as_ref().map(|sale| sale.id),
            "charity_sale_id": self.charity.as_ref().map(|sale| sale.id),
            "live_sale_id": self.live.as_ref().map(|sale| sale.id),
            "mails": self.options.mailbox_url,
        })
    }

    /// Lists the demo's entities, with instructions for trying them.
    pub(crate) fn text(&self, gateway: &str) -> String {
        let event = &self.event_id;
        let mut text = format!("A sale of {} seats: {event}\n", self.seats);
        for show in self.shows.iter().skip(1) {
            let ids = show.event_ids.join(" ");
            text.push_str(&format!("A show: {ids}  {}\n", show.name));
        }
        for (id, (_, title, ..)) in self.auctions.iter().zip(AUCTIONS) {
            text.push_str(&format!("An auction: {id}  {title}\n"));
        }
        for Sale { id, title, samples } in self.sale.iter().chain(&self.charity) {
            text.push_str(&format!(
                "A sale of {} lots: {id}  {title}\n",
                samples.len()
            ));
        }
        if let Some(Sale { id, .. }) = &self.live {
            text.push_str(&format!(
                "\nStart at {gateway}/, which links the console and each role's view.\nA live sale is starting:\n\
                 \x20 bid             {gateway}/live/{id}\n\
                 \x20 take over       {gateway}/clerk/{id}?manager\n\
                 \x20 the big screen  {gateway}/screen/{id}\n\n"
            ));
        }
        text.push_str(&format!("Sent emails: {}\n", self.options.mailbox_url));
        let auction = self.auctions.first().map_or("", String::as_str);
        // The role `cashier` lets the buyer confirm their own payment.
        let buyer = match self.requires_token {
            true => {
                "-H \"Authorization: Bearer $(grid token issue --user 11111111-1111-4111-8111-111111111111 \
                 --roles bidder,cashier)\""
            }
            false => "-H 'X-User-Id: 11111111-1111-4111-8111-111111111111'",
        };
        text.push_str(&format!(
            "\nHold two seats, then buy them with the hold_id of the answer:\n\
             \x20 curl {buyer} {gateway}/v1/events/{event}/holds -d '{{\"quantity\":2,\"best_available\":true}}'\n\
             \x20 curl {buyer} {gateway}/v1/events/{event}/holds/HOLD_ID/confirm -d '{{\"payment_reference\":\"demo\"}}'\n\
             Bid:\n\
             \x20 curl {buyer} {gateway}/v1/auctions/{auction}/bids -d '{{\"amount\":\"4100.00\"}}'\n\
             Show the sales:\n\
             \x20 grid report sales_by_section\n"
        ));
        text
    }
}

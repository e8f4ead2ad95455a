//! The sales with lots of `grid up --demo`. Uploading their pictures and funding the promoter are separate steps, because they are slow.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, bail};
use app_rules::auctions::saleroom::NewLot;
use cli_shared::api::Api;
use jiff::SignedDuration;
use serde_json::{Value, json};
use sheets::catalogue::sale::moment;
use uuid::Uuid;

use crate::auctions::sale_client::{self, UploadOutcome};
use crate::client::submit;
use crate::sample::{self, SampleLot};

/// When the first lot of each sale ends.
const FIRST_END: SignedDuration = SignedDuration::from_mins(10);
const CHARITY_END: SignedDuration = SignedDuration::from_mins(30);
/// The planned time for one live lot.
const LIVE_PACE: SignedDuration = SignedDuration::from_secs(30);
const LIVE_GRACE_MS: u32 = 4_000;
/// The budget from which the charity's promoter matches bids, in euros.
const BUDGET: &str = "2000.00";
/// The maximum number of polls during a top-up, first for the sandbox's payment page and then for the money.
const POLLS_MAX: u32 = 120;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A sale, and the samples from which its lots are generated.
#[derive(Debug)]
pub(crate) struct Sale {
    pub(crate) id: Uuid,
    pub(crate) title: &'static str,
    pub(crate) samples: Vec<SampleLot>,
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

impl Sale {
    async fn create(
        api: &Api,
        title: &'static str,
        mut terms: Value,
        samples: Vec<SampleLot>,
    ) -> anyhow::Result<Self> {
        terms["title"] = json!(title);
        terms["currency"] = json!("EUR");
        terms["place"] = json!("Hamburg");
        terms["issuer"] =
            json!({"name": "Sample Auction House", "address": "Musterkai 1\n20457 Hamburg"});
        let lots: Vec<NewLot> = samples.iter().map(SampleLot::lot).collect();
        let id = sale_client::create(api, &terms, false).await?;
        sale_client::set_lots(api, id, &lots).await?;
        sale_client::publish(api, id).await?;
        Ok(Self { id, title, samples })
    }

    /// Creates a sale with the whole sample catalogue.
    pub(crate) async fn of_auction_house(api: &Api) -> anyhow::Result<Self> {
        let terms = json!({
            "description": "Pictures, furniture, jewels and wine from private collections. Every lot is made up.",
            "first_end": moment(grid::time::now_utc() + FIRST_END), "pace_s": 30, "extension_s": 60,
            "premium": [{"from": euros("0"), "percent": "25"}, {"from": euros("5000"), "percent": "20"}],
            "commission": "12", "tax": "19", "deposit": euros("100"), "limit": euros("20000"),
        });
        Self::create(api, "Art, antiques and collectables", terms, sample::sale()).await
    }

    /// Creates a silent auction with a few lots. It has a promoter only if the sandbox can fund one.
    pub(crate) async fn for_charity(api: &Api, has_promoter: bool) -> anyhow::Result<Self> {
        let mut terms = json!({
            "description": "Bid what it is worth to you, also below the highest bid. Every lot is made up.",
            "first_end": moment(grid::time::now_utc() + CHARITY_END), "pace_s": 60, "tax_rule": "included",
        });
        if has_promoter {
            terms["promoter"] =
                json!({"every_s": 60, "one_in": 2, "most": euros("200"), "budget": euros(BUDGET)});
        }
        let title = "Silent auction for the children's library";
        Self::create(api, title, terms, sample::charity()).await
    }

    /// Live lots that any visitor can win: without a deposit, a limit or reserves.
    pub(crate) async fn live(api: &Api) -> anyhow::Result<Self> {
        let terms = json!({
            "description": "An auctioneer sells these lots in the room, and you can bid online. Every lot is made up.",
            "first_end": moment(grid::time::now_utc() + LIVE_PACE), "pace_s": LIVE_PACE.as_secs(), "grace_ms": LIVE_GRACE_MS,
            "premium": [{"from": euros("0"), "percent": "25"}], "commission": "12", "tax": "19",
        });
        Self::create(api, "Live evening sale", terms, sample::live()).await
    }

    /// Tops up the host's wallet with the promoter's budget, through the sandbox's payment page.
    pub(crate) async fn fund_promoter(&self, api: &Api) -> anyhow::Result<()> {
        let money = json!({"money": euros(BUDGET)});
        submit(api, "/v1/wallets/top-up", &money).await?;
        let browser = http_client::plain();
        for _ in 0..POLLS_MAX {
            let wallets: Value = api.get("/v1/wallets").await?;
            let mut payments = wallets["payments"].as_array().into_iter().flatten();
            let Some(payment) = payments.find(|payment| payment["money"] == money["money"]) else {
                return sale_client::publish(api, self.id).await;
            };
            if let Some(page) = payment["url"].as_str() {
                let form = browser.post(page).timeout(POLL_INTERVAL * POLLS_MAX);
                let form = form.header("content-type", "application/x-www-form-urlencoded");
                form.body("choice=pay&back=").send().await?;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        bail!("the sandbox has not paid")
    }

    /// Gives the first `count` lots their pictures.
    pub(crate) async fn add_pictures(&self, api: &Api, count: usize) -> anyhow::Result<()> {
        let (mut uploaded, mut lots) = (BTreeMap::new(), Vec::new());
        for sample in self.samples.iter().take(count) {
            let mut lot = sample.lot();
            for &file in sample::pictures::of_lot(sample) {
                if !uploaded.contains_key(file) {
                    uploaded.insert(file, upload_picture(api, file).await?);
                }
                lot.pictures.push(uploaded[file].clone());
            }
            lots.push(lot);
        }
        let set = sale_client::set_lots(api, self.id, &lots).await;
        set.context(self.title)
    }
}

/// Returns the picture's ID.
pub(crate) async fn upload_picture(api: &Api, file: &[u8]) -> anyhow::Result<String> {
    match sale_client::send_picture(api, file).await? {
        UploadOutcome::New(id) | UploadOutcome::AlreadyStored(id) => Ok(id),
        UploadOutcome::Rejected(why) => bail!(why),
    }
}

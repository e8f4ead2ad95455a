//! A buyer in a waiting room: on the waiting page, or in the shop of an older build.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use tokio::time::{Instant, sleep};

use super::Buyer;
use crate::payments::crowd::report::Group;
use crate::payments::crowd::visit::Action;

/// These two are the timers of `event.js` and `queue.js`.
const SLOW_MAP_AFTER: Duration = Duration::from_secs(3);
const FIND_INTERVAL: Duration = Duration::from_secs(300);
/// How often a person looks for the emailed code, and for how long.
const CODE_INTERVAL: Duration = Duration::from_secs(2);
const CODE_WAIT_MAX: Duration = Duration::from_secs(300);

impl Buyer {
    /// Returns how the visit ended, or `None` once the buyer is in the shop with a pass.
    pub(super) async fn wait_on_page(
        &mut self,
        give_up_at: Instant,
    ) -> anyhow::Result<Option<&'static str>> {
        let began = Instant::now();
        self.perform(Action::TakePlace).await?;
        if self.tab.place.is_some() {
            self.outcome.place = self.outcome.connect.map(|page| page + began.elapsed());
        } else if self.outcome.group == Group::Script {
            return Ok(Some("unconfirmed"));
        } else {
            self.confirm_mail().await?;
            self.perform(Action::TakePlace).await?;
        }
        let mut find_at = Instant::now() + FIND_INTERVAL.mul_f64(0.5 + self.random.fraction());
        let (mut shop_since, mut is_map_slow) = (None, false);
        while !self.tab.values.contains_key("pass") {
            let marker = self.tab.network.marker.clone().context("no marker")?;
            let rank = self.rank()?;
            self.outcome.has_position = rank.is_some();
            let is_due = rank.is_some_and(|rank| rank < marker.next_rank);
            if marker.state == "sold_out" {
                return Ok(Some("sold_out"));
            }
            let state = self.tab.values.get("state");
            ensure!(
                state.is_none_or(|it| it != "expired"),
                "the pass expired before it arrived"
            );
            if shop_since.is_none() && rank.is_some_and(|rank| marker.leads_to_shop(rank)) {
                self.perform(Action::Open).await?;
                self.perform(Action::SeeRoom).await?;
                shop_since = Some(Instant::now());
                continue;
            }
            if !is_due && give_up_at <= Instant::now() {
                return Ok(Some("gave_up"));
            }
            if !is_map_slow && shop_since.is_some_and(|at| at.elapsed() >= SLOW_MAP_AFTER) {
                is_map_slow = true;
                self.perform(Action::SlowMap).await?;
            }
            let pause = marker
                .poll_interval(rank)
                .mul_f64(0.75 + self.random.fraction() / 2.0);
            self.think(pause).await?;
            let began = Instant::now();
            self.perform(Action::Poll).await?;
            self.outcome.poll = self.outcome.poll.max(Some(began.elapsed()));
            let next_rank = self.tab.network.marker.as_ref().map(|it| it.next_rank);
            if find_at <= Instant::now()
                || (shop_since.is_some() && rank.is_some() && rank < next_rank)
            {
                find_at = Instant::now() + FIND_INTERVAL;
                self.perform(Action::FindPlace).await?;
            }
        }
        if shop_since.is_none() {
            self.perform(Action::Open).await?;
            self.perform(Action::SeeRoom).await?;
        } else if is_map_slow {
            self.perform(Action::FastMap).await?;
        }
        Ok(None)
    }

    /// One process computes the draw once for all of its buyers.
    fn rank(&self) -> anyhow::Result<Option<u32>> {
        let place = self.tab.place.context("the buyer got no place")?;
        let drawn = self
            .tab
            .network
            .marker
            .as_ref()
            .filter(|it| it.seed.is_some());
        Ok(place.rank.or_else(|| {
            let ranks =
                drawn.map(|marker| self.shared.ranks.get_or_init(|| marker.drawn_ranks()))?;
            Some(*ranks.get(place.number as usize).unwrap_or(&place.number))
        }))
    }

    pub(super) async fn confirm_mail(&mut self) -> anyhow::Result<()> {
        let codes = self.shared.plan.codes.as_deref();
        let codes = codes.context("a buyer must confirm an email address: give --codes")?;
        let url = format!("{codes}/{}@buyers.example", self.id.simple());
        self.perform(Action::RequestCode).await?;
        let began = Instant::now();
        let code = loop {
            sleep(CODE_INTERVAL).await;
            let response = self.shared.http.get(&url).send().await?;
            if response.status().is_success() {
                break response.text().await?;
            }
            ensure!(began.elapsed() < CODE_WAIT_MAX, "the code did not arrive");
        };
        self.tab.values.insert("code", code);
        self.perform(Action::ConfirmMail).await
    }

    /// Returns how the visit ended, or `None` once the buyer is admitted.
    pub(super) async fn wait_in_shop(
        &mut self,
        give_up_at: Instant,
    ) -> anyhow::Result<Option<&'static str>> {
        self.perform(Action::Join).await?;
        let mut joined_on = self.tab.sockets_opened;
        let mut slow_at = Some(Instant::now() + SLOW_MAP_AFTER);
        while !self.tab.values.contains_key("pass") {
            let now = Instant::now();
            match self.tab.values.get("state").map(String::as_str) {
                Some("sold_out") => return Ok(Some("sold_out")),
                // No further update follows.
                Some("expired") => bail!("the pass expired before it arrived"),
                _ => {}
            }
            if slow_at.is_some_and(|at| at <= now) {
                slow_at = None;
                self.perform(Action::SlowMap).await?;
            } else if slow_at.is_none() && give_up_at <= now {
                return Ok(Some("gave_up"));
            } else if joined_on != self.tab.sockets_opened {
                self.perform(Action::Rejoin).await?;
                joined_on = self.tab.sockets_opened;
            } else {
                self.tab.poll(slow_at.unwrap_or(give_up_at)).await?;
            }
        }
        if slow_at.is_none() {
            self.perform(Action::FastMap).await?;
        }
        Ok(None)
    }
}

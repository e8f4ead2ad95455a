//! The steps of `grid load payments`: an on-sale with injected faults, then settlement and cancellation.

use std::time::{Duration, Instant};

use jiff::SignedDuration;
use serde_json::{Value, json};
use uuid::Uuid;

use super::super::common::positive_duration;
use super::super::settlement::{PAYING_S, Settlement};
use super::{CancelledSale, PaymentsArgs, PaymentsReport, Switch};
use crate::api::{Api, random_uuid};
use crate::cluster::scenario::Phase;
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::fault::{Fault, KillRecord};
use crate::harness::pace::StopSignal;
use crate::harness::plan::{DRAIN_WAIT, Plan};
use crate::harness::report::{Run, Stopwatch};
use crate::payments::crowd::visit::{AT_ONCE, Visit};
use crate::payments::crowd::{Behaviour, CrowdPlan};
use crate::payments::{
    ActionCounts, BehaviourShares, Buyers, Order, Provider, Reconciliation, orders,
};
use crate::seat_map::SeatMap;
use crate::ticketing::onsale::{EventOnSale, PaymentMode, RunningSales, SalePace};
use crate::ticketing::venue::{EventView, create};

/// The duration of a hold, in seconds. A checkout extends it by `PAYING_S`.
pub(super) const HOLD_S: u64 = 60;
/// How long after the deadline a late payment arrives.
pub(super) const LATE_S: u64 = 10;
/// The time that most buyers take to pay.
const PAYS_AFTER_MS: u64 = 300;
/// The duration of bank operations, and the delay before an external refund or a dispute.
const BANK_MS: u64 = 4_000;
/// Checkouts per seat on sale. Above 1, because some payments fail.
const DEMAND: f64 = 1.2;
/// The request rate of the second wave, which buys the expired holds' seats, as a fraction of `--rate`.
const SECOND_WAVE: f64 = 0.2;
/// How long refunds of a cancelled event may take.
const REFUNDS_TIMEOUT: Duration = Duration::from_secs(1_200);

/// The context that all steps share.
pub(super) struct PaymentsRun<'a> {
    pub(super) context: &'a Context,
    pub(super) api: &'a Api,
    pub(super) args: &'a PaymentsArgs,
    pub(super) provider: Provider,
    pub(super) event: EventView,
    pub(super) map: SeatMap,
}

impl PaymentsRun<'_> {
    pub(super) fn behaviours(&self) -> BehaviourShares {
        let people = &self.args.people;
        BehaviourShares {
            baskets: people.baskets,
            second_tries: people.second_tries,
            returns: people.returns,
            wallets: people.wallets,
        }
    }

    /// Configures the sandbox's automatic payments and faults, and starts an outage of length `away`.
    pub(super) async fn inject_provider_faults(&self, away: Duration) -> anyhow::Result<()> {
        let late = self.args.late;
        self.provider
            .configure(&self.sandbox_settings(away, late))
            .await
    }

    fn sandbox_settings(&self, away: Duration, late_percent: u8) -> Value {
        let (args, money) = (self.args, &self.args.money);
        let gateway = args
            .webhook_gateway
            .as_ref()
            .or(self.api.gateways().first());
        let gateway = gateway.filter(|_| args.webhooks == Switch::On);
        let webhooks =
            gateway.map(|gateway| json!({"url": format!("{gateway}/v1/payment-news/sandbox")}));
        // Without webhooks, the grid would only detect these cases in its daily reconciliation.
        let with_webhooks = |percent: u8| if webhooks.is_some() { percent } else { 0 };
        let buyers_pay_themselves = args.at_once.is_some();
        json!({
            "pays_after_ms": (!buyers_pay_themselves).then_some(PAYS_AFTER_MS),
            "declines_percent": args.declines,
            "late_percent": late_percent,
            "late_ms": (HOLD_S + PAYING_S + LATE_S) * 1_000,
            "fails_percent": args.fails,
            "repeats_percent": args.repeats,
            "news_late_percent": args.repeats,
            "away_ms": u64::try_from(away.as_millis()).unwrap_or(u64::MAX),
            "banks": {"slow_percent": money.slow_banks, "slow_ms": BANK_MS, "unasked": true},
            "refunds": {
                "with_bank_percent": money.pending, "with_bank_ms": BANK_MS,
                "come_back_percent": with_webhooks(money.failed), "come_back_ms": BANK_MS,
            },
            "elsewhere": {"percent": with_webhooks(money.foreign), "after_ms": BANK_MS},
            "disputes": {
                "percent": with_webhooks(money.disputes), "after_ms": BANK_MS, "decided_ms": BANK_MS,
                "won_percent": 50,
            },
            "answers": {
                "per_second": args.provider_limit, "pages_percent": money.nonsense,
                "unknown_percent": money.nonsense,
            },
            "news": webhooks,
        })
    }

    pub(super) async fn copy(&self, number: u32) -> anyhow::Result<EventOnSale> {
        let mut body = self.event.copy(&self.map, number, true);
        body["hold_seconds"] = json!(HOLD_S);
        self.on_sale(create(self.api, &body).await?).await
    }

    async fn on_sale(&self, event_id: Uuid) -> anyhow::Result<EventOnSale> {
        Ok(EventOnSale {
            event_id,
            limit: self.event.max_seats_per_buyer,
            map: SeatMap::read(self.api, event_id).await?,
        })
    }

    fn plan(&self, stop: StopSignal, duration: Duration) -> anyhow::Result<Plan> {
        let seed = random_uuid()?.as_u128() as u64;
        let plan = self.args.common.plan(self.context, self.api, seed)?;
        Ok(Plan {
            stop,
            duration,
            ..plan
        })
    }

    /// Waits until the unpaid holds have expired, and sells their seats to other buyers, so that the late payments find them taken.
    pub(super) async fn sell_again(&self, event_id: Uuid, free_at: Instant) -> anyhow::Result<()> {
        let left = free_at.saturating_duration_since(Instant::now());
        let bar = self
            .context
            .output
            .bar(left.as_secs(), "until seats are free again, seconds");
        while Instant::now() < free_at {
            tokio::time::sleep(Duration::from_secs(1)).await;
            bar.inc(1);
        }
        bar.finish_and_clear();
        let timely = self.sandbox_settings(Duration::ZERO, 0);
        self.provider.configure(&timely).await?;
        let duration = positive_duration(self.args.common.duration, "--duration")?;
        let mut plan = self.plan(
            StopSignal::default(),
            duration + Duration::from_secs(LATE_S),
        )?;
        plan.rate = plan.rate.map(|rate| rate * SECOND_WAVE);
        let on_sale = self.on_sale(event_id).await?;
        let pacing = SalePace {
            over: plan.duration,
            share: DEMAND,
            payment_mode: PaymentMode::Provider(None),
        };
        let mut selling = RunningSales::open(&plan, vec![on_sale], pacing).await?;
        let tasks = selling.take_tasks();
        let output = self.context.output;
        plan.watch(output, "on sale again, seconds", selling.start, tasks)
            .await
    }

    /// Sells a copy of the event, with the configured faults.
    pub(super) async fn sell(
        &self,
        on_sale: EventOnSale,
    ) -> anyhow::Result<(Run, Vec<KillRecord>, ActionCounts)> {
        let (buyers, serving) = Buyers::serve(self.api, on_sale.event_id, self.behaviours());
        let selling = self.sell_to(on_sale, buyers);
        let ((sale, killed), served) = tokio::try_join!(selling, serving)?;
        Ok((sale, killed, served))
    }

    async fn sell_to(
        &self,
        on_sale: EventOnSale,
        buyers: Buyers,
    ) -> anyhow::Result<(Run, Vec<KillRecord>)> {
        let duration = positive_duration(self.args.common.duration, "--duration")?;
        let plan = self.plan(StopSignal::default(), duration)?;
        let pacing = SalePace {
            over: duration,
            share: DEMAND,
            payment_mode: PaymentMode::Provider(Some(buyers)),
        };
        let watch = Stopwatch::start();
        // A fault can strike late on a busy machine, and the buyers must outlast it.
        let has_faults = self.args.kills > 0 || self.args.away > 0;
        let mut schedule = plan.clone();
        if has_faults {
            schedule.duration += DRAIN_WAIT;
        }
        let mut selling = RunningSales::open(&schedule, vec![on_sale], pacing).await?;
        let start = selling.start;
        let faults = self.faults(duration)?;
        let inject = async {
            for fault in &faults {
                fault.inject(start).await?;
            }
            anyhow::Ok(())
        };
        let outage = async {
            if self.args.away > 0 {
                tokio::time::sleep_until((start + duration / 2).into()).await;
                let away = Duration::from_secs(self.args.away);
                self.inject_provider_faults(away).await?;
            }
            anyhow::Ok(())
        };
        let tasks = selling.take_tasks();
        let sale = plan.watch(self.context.output, "on sale, seconds", start, tasks);
        let disturb = async {
            tokio::try_join!(inject, outage)?;
            if has_faults {
                let wanted = selling.recorder.figures()?.requests + plan.connections as u64;
                tokio::time::sleep_until((start + duration).into()).await;
                while selling.recorder.figures()?.requests <= wanted
                    && start.elapsed() < schedule.duration
                {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                plan.stop.end();
            }
            anyhow::Ok(())
        };
        tokio::try_join!(sale, Box::pin(disturb))?;
        let killed = faults.iter().filter_map(Fault::killed).collect();
        Ok((watch.stop(&selling.recorder, &plan)?, killed))
    }

    fn faults(&self, duration: Duration) -> anyhow::Result<Vec<Fault>> {
        let kills = self.args.kills;
        let fault = |number| {
            let (api, data_dir) = (self.context.api()?, self.context.data_dir.clone());
            Ok(Fault::new(api, data_dir, duration * number / (kills + 1)))
        };
        (1..=kills).map(fault).collect()
    }

    pub(super) async fn settle(
        &self,
        event_id: Uuid,
        last: Instant,
    ) -> anyhow::Result<Reconciliation> {
        let settlement = Settlement {
            context: self.context,
            api: self.api,
            provider: &self.provider,
            check: &self.args.common.check,
        };
        Box::pin(settlement.settle(event_id, last)).await
    }

    /// Cancels the event while another one sells.
    pub(super) async fn cancel(&self, event_id: Uuid) -> anyhow::Result<CancelledSale> {
        let calm = positive_duration(self.args.common.duration, "--duration")?;
        let stop = StopSignal::default();
        let plan = self.plan(stop.clone(), calm + REFUNDS_TIMEOUT)?;
        let pacing = SalePace {
            over: plan.duration,
            share: 0.5,
            payment_mode: PaymentMode::Shop,
        };
        let mut selling = RunningSales::open(&plan, vec![self.copy(2).await?], pacing).await?;
        tokio::time::sleep_until((selling.start + calm).into()).await;
        let mut phases = vec![Phase::close(&selling.recorder, "the other sale alone")?];
        let began = Instant::now();
        let cancel = json!({"event_id": event_id, "reason": "The singer has a cold."});
        let _: Value = self.api.post("/v1/sales/cancel", &cancel, None).await?;
        // Listing the orders slows down the other on-sale, so poll rarely.
        while began.elapsed() < REFUNDS_TIMEOUT {
            tokio::time::sleep(Duration::from_secs(5)).await;
            let all: Vec<Order> = orders(self.api, event_id).await?;
            if all.iter().all(Order::is_fully_refunded) {
                break;
            }
        }
        let refunds_in_s = began.elapsed().as_secs_f64();
        phases.push(Phase::close(&selling.recorder, "while money went back")?);
        stop.end();
        selling.ended().await?;
        Ok(CancelledSale {
            phases,
            refunds_in_s,
            settled: self.settle(event_id, Instant::now()).await?,
        })
    }

    /// Has all buyers pay at the same time.
    pub(super) async fn at_once(
        &self,
        on_sale: EventOnSale,
        within: SignedDuration,
    ) -> anyhow::Result<PaymentsReport> {
        let people = self.args.common.connections;
        let free = on_sale.map.count(b'a');
        let seats = free.checked_div(people.into()).unwrap_or(0).min(2);
        if seats == 0 {
            let text = format!("--buyers: the sale has {free} seats");
            return Err(Failure::Usage(text).into());
        }
        let connect_within = self
            .args
            .connect_within
            .map(|time| positive_duration(time, "--connect-within"));
        let crowd = CrowdPlan {
            gateways: self.api.gateways().to_vec(),
            visit: Visit::parse(AT_ONCE, on_sale.event_id)?,
            people: people as usize,
            seats_on_sale: on_sale.map.labels.len(),
            connect_within: connect_within.transpose()?,
            behaviour: Behaviour::AtOnce {
                seats: seats as u32,
                within: positive_duration(within, "--at-once")?,
            },
            seed: random_uuid()?.as_u128() as u64,
            script_guests: 0,
            one_address: 0,
            codes: None,
        };
        let at_once = crowd.run(self.context.output).await?;
        let settled = self.settle(on_sale.event_id, Instant::now()).await?;
        Ok(PaymentsReport {
            ok: settled.ok && at_once.is_ok(),
            at_once: Some(at_once),
            sale: None,
            killed: Vec::new(),
            served: ActionCounts::default(),
            settled,
            cancelled: None,
        })
    }
}

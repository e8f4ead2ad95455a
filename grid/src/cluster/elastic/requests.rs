//! Requests about the policy, from operators, drivers and gateways. The meta leader answers them.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::PartitionId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::controller::reserve;
use super::coordinator::{commit, driver_reports_level, read_as_leader};
use super::health::DRIVER_ERROR_CHARS_MAX;
use super::load::{DriverReport, GridLoad};
use super::policy::{LeaderPreferences, Policy, Rank, ScaleEvent, ScaleTarget};
use super::settings::ScalingSettings;
use super::status::{PartitionPlacement, PlacementStatus, ScaleStatus};
use crate::client::doubt::Doubt;
use crate::client::{NodeClient, Router};
use crate::cluster::decisions::{Decision, Remedy, decide};
use crate::cluster::gateways::SERVICE_RESERVE;
use crate::cluster::map::{ClusterMap, META};
use crate::cluster::messages::SERVICE_POLICY;
use crate::cluster::plan::{Conditions, plan};
use crate::cluster::reconciler::reported_conditions;
use crate::cluster::rejection::Rejection;
use crate::error::GridError;
use crate::leadership::balance::View;
use crate::leadership::transfers;
use crate::node::components::Components;
use crate::platform::{monotonic_now, remaining, since, whole_ms};
use crate::transport::Replier;

/// Timeout of one request to the meta leader.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(6);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Timeout for the nodes' status reports.
const STATUS_WAIT: Duration = Duration::from_secs(1);
/// Every process fetches the policy once a second, so this long after a reservation no gateway places a sale in its partition.
const PROPAGATION_WAIT: Duration = Duration::from_millis(1_500);
/// Builds of this feature level and later follow decisions about halts, also before the upgrade is finished.
const HALTS_LEVEL: u16 = 25;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Request {
    Scale,
    SetScaling(ScalingSettings),
    /// Returns the placement, after changing the preferences if there are any.
    Placement {
        leaders: Option<LeaderPreferences>,
        dry_run: bool,
    },
    Reserve {
        token: Uuid,
    },
    Release {
        entity: Uuid,
    },
    Decide(PartitionId, u64, Remedy),
    /// A driver's heartbeat, with its current error.
    Driver(Option<String>),
}

#[derive(Debug, Serialize, Deserialize)]
enum Response {
    Scale(Box<ScaleStatus>),
    Placement(Box<PlacementStatus>),
    Reserved(Uuid),
    /// Whether the entity had a reservation.
    Released(bool),
    Decided(Decision),
    Recorded,
    Rejected(Rejection),
    /// This node does not lead the meta group, or another change came first.
    Retry,
    /// The change may have been committed. Older builds send `Retry` for that, and retry when they cannot decode this reply.
    Unknown,
}

impl Request {
    fn is_write(&self) -> bool {
        match self {
            Self::Scale | Self::Driver(_) => false,
            Self::Placement { leaders, dry_run } => leaders.is_some() && !dry_run,
            Self::SetScaling(_)
            | Self::Reserve { .. }
            | Self::Release { .. }
            | Self::Decide(..) => true,
        }
    }

    fn service(&self) -> u8 {
        match self {
            Self::Reserve { .. } => SERVICE_RESERVE,
            _ => SERVICE_POLICY,
        }
    }
}

/// Serves a peer. A request must come through its own service, because gateways may use only one of the two.
pub(crate) fn serve(components: &Arc<Components>, service: u8, payload: &[u8], reply: Replier) {
    let request = serde_json::from_slice::<Request>(payload).ok();
    let Some(request) = request.filter(|request| request.service() == service) else {
        return;
    };
    let components = Arc::clone(components);
    tokio::spawn(async move {
        if let Ok(bytes) = serde_json::to_vec(&answer(&components, request).await) {
            reply.send(bytes.into());
        }
    });
}

async fn answer(components: &Arc<Components>, request: Request) -> Response {
    match try_answer(components, request).await {
        Ok(response) => response.unwrap_or(Response::Retry),
        Err(rejection) => Response::Rejected(rejection),
    }
}

async fn try_answer(
    components: &Arc<Components>,
    request: Request,
) -> Result<Option<Response>, Rejection> {
    let Some((map, before)) = read_as_leader(components).await else {
        return Ok(None);
    };
    let load = components
        .local_state
        .loads
        .lock()
        .summary(&map, monotonic_now());
    let now = components.resources.clock.now();
    let mut policy = Policy::clone(&before);
    let mut is_dry_run = false;
    let decided = match (&request, now) {
        (Request::Scale | Request::Placement { leaders: None, .. }, _) => None,
        (Request::SetScaling(settings), _) => {
            set_scaling(&mut policy, *settings, &map, &load)?;
            None
        }
        (Request::Driver(error), _) => {
            let (error, at_ms) = (error.clone(), whole_ms(since(components.started)));
            components.local_state.loads.lock().driver = Some(DriverReport { error, at_ms });
            Some(Response::Recorded)
        }
        (
            Request::Placement {
                leaders: Some(leaders),
                dry_run,
            },
            _,
        ) => {
            check_leaders(&map, leaders, &before.leaders)?;
            (policy.leaders, is_dry_run) = (leaders.clone(), *dry_run);
            None
        }
        (Request::Reserve { token }, Some(now)) => Some(Response::Reserved(reserve(
            &mut policy,
            *token,
            (components.layout, &load),
            now,
        )?)),
        (Request::Release { entity }, Some(now)) => {
            let found = policy
                .reservations
                .iter_mut()
                .find(|reservation| reservation.entity == *entity);
            let released = found.map(|reservation| {
                (reservation.released_at, reservation.pin) =
                    (reservation.released_at.or(Some(now)), None)
            });
            Some(Response::Released(released.is_some()))
        }
        (Request::Decide(partition, index, remedy), _) => {
            Some(decide_halt(components, &mut policy, (*partition, *index, *remedy)).await?)
        }
        (Request::Reserve { .. } | Request::Release { .. }, None) => return Ok(None),
    };
    if policy != *before && !is_dry_run {
        match commit(components, policy.clone()).await {
            Ok(()) => policy.serial += 1,
            Err(GridError::OutcomeUnknown) => return Ok(Some(Response::Unknown)),
            Err(_) => return Ok(None),
        }
    }
    Ok(Some(match (decided, request) {
        (Some(response), _) => response,
        (None, Request::Placement { .. }) => {
            let mut status = placement(components, &map, policy).await;
            for row in &mut status.partitions {
                row.commands_per_s = load
                    .partitions
                    .get(&row.partition)
                    .map(|load| load.commands_per_s);
            }
            Response::Placement(Box::new(status))
        }
        (None, _) => {
            let latest = components.local_state.assessment.lock().clone();
            let assessment = latest.filter(|(settings, _)| *settings == policy.scaling);
            Response::Scale(Box::new(ScaleStatus {
                members: map.members().map(|(node, _)| node).collect(),
                assessment: assessment.map(|(_, assessment)| assessment),
                policy,
                load,
            }))
        }
    }))
}

fn set_scaling(
    policy: &mut Policy,
    settings: ScalingSettings,
    map: &ClusterMap,
    load: &GridLoad,
) -> Result<(), Rejection> {
    if let Some(mistake) = settings.mistake() {
        return Err(Rejection::Policy { mistake });
    }
    if policy.scaling.enabled && !settings.enabled {
        policy.record(ScaleEvent {
            at: crate::time::now(),
            target: ScaleTarget {
                nodes: map.eligible().len() as u32,
                gateways: load.gateways,
            },
            reason: "an operator has turned the autoscaler off".to_owned(),
        });
    }
    policy.scaling = settings;
    policy.target = policy.target.filter(|_| settings.enabled);
    Ok(())
}

async fn decide_halt(
    components: &Arc<Components>,
    policy: &mut Policy,
    request: (PartitionId, u64, Remedy),
) -> Result<Response, Rejection> {
    let client = NodeClient::new(Arc::clone(components));
    let reports = client
        .cluster_status(monotonic_now() + 2 * STATUS_WAIT)
        .await;
    let decided = decide(policy, request, &reports, crate::time::now());
    decided
        .map(Response::Decided)
        .map_err(|mistake| Rejection::Policy { mistake })
}

/// Catches typos. Names that are already in the policy may stay, even if their nodes have left since.
fn check_leaders(
    map: &ClusterMap,
    leaders: &LeaderPreferences,
    before: &LeaderPreferences,
) -> Result<(), Rejection> {
    let mut nodes = leaders.never.difference(&before.never);
    if let Some(&node) = nodes.find(|node| map.members().all(|(member, _)| member != **node)) {
        return Err(Rejection::UnknownNode { node });
    }
    let mut zones = leaders.zones.difference(&before.zones);
    let is_unknown =
        |zone: &&String| zone.is_empty() || map.members().all(|(_, entry)| entry.zone != **zone);
    let mistake = if let Some(zone) = zones.find(is_unknown) {
        format!("no node is in the zone \"{zone}\"; `grid node list` shows the zones")
    } else if map
        .eligible()
        .iter()
        .all(|node| leaders.rank(map, *node) == Rank::Never)
    {
        "at least one active node must be allowed to lead".to_owned()
    } else {
        return Ok(());
    };
    Err(Rejection::Policy { mistake })
}

async fn placement(
    components: &Arc<Components>,
    map: &ClusterMap,
    policy: Policy,
) -> PlacementStatus {
    let client = NodeClient::new(Arc::clone(components));
    let reports = client.cluster_status(monotonic_now() + STATUS_WAIT).await;
    let view = View::of(
        reports
            .iter()
            .map(|report| (report.node_id, report.status.as_ref())),
    );
    let conditions = Conditions {
        policy: Arc::new(policy.clone()),
        ..reported_conditions(components, map)
    };
    let groups = map
        .groups
        .iter()
        .filter(|(partition, _)| **partition != META);
    let partitions = groups.map(|(partition, group)| PartitionPlacement {
        partition: *partition,
        leader: view
            .led
            .iter()
            .find(|led| led.partition == *partition)
            .map(|led| led.leader),
        replicas: group.replicas.clone(),
        weight: policy.weight(*partition),
        commands_per_s: None,
    });
    PlacementStatus {
        partitions: partitions.collect(),
        moves: plan(map, &conditions),
        transfers: transfers::plan(&view, map, &policy),
        obstacles: view.obstacles,
        policy,
    }
}

/// The result of a request about the policy. The outer error means that no meta leader answered in time; every request is safe to
/// retry.
type PolicyResult<T> = Result<Result<T, Rejection>, GridError>;

impl Router {
    #[async_recursion]
    async fn send_policy_request(
        &self,
        request: Request,
        deadline: Instant,
    ) -> PolicyResult<Response> {
        let grid_view = &self.grid_view;
        if !grid_view.has_elastic_services() {
            let (followed, needed) = (self.feature_level(), grid_view.elastic_level());
            return Ok(Err(Rejection::UpgradeUnfinished { followed, needed }));
        }
        let (mut attempt, mut doubt) = (0, Doubt::default());
        loop {
            // The known leader may be outdated, so every other attempt goes to another replica.
            let holders = grid_view.holders(META);
            let other = holders.get(attempt / 2 % holders.len().max(1)).copied();
            let node = grid_view
                .leader(META)
                .filter(|_| attempt % 2 == 0)
                .or(other);
            let response = match (node, self.node()) {
                (Some(node), Some(components)) if node == components.node => {
                    Some(answer(components, request.clone()).await)
                }
                (Some(node), _) => {
                    let wait = remaining(deadline).min(ATTEMPT_TIMEOUT);
                    let payload = serde_json::to_vec(&request).map_err(|_| GridError::Malformed)?;
                    match grid_view
                        .request(node, request.service(), payload, wait)
                        .await
                    {
                        Ok(bytes) => {
                            Some(serde_json::from_slice(&bytes).unwrap_or(Response::Unknown))
                        }
                        Err(error) => error.may_have_been_sent().then_some(Response::Unknown),
                    }
                }
                (None, _) => None,
            };
            match response {
                // An earlier attempt may be the cause of this rejection.
                Some(Response::Rejected(_)) if doubt.is_raised() => {
                    return Err(GridError::OutcomeUnknown);
                }
                Some(Response::Rejected(rejection)) => return Ok(Err(rejection)),
                Some(Response::Unknown) if request.is_write() => doubt.raise(),
                Some(Response::Retry | Response::Unknown) | None => {}
                Some(response) => return Ok(Ok(response)),
            }
            if remaining(deadline).is_zero() {
                // A leader of an older build replies `Retry` when its commit times out.
                if request.is_write() {
                    doubt.raise();
                }
                return Err(doubt.resolve(GridError::Unavailable));
            }
            attempt += 1;
            tokio::time::sleep(RETRY_PAUSE.min(remaining(deadline))).await;
        }
    }

    /// This process's copy of the placement policy, which is at most about a second old.
    #[must_use]
    pub fn policy(&self) -> Arc<Policy> {
        self.grid_view.current_policy()
    }

    /// Sets the number of client connections that this process reports to the autoscaler.
    pub fn report_connections(&self, connections: u64) {
        self.grid_view
            .connections
            .store(connections, Ordering::Relaxed);
    }

    /// Sets the rate of client requests that this process reports to the autoscaler.
    pub fn report_requests(&self, per_s: u64) {
        self.grid_view
            .requests_per_s
            .store(per_s, Ordering::Relaxed);
    }

    /// Reserves a partition, and returns an ID in it for the dedicated sale. The same `token` gives the same ID. Returns once
    /// the other processes have had time to learn of the reservation.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] or [`GridError::OutcomeUnknown`]; retry with the same token. The inner error is the grid's rejection.
    #[async_recursion]
    pub async fn reserve_partition(&self, token: Uuid, deadline: Instant) -> PolicyResult<Uuid> {
        let entity = match self
            .send_policy_request(Request::Reserve { token }, deadline)
            .await?
        {
            Ok(Response::Reserved(entity)) => entity,
            Ok(_) => return Err(GridError::Unavailable),
            Err(rejection) => return Ok(Err(rejection)),
        };
        tokio::time::sleep(PROPAGATION_WAIT.min(remaining(deadline))).await;
        Ok(Ok(entity))
    }
}

impl NodeClient {
    /// Decides about the entry at which a partition has halted. Its replicas follow the decision in the background.
    ///
    /// # Errors
    /// As for [`Self::scale`].
    #[async_recursion]
    pub async fn resolve_halt(
        &self,
        partition: PartitionId,
        index: u64,
        remedy: Remedy,
        deadline: Instant,
    ) -> PolicyResult<Decision> {
        self.check_partition(partition)?;
        let map = self.grid_view.current_map().ok_or(GridError::Unavailable)?;
        let rules = self.components.kind.feature_level().min(HALTS_LEVEL);
        let nodes: Vec<_> = map
            .members()
            .filter(|(_, entry)| entry.rules < rules)
            .map(|(node, _)| node)
            .collect();
        if !nodes.is_empty() {
            return Ok(Err(Rejection::OlderNodes { rules, nodes }));
        }
        match self
            .send_policy_request(Request::Decide(partition, index, remedy), deadline)
            .await?
        {
            Ok(Response::Decided(decision)) => Ok(Ok(decision)),
            Ok(_) => Err(GridError::Unavailable),
            Err(rejection) => Ok(Err(rejection)),
        }
    }

    /// Ends a sale's reservation. Returns whether the policy knows one for it.
    ///
    /// # Errors
    /// As for [`Self::scale`].
    #[async_recursion]
    pub async fn release_partition(&self, entity: Uuid, deadline: Instant) -> PolicyResult<bool> {
        let response = self
            .send_policy_request(Request::Release { entity }, deadline)
            .await?;
        Ok(response.map(|response| matches!(response, Response::Released(true))))
    }

    /// Returns the autoscaler's state, after replacing its settings if some are given.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] or [`GridError::OutcomeUnknown`]; the call is safe to retry. The inner error is the grid's rejection.
    #[async_recursion]
    pub async fn scale(
        &self,
        settings: Option<ScalingSettings>,
        deadline: Instant,
    ) -> PolicyResult<ScaleStatus> {
        let request = settings.map_or(Request::Scale, Request::SetScaling);
        match self.send_policy_request(request, deadline).await? {
            Ok(Response::Scale(status)) => Ok(Ok(*status)),
            Ok(_) => Err(GridError::Unavailable),
            Err(rejection) => Ok(Err(rejection)),
        }
    }

    /// Records that a driver runs, with its current error. The meta leader keeps the latest report in memory.
    ///
    /// # Errors
    /// As for [`Self::scale`].
    #[async_recursion]
    pub async fn report_driver(
        &self,
        error: Option<String>,
        deadline: Instant,
    ) -> PolicyResult<()> {
        // An older meta leader would not answer, and no driver is missed before the upgrade is finished.
        if self.feature_level() < driver_reports_level(&self.components) {
            return Ok(Ok(()));
        }
        let error: Option<String> = error.map(|error| {
            let printable = error
                .chars()
                .map(|letter| if letter.is_control() { ' ' } else { letter });
            printable.take(DRIVER_ERROR_CHARS_MAX).collect()
        });
        let response = self
            .send_policy_request(Request::Driver(error), deadline)
            .await?;
        Ok(response.map(drop))
    }

    /// Returns the placement and its plan, after replacing the preferences for leaders if some are given. A dry run only plans.
    ///
    /// # Errors
    /// As for [`Self::scale`].
    #[async_recursion]
    pub async fn placement(
        &self,
        leaders: Option<LeaderPreferences>,
        dry_run: bool,
        deadline: Instant,
    ) -> PolicyResult<PlacementStatus> {
        match self
            .send_policy_request(Request::Placement { leaders, dry_run }, deadline)
            .await?
        {
            Ok(Response::Placement(status)) => Ok(Ok(*status)),
            Ok(_) => Err(GridError::Unavailable),
            Err(rejection) => Ok(Err(rejection)),
        }
    }
}

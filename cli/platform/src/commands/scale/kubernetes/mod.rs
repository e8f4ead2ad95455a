//! `grid scale kubernetes`: the autoscaler's driver for a StatefulSet of nodes and a Deployment of gateways.
//!
//! The driver keeps no state that matters. The StatefulSet's size is the highest node ID that must run, and that includes every
//! member, so a pod is stopped only after the grid has drained and removed its node. Each write names the version of the object
//! that was read before the grid's target, so a second or a delayed driver cannot undo a newer decision.

mod client;
mod planner;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use grid::NodeId;
use grid::elastic::ScaleStatus;
use hyper::Method;
use serde_json::{Value, json};

use super::SCALE_PATH;
use super::heartbeat::Heartbeat;
use crate::commands::server::process::ControlInputs;
use crate::recovery::outbox_hold::is_held;
use crate::status::cluster::ClusterStatus;
use client::{Client, read_account};
use planner::{Observation, Planner, Pod};

/// Kubernetes records the last writer of each field. By this name a restarted driver recognises the size that it has set.
const FIELD_MANAGER: &str = "spacegrid-autoscaler";
/// The highest ordinal whose pod is read. The cluster map has room for no more nodes.
const PODS_MAX: u64 = 256;
const POLL_PAUSE: Duration = Duration::from_secs(1);
/// Gateways are stopped one at a time, this far apart, because each sends its clients to the others.
const GATEWAY_STOP_PAUSE: Duration = Duration::from_secs(30);

/// `grid scale kubernetes`
#[derive(Debug, Args)]
pub(super) struct KubernetesArgs {
    /// Name of the nodes' StatefulSet, whose ordinals are the node IDs
    #[arg(long, value_name = "NAME", default_value = "spacegrid-node", value_parser = name)]
    statefulset: String,
    /// Name of the gateways' Deployment
    #[arg(long, value_name = "NAME", default_value = "spacegrid-gateway", value_parser = name)]
    deployment: String,
    /// Namespace of both [default: the service account's]
    #[arg(long, value_name = "NAME", value_parser = name)]
    namespace: Option<String>,
    /// URL of the Kubernetes API server [default: the one of this pod's cluster]
    #[arg(long, value_name = "URL")]
    api_server: Option<String>,
    /// Directory with the files token, ca.crt and namespace
    #[arg(
        long,
        value_name = "DIR",
        default_value = "/var/run/secrets/kubernetes.io/serviceaccount"
    )]
    service_account: PathBuf,
    /// Withdraw new pods that have not joined the grid after this time, and try again after half of it
    #[arg(long, value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    join_timeout_s: u64,
}

fn name(text: &str) -> Result<String, String> {
    let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.');
    match text.starts_with(char::is_alphanumeric) && text.bytes().all(is_allowed) {
        true => Ok(text.to_owned()),
        false => {
            Err("a Kubernetes name has only lower-case letters, digits, `-` and `.`".to_owned())
        }
    }
}

struct Driver {
    client: Client,
    planner: Planner,
    namespace: String,
    args: KubernetesArgs,
    gateway_stopped_at: Option<Instant>,
}

/// Runs until a signal. Errors are reported and retried: while the grid or the API server is unreachable, nothing changes.
pub(super) async fn run(api: &Api, args: KubernetesArgs) -> anyhow::Result<()> {
    let mut signals = ControlInputs::listen(false)?;
    let mut driver = Driver::new(args).map_err(|error| Failure::Usage(format!("{error:#}")))?;
    let driving = async {
        let mut heartbeat = Heartbeat::default();
        while let Err(error) = check_released(api).await {
            heartbeat.report(api, Err(error)).await;
            tokio::time::sleep(POLL_PAUSE).await;
        }
        loop {
            let nodes = driver.resize_nodes(api).await;
            let gateways = driver.resize_gateways(api).await;
            heartbeat.report(api, nodes.and(gateways)).await;
            tokio::time::sleep(POLL_PAUSE).await;
        }
    };
    tokio::select! {
        never = driving => never,
        _ = signals.next_signal() => Ok(()),
    }
}

/// A copy's driver may have the names of production's objects.
async fn check_released(api: &Api) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(api).await?;
    let held = is_held(cluster.statuses()).context("no replica reports its state yet")?;
    ensure!(
        !held,
        "a restored grid is not resized before `grid outbox release`, and a staging copy never"
    );
    Ok(())
}

fn server_of_pod() -> Option<String> {
    let host = std::env::var("KUBERNETES_SERVICE_HOST").ok()?;
    let port = std::env::var("KUBERNETES_SERVICE_PORT").ok()?;
    Some(match host.contains(':') {
        true => format!("https://[{host}]:{port}"),
        false => format!("https://{host}:{port}"),
    })
}

/// Kubernetes omits a size of 0.
fn size_of(object: &Value) -> u64 {
    object["spec"]["replicas"].as_u64().unwrap_or(0)
}

fn is_sized_by_others(object: &Value) -> bool {
    let mut writers = object["metadata"]["managedFields"]
        .as_array()
        .into_iter()
        .flatten();
    writers.any(|writer| {
        writer["manager"] != FIELD_MANAGER && writer["fieldsV1"]["f:spec"]["f:replicas"].is_object()
    })
}

impl Driver {
    fn new(args: KubernetesArgs) -> anyhow::Result<Self> {
        let server = args.api_server.clone().or_else(server_of_pod);
        let server =
            server.context("this is not a pod: give --api-server and --service-account")?;
        ensure!(
            server.starts_with("https://"),
            "--api-server must begin with https://"
        );
        let client = Client::new(&server, &args.service_account)?;
        let namespace = match &args.namespace {
            Some(namespace) => namespace.clone(),
            None => name(&read_account(&args.service_account, "namespace")?)
                .map_err(anyhow::Error::msg)?,
        };
        tracing::info!(server, namespace, "the driver has started");
        Ok(Self {
            client,
            planner: Planner::new(Duration::from_secs(args.join_timeout_s)),
            namespace,
            args,
            gateway_stopped_at: None,
        })
    }

    /// Returns whether the size has changed.
    async fn resize(&mut self, path: &str, object: &Value, size: u64) -> anyhow::Result<bool> {
        if size == size_of(object) {
            return Ok(false);
        }
        let known = &object["metadata"];
        let scale = json!({
            "apiVersion": "autoscaling/v1",
            "kind": "Scale",
            "metadata": {"name": known["name"], "namespace": known["namespace"], "resourceVersion": known["resourceVersion"]},
            "spec": {"replicas": size},
        });
        let written = self
            .client
            .call(
                Method::PUT,
                &format!("{path}/scale?fieldManager={FIELD_MANAGER}"),
                Some(scale),
            )
            .await?;
        if written.is_some() {
            tracing::info!(object = path, from = size_of(object), to = size, "resized");
        }
        Ok(written.is_some())
    }

    async fn resize_nodes(&mut self, api: &Api) -> anyhow::Result<()> {
        let path = format!(
            "/apis/apps/v1/namespaces/{}/statefulsets/{}",
            self.namespace, self.args.statefulset
        );
        let set = self.client.get(&path).await?;
        ensure!(
            set["spec"]["ordinals"]["start"] == 1,
            "the StatefulSet needs `ordinals: {{start: 1}}`, so that its ordinals are the node IDs"
        );
        let status: ScaleStatus = api.get(SCALE_PATH).await?;
        let (size, mut pods) = (size_of(&set), BTreeMap::new());
        for node in 1..=size.min(PODS_MAX) {
            if !status.members.contains(&node) {
                let pod_path = self.pod_path(node);
                let pod = self.client.call(Method::GET, &pod_path, None).await?;
                pods.insert(node, Pod::of(pod.as_ref()));
            }
        }
        let observed = Observation {
            size,
            is_sized_by_others: is_sized_by_others(&set),
            wanted: status.nodes_to_run(),
            members: status.members,
            pods,
        };
        let plan = self.planner.plan(&observed, Instant::now());
        if self.resize(&path, &set, plan.size).await? {
            self.planner.resized(&plan, Instant::now());
        }
        for (node, uid) in plan.replacements {
            let (pod_path, options) = (self.pod_path(node), json!({"preconditions": {"uid": uid}}));
            self.client
                .call(Method::DELETE, &pod_path, Some(options))
                .await?;
            tracing::info!(
                node,
                "deleted the pod of a removed node that is needed again"
            );
        }
        match plan.problem {
            Some(problem) => bail!("{problem}"),
            None => Ok(()),
        }
    }

    fn pod_path(&self, node: NodeId) -> String {
        format!(
            "/api/v1/namespaces/{}/pods/{}-{node}",
            self.namespace, self.args.statefulset
        )
    }

    async fn resize_gateways(&mut self, api: &Api) -> anyhow::Result<()> {
        let wanted =
            async || anyhow::Ok(api.get::<ScaleStatus>(SCALE_PATH).await?.gateways_to_run());
        // A grid that does not scale its gateways need not have a Deployment.
        if wanted().await?.is_none() {
            return Ok(());
        }
        let path = format!(
            "/apis/apps/v1/namespaces/{}/deployments/{}",
            self.namespace, self.args.deployment
        );
        let deployment = self.client.get(&path).await?;
        let before = size_of(&deployment);
        let may_stop = self
            .gateway_stopped_at
            .is_none_or(|at| at.elapsed() >= GATEWAY_STOP_PAUSE);
        let size = wanted()
            .await?
            .map_or(before, u64::from)
            .max(before.saturating_sub(may_stop.into()));
        if self.resize(&path, &deployment, size).await? && size < before {
            self.gateway_stopped_at = Some(Instant::now());
        }
        Ok(())
    }
}

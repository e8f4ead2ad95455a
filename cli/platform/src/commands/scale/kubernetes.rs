//! `grid scale kubernetes`: the autoscaler's driver for a StatefulSet of nodes and a Deployment of gateways.
//!
//! The driver keeps no state that matters. The StatefulSet's size is the highest node ID that must run, and that includes every
//! member, so a pod is stopped only after the grid has drained and removed its node. Each write names the version of the object
//! that was read before the grid's target, so a second or a delayed driver cannot undo a newer decision.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use cli_shared::api::Api;
use cli_shared::failure::{Failure, NODE_REMOVED};
use grid::NodeId;
use grid::elastic::ScaleStatus;
use http_client::{BoundedClient, Limits};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode};
use serde_json::{Value, json};

use super::SCALE_PATH;
use crate::commands::server::process::ControlInputs;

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
    client: BoundedClient,
    server: String,
    namespace: String,
    args: KubernetesArgs,
    gateway_stopped_at: Option<Instant>,
}

/// Runs until a signal. Errors are logged and retried: while the grid or the API server is unreachable, nothing changes.
pub(super) async fn run(api: &Api, args: KubernetesArgs) -> anyhow::Result<()> {
    let mut signals = ControlInputs::listen(false)?;
    let mut driver = Driver::new(args).map_err(|error| Failure::Usage(format!("{error:#}")))?;
    tracing::info!(
        server = driver.server,
        namespace = driver.namespace,
        "the driver has started"
    );
    let driving = async {
        let mut last_error = None;
        loop {
            let nodes = driver.resize_nodes(api).await;
            let gateways = driver.resize_gateways(api).await;
            let error = nodes.and(gateways).err().map(|error| format!("{error:#}"));
            match &error {
                _ if error == last_error => {}
                Some(error) => tracing::warn!("the driver cannot act, and keeps trying: {error}"),
                None => tracing::info!("the driver works again"),
            }
            last_error = error;
            tokio::time::sleep(POLL_PAUSE).await;
        }
    };
    tokio::select! {
        never = driving => never,
        _ = signals.next_signal() => Ok(()),
    }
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

/// Whether the pod's node has exited because it was removed. It would do so again until the pod is replaced.
fn has_removed_node(pod: &Value) -> bool {
    let mut containers = pod["status"]["containerStatuses"]
        .as_array()
        .into_iter()
        .flatten();
    let was_removed = |state: &Value| state["terminated"]["exitCode"] == NODE_REMOVED;
    pod["metadata"]["deletionTimestamp"].is_null()
        && containers.any(|container| {
            was_removed(&container["state"]) || was_removed(&container["lastState"])
        })
}

impl KubernetesArgs {
    fn read(&self, file: &str) -> anyhow::Result<String> {
        let path = self.service_account.join(file);
        let text = std::fs::read_to_string(&path);
        let text = text
            .with_context(|| format!("{} cannot be read; see --service-account", path.display()))?;
        Ok(text.trim().to_owned())
    }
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
        args.read("token")?;
        let namespace = match &args.namespace {
            Some(namespace) => namespace.clone(),
            None => name(&args.read("namespace")?).map_err(anyhow::Error::msg)?,
        };
        Ok(Self {
            client: BoundedClient::new(
                &server,
                Some(&args.service_account.join("ca.crt")),
                Limits::default(),
            )?,
            server: server.trim_end_matches('/').to_owned(),
            namespace,
            args,
            gateway_stopped_at: None,
        })
    }

    /// Returns `None` if the object does not exist, or has changed since it was read.
    async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> anyhow::Result<Option<Value>> {
        // The token is read each time, because the kubelet replaces it every hour.
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.server))
            .header(
                AUTHORIZATION,
                format!("Bearer {}", self.args.read("token")?),
            )
            .header(CONTENT_TYPE, "application/json")
            .body(body.map(|body| body.to_string().into()).unwrap_or_default())?;
        let response = self
            .client
            .send(request)
            .await
            .context("the Kubernetes API")?;
        let (status, bytes) = (response.status(), response.into_body());
        let answer: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        match status {
            StatusCode::NOT_FOUND | StatusCode::CONFLICT => Ok(None),
            _ if status.is_success() => Ok(Some(answer)),
            _ => bail!(
                "Kubernetes answers {status} for {path}: {}",
                answer["message"]
            ),
        }
    }

    async fn get(&self, path: &str) -> anyhow::Result<Value> {
        let found = self.call(Method::GET, path, None).await?;
        found.with_context(|| {
            format!("{path} does not exist; see --namespace, --statefulset and --deployment")
        })
    }

    /// Returns whether the size has changed.
    async fn resize(&self, path: &str, object: &Value, size: u64) -> anyhow::Result<bool> {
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
            .call(Method::PUT, &format!("{path}/scale"), Some(scale))
            .await?;
        if written.is_some() {
            tracing::info!(object = path, from = size_of(object), to = size, "resized");
        }
        Ok(written.is_some())
    }

    async fn resize_nodes(&self, api: &Api) -> anyhow::Result<()> {
        let path = format!(
            "/apis/apps/v1/namespaces/{}/statefulsets/{}",
            self.namespace, self.args.statefulset
        );
        let set = self.get(&path).await?;
        ensure!(
            set["spec"]["ordinals"]["start"] == 1,
            "the StatefulSet needs `ordinals: {{start: 1}}`, so that its ordinals are the node IDs"
        );
        let status: ScaleStatus = api.get(SCALE_PATH).await?;
        let Some(nodes) = status.nodes_to_run() else {
            return Ok(());
        };
        if let Some(highest) = nodes.last() {
            self.resize(&path, &set, *highest).await?;
        }
        for node in nodes.difference(&status.members) {
            self.replace_if_removed(*node).await?;
        }
        Ok(())
    }

    /// A node that is wanted again right after its removal still has its old pod. In a new pod it joins again.
    async fn replace_if_removed(&self, node: NodeId) -> anyhow::Result<()> {
        let path = format!(
            "/api/v1/namespaces/{}/pods/{}-{node}",
            self.namespace, self.args.statefulset
        );
        if let Some(pod) = self
            .call(Method::GET, &path, None)
            .await?
            .filter(has_removed_node)
        {
            let options = json!({"preconditions": {"uid": pod["metadata"]["uid"]}});
            self.call(Method::DELETE, &path, Some(options)).await?;
            tracing::info!(
                node,
                "deleted the pod of a removed node that is needed again"
            );
        }
        Ok(())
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
        let deployment = self.get(&path).await?;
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

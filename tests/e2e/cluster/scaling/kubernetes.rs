//! The autoscaler's driver against a real API server, with the shipped manifests and their permissions. The test stands in for
//! the kubelet: it runs a node for each pod.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use hyper::Method;
use serde_json::{Value, json};

use super::control_plane::{APPS, CORE, ControlPlane, Process};
use super::fleet::Fleet;
use crate::support::{grid_command, jobs, text, wait_for};

struct Kubelet {
    plane: ControlPlane,
    fleet: Fleet,
    /// The UID of each node's pod.
    pods: BTreeMap<u64, String>,
    /// Pods of higher nodes stay pending.
    capacity: u64,
}

impl Kubelet {
    fn members(&self) -> Value {
        self.fleet.run(&["scale"]).done()["members"].take()
    }

    async fn sync(&mut self) {
        let listed = self.plane.get(&format!("{CORE}/pods")).await;
        let of_pod = |pod: &Value| {
            let index = text(&pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"]);
            (
                index.parse().expect("a number"),
                text(&pod["metadata"]["uid"]).to_owned(),
            )
        };
        let pods: BTreeMap<u64, String> = listed["items"]
            .as_array()
            .expect("a list")
            .iter()
            .map(of_pod)
            .collect();
        for (node, uid) in self.pods.clone() {
            if pods.get(&node) != Some(&uid) {
                let members = self.members();
                assert!(
                    !members.as_array().expect("a list").contains(&json!(node)),
                    "the pod of member {node} was deleted"
                );
                self.fleet.kill(node);
                self.pods.remove(&node);
            }
        }
        for (node, uid) in pods {
            if node <= self.capacity && !self.pods.contains_key(&node) {
                self.fleet.start(node, &["--instance-id", &uid]);
                self.pods.insert(node, uid);
            }
        }
    }

    async fn size(&self, object: &str) -> Value {
        self.plane.get(&format!("{APPS}/{object}")).await["spec"]["replicas"].take()
    }

    /// Runs pods until this many nodes have a pod and are members.
    async fn await_node_count(&mut self, nodes: usize) {
        wait_for(&format!("{nodes} nodes run"), async || {
            self.sync().await;
            (self.pods.len() == nodes && self.members().as_array()?.len() == nodes).then_some(())
        })
        .await;
    }

    async fn await_size(&self, nodes: u64) {
        wait_for(&format!("the StatefulSet has size {nodes}"), async || {
            (self.size("statefulsets/spacegrid-node").await == nodes).then_some(())
        })
        .await;
    }

    async fn failing_job(&self, name: &str) -> String {
        jobs::await_failing(|arguments| self.fleet.run(arguments), name)
            .await
            .to_string()
    }

    async fn await_repaired(&self, name: &str) {
        jobs::await_repaired(|arguments| self.fleet.run(arguments), name).await;
    }

    /// The new pod stays pending, the driver is killed, and the autoscaler is turned off. Another driver withdraws the pod.
    async fn interrupt_a_growth(&self, account: &Path) {
        let driver = self.start_driver(account);
        self.scale_to("4");
        self.await_size(4).await;
        let finding = self.failing_job("autoscaler").await;
        assert!(
            finding.contains("3 of 4 nodes have joined") && finding.contains("grid scale set"),
            "{finding}"
        );
        drop(driver);
        self.fleet.run(&["scale", "off"]).done();
        let _driver = self.start_driver(account);
        self.await_size(3).await;
        self.await_repaired("autoscaler").await;
        wait_for("the pending pod is gone", async || {
            let pods = self.plane.get(&format!("{CORE}/pods")).await;
            (pods["items"].as_array()?.len() == 3).then_some(())
        })
        .await;
    }

    fn scale_to(&self, nodes: &str) {
        let bounds = ["scale", "on", "--nodes-min", nodes, "--nodes-max", nodes];
        self.fleet.run(&bounds).done();
    }

    fn start_driver(&self, account: &Path) -> Process {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.fleet.path("5.log"));
        let driver = grid_command()
            .args(self.fleet.options())
            .args([
                "scale",
                "kubernetes",
                "--api-server",
                &self.plane.url,
                "--service-account",
            ])
            .arg(account)
            .stderr(log.expect("a log file"))
            .spawn();
        Process(driver.expect("the binary is built"))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_driver_resizes_a_statefulset_and_never_stops_a_member() {
    let fleet = Fleet::new(3, "");
    let Some(plane) = ControlPlane::start(fleet.path("kubernetes").into()).await else {
        return;
    };
    for file in [
        "namespace.yaml",
        "restore.yaml",
        "network-policy.yaml",
        "nodes.yaml",
        "gateways.yaml",
        "autoscaler.yaml",
    ] {
        plane.apply(file).await;
    }
    let account = plane.mount_account("spacegrid-autoscaler").await;
    let mut kubelet = Kubelet {
        plane,
        fleet,
        pods: BTreeMap::new(),
        capacity: 3,
    };
    wait_for("the founders have pods", async || {
        kubelet.sync().await;
        (kubelet.pods.len() == 3).then_some(())
    })
    .await;
    kubelet.fleet.await_ready(1..=3).await;
    let event = kubelet
        .fleet
        .run(&["auction", "create", "Clock", "--starting-price", "10.00"])
        .done();

    kubelet.interrupt_a_growth(&account).await;

    // Two drivers run.
    let drivers = [
        kubelet.start_driver(&account),
        kubelet.start_driver(&account),
    ];
    kubelet
        .fleet
        .run(&["scale", "set", "--gateways-min=3", "--gateways-max=3"])
        .done();
    kubelet.scale_to("4");
    wait_for("both objects have grown", async || {
        let nodes = kubelet.size("statefulsets/spacegrid-node").await;
        (nodes == 4 && kubelet.size("deployments/spacegrid-gateway").await == 3).then_some(())
    })
    .await;
    kubelet.capacity = 4;
    kubelet.await_node_count(4).await;

    // Without a driver, the grid still drains the node, whose pod stays.
    drop(drivers);
    kubelet.scale_to("3");
    let code = wait_for("node 4 exits", async || kubelet.fleet.try_exit_code(4)).await;
    let container = json!({"name": "node", "image": "", "imageID": "", "ready": false, "restartCount": 1,
        "lastState": {"terminated": {"exitCode": code}}});
    let (path, patch) = (
        format!("{CORE}/pods/spacegrid-node-4/status"),
        json!({"status": {"containerStatuses": [container]}}),
    );
    kubelet
        .plane
        .send(
            Method::PATCH,
            &path,
            "application/merge-patch+json",
            patch.to_string(),
        )
        .await;
    wait_for("node 4 is removed", async || {
        (kubelet.members() == json!([1, 2, 3])).then_some(())
    })
    .await;

    // The node is needed again, so a new driver replaces its pod. The API server has rotated the token meanwhile.
    let old_pod = kubelet.pods[&4].clone();
    kubelet.scale_to("4");
    std::fs::write(account.join("token"), "expired").expect("written");
    let _driver = kubelet.start_driver(&account);
    // On a slow machine, the doctor may first report that the earlier drivers are gone.
    wait_for("the doctor reports the driver's rejection", async || {
        let finding = kubelet.failing_job("autoscaler_driver").await;
        finding.contains("401 Unauthorized").then_some(())
    })
    .await;
    kubelet.plane.mount_account("spacegrid-autoscaler").await;
    kubelet.await_node_count(4).await;
    assert_ne!(kubelet.pods[&4], old_pod);
    kubelet.await_repaired("autoscaler_driver").await;

    kubelet.scale_to("3");
    kubelet.await_node_count(3).await;
    assert_eq!(kubelet.size("statefulsets/spacegrid-node").await, 3);
    kubelet
        .fleet
        .call(
            1,
            &format!("/v1/auctions/{}", text(&event["auction_id"])),
            None,
        )
        .await;
}

//! A real Kubernetes API server with its StatefulSet controller, on loopback ports. It has no kubelet.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command};

use http_client::{BoundedClient, Limits};
use hyper::{Method, Request};
use serde_json::{Value, json};

use crate::free_ports::free_ports;
use crate::support::{is_on_path, text, wait_for};

pub(super) const CORE: &str = "/api/v1/namespaces/spacegrid";
pub(super) const APPS: &str = "/apis/apps/v1/namespaces/spacegrid";
const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1/namespaces/spacegrid";
const ADMIN_TOKEN: &str = "the-administrator";

/// A process that ends with its test.
pub(crate) struct Process(pub(crate) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(super) struct ControlPlane {
    pub(super) url: String,
    client: BoundedClient,
    folder: PathBuf,
    _processes: [Process; 3],
}

impl ControlPlane {
    /// `None` if Kubernetes is not installed, which is reported as a skipped test.
    pub(super) async fn start(folder: PathBuf) -> Option<Self> {
        if !["etcd", "kube-apiserver", "kube-controller-manager"]
            .into_iter()
            .all(is_on_path)
        {
            test_support::skip!(
                "Kubernetes, because kubernetes-server and etcd of conda-forge are not on the PATH"
            );
            return None;
        }
        fs::create_dir_all(&folder).expect("a folder");
        let spawn = |line: String| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let log = File::create(folder.join(format!("{}.log", words[0]))).expect("a log");
            let child = Command::new(words[0])
                .args(&words[1..])
                .current_dir(&folder)
                .stderr(log)
                .spawn();
            Process(child.expect(words[0]))
        };
        let ports = free_ports(3).expect("free ports");
        let (store, peer) = (
            format!("http://127.0.0.1:{}", ports[0]),
            format!("http://127.0.0.1:{}", ports[1]),
        );
        let url = format!("https://127.0.0.1:{}", ports[2]);
        let etcd = spawn(format!(
            "etcd --data-dir=etcd --listen-client-urls={store} --advertise-client-urls={store} --listen-peer-urls={peer} \
             --initial-advertise-peer-urls={peer} --initial-cluster=default={peer}"
        ));
        let mut keygen =
            spawn("openssl ecparam -name prime256v1 -genkey -noout -out accounts.key".to_owned());
        assert!(keygen.0.wait().expect("our child").success());
        fs::write(
            folder.join("tokens.csv"),
            format!("{ADMIN_TOKEN},admin,1,system:masters\n"),
        )
        .expect("written");
        let server = spawn(format!(
            "kube-apiserver --etcd-servers={store} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port={} \
             --cert-dir=. --token-auth-file=tokens.csv --authorization-mode=RBAC --service-account-issuer={url} \
             --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
             --service-cluster-ip-range=10.0.0.0/24 --endpoint-reconciler-type=none --disable-admission-plugins=ServiceAccount",
            ports[2]
        ));
        let client = wait_for("the API server is ready", async || {
            let client =
                BoundedClient::new(&url, Some(&folder.join("apiserver.crt")), Limits::default())
                    .ok()?;
            let request = Request::get(format!("{url}/readyz"))
                .header("authorization", format!("Bearer {ADMIN_TOKEN}"));
            let response = client.send(request.body("".into()).ok()?).await.ok()?;
            response.status().is_success().then_some(client)
        })
        .await;
        let config = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": "apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": ADMIN_TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        });
        fs::write(folder.join("kubeconfig"), config.to_string()).expect("written");
        let controllers = spawn(
            "kube-controller-manager --kubeconfig=kubeconfig --controllers=statefulset --leader-elect=false --secure-port=0".to_owned(),
        );
        Some(Self {
            url,
            client,
            folder,
            _processes: [controllers, server, etcd],
        })
    }

    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        media_type: &str,
        body: String,
    ) -> Value {
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header("authorization", format!("Bearer {ADMIN_TOKEN}"))
            .header("content-type", media_type);
        let response = self
            .client
            .send(request.body(body.into()).expect("valid"))
            .await
            .expect(path);
        let (status, bytes) = (response.status(), response.into_body());
        let answer = serde_json::from_slice(&bytes).expect("JSON");
        assert!(status.is_success(), "{path}: {answer}");
        answer
    }

    pub(super) async fn get(&self, path: &str) -> Value {
        self.send(Method::GET, path, "application/json", String::new())
            .await
    }

    /// Creates the objects of a shipped manifest, except for services, disruption budgets and the like.
    pub(super) async fn apply(&self, file: &str) {
        let manifest = fs::read_to_string(format!(
            "{}/../deploy/kubernetes/{file}",
            env!("CARGO_MANIFEST_DIR")
        ))
        .expect(file);
        for object in manifest.split("\n---\n") {
            let kind = object
                .lines()
                .find_map(|line| line.strip_prefix("kind: "))
                .expect("a kind");
            let group = match kind {
                "Namespace" => "/api/v1",
                "ServiceAccount" | "PersistentVolumeClaim" => CORE,
                "Job" => "/apis/batch/v1/namespaces/spacegrid",
                "NetworkPolicy" => "/apis/networking.k8s.io/v1/namespaces/spacegrid",
                "StatefulSet" | "Deployment" => APPS,
                "Role" | "RoleBinding" => RBAC,
                _ => continue,
            };
            let plural = format!("{}s", kind.to_lowercase()).replace("policys", "policies");
            let path = format!("{group}/{plural}?fieldValidation=Strict");
            self.send(Method::POST, &path, "application/yaml", object.to_owned())
                .await;
        }
    }

    /// Writes the files that a pod of this service account would have, and returns their folder.
    pub(super) async fn mount_account(&self, name: &str) -> PathBuf {
        let path = format!("{CORE}/serviceaccounts/{name}/token");
        let issued = self
            .send(
                Method::POST,
                &path,
                "application/json",
                json!({"spec": {}}).to_string(),
            )
            .await;
        fs::write(self.folder.join("token"), text(&issued["status"]["token"])).expect("written");
        fs::write(self.folder.join("namespace"), "spacegrid").expect("written");
        fs::copy(
            self.folder.join("apiserver.crt"),
            self.folder.join("ca.crt"),
        )
        .expect("copied");
        self.folder.clone()
    }
}

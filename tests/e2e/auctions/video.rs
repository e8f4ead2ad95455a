//! The showcase with the real media server: who may publish and watch, restarts, the hashes of recordings, and the scripted
//! clerk. The browser test of the live pages covers the pictures.

use std::path::{Path, PathBuf};

use reqwest::{Client, Method};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use uuid::Uuid;

use crate::support::{
    Grid, has_media_server, is_on_path, is_running, person, sigkill, text, wait_for,
};

/// The default user of the command line, who hosts the demo's sales.
const OPERATOR: Uuid = Uuid::from_u128(0x0e7a_7042_0000_4000_8000_0000_0000_0001);

struct Showcase {
    grid: Grid,
    sale_id: String,
    http: Client,
}

fn pid_in(file: &Path) -> Option<i32> {
    std::fs::read_to_string(file).ok()?.parse().ok()
}

impl Showcase {
    async fn get(&self, name: &str) -> Value {
        let path = format!("/v1/saleroom/{name}?sale_id={}", self.sale_id);
        self.grid.get(&path, person(1)).await
    }

    async fn post(&self, user: Uuid, name: &str, mut body: Value) -> (u16, Value) {
        body["sale_id"] = json!(self.sale_id);
        let path = format!("/v1/saleroom/{name}");
        self.grid.call(0, Method::POST, &path, user, body).await
    }

    /// `None` while the media server is down.
    async fn status(&self, method: Method, url: &str) -> Option<u16> {
        let request = self
            .http
            .request(method, url)
            .header("content-type", "application/sdp");
        Some(request.send().await.ok()?.status().as_u16())
    }

    async fn only_the_staff_publishes(&self) {
        assert_eq!(self.post(person(1), "video-key", json!({})).await.0, 403);
        let (_, publisher) = self.post(OPERATOR, "video-key", json!({})).await;
        let (whip, viewer) = (text(&publisher["whip_url"]), self.get("video").await);
        let whep = text(&viewer["server"]["whep_url"]);
        // An empty offer passes the access check, and is then not acceptable.
        let answer = async || self.status(Method::POST, whip).await;
        assert_eq!(wait_for("the media server answers", answer).await, 406);
        assert_eq!(
            self.status(Method::POST, whep).await,
            Some(404),
            "no stream yet"
        );
        let without_key = |url: &str| url.split('?').next().expect("a path").to_owned();
        for url in [
            whep.replace("/whep", "/whip"),
            whip.replace("_1/", "_2/"),
            without_key(whip),
            without_key(whep),
        ] {
            assert_eq!(self.status(Method::POST, &url).await, Some(401), "{url}");
        }
    }

    /// Returns the new process's ID.
    async fn a_killed_server_returns_and_its_open_segment_is_hashed(&self) -> i32 {
        let pid_file = PathBuf::from(text(&self.grid.ready["video"]["pid_file"]));
        let folder = pid_file.with_file_name(format!("recordings/{}_1", self.sale_id));
        let name = format!("{}-000000.mp4", jiff::Timestamp::now().as_second());
        std::fs::create_dir(&folder).expect("a new folder");
        let frames = [7; 4_096];
        std::fs::write(folder.join(&name), frames).expect("written");
        let empty = folder.join(name.replace("-000000", "-000001"));
        std::fs::write(&empty, "ftyp").expect("written");
        let killed = pid_in(&pid_file).expect("the media server's process ID");
        sigkill(killed);

        let marker = folder.join(&name).with_extension("sha256");
        let logged = wait_for("the hash is logged", async || {
            std::fs::read_to_string(&marker).ok()
        });
        assert_eq!(
            logged.await,
            format!("{}  {name}\n", hex::encode(Sha256::digest(frames)))
        );
        wait_for("the empty segment is removed", async || {
            (!empty.exists()).then_some(())
        })
        .await;
        let whep = self.get("video").await["server"]["whep_url"].take();
        let answer = async || self.status(Method::POST, text(&whep)).await;
        assert_eq!(wait_for("the media server returns", answer).await, 404);
        let restarted = async || pid_in(&pid_file).filter(|pid| *pid != killed);
        wait_for("the media server has a new process", restarted).await
    }

    async fn the_scripted_clerk_stops_when_a_person_acts(&self) {
        let ring = async || self.get("rings").await["rings"][0].take();
        wait_for("the room bids", async || {
            ring().await["now"]["leader"].as_u64()
        })
        .await;
        assert!(ring().await["notices"]["message"].is_object());
        wait_for("a manager takes over", async || {
            let body =
                json!({"sale_id": self.sale_id, "action": "pause", "step": ring().await["step"]});
            let url = format!("{}/v1/saleroom/run-ring", self.grid.gateway(0));
            let request = self
                .http
                .post(url)
                .header("x-user-id", person(2).to_string());
            let answer = request
                .header("x-roles", "manager")
                .json(&body)
                .send()
                .await;
            answer
                .expect("an answer")
                .status()
                .is_success()
                .then_some(())
        })
        .await;
        let stopped = wait_for("the script removes its message", async || {
            Some(ring().await).filter(|ring| ring["notices"]["message"].is_null())
        });
        assert_eq!(stopped.await["now"]["live"]["phase"], "paused");
    }
}

#[tokio::test]
async fn the_showcase_guards_its_video_and_hands_its_sale_over() {
    if !has_media_server() {
        return;
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let full_disk = [("SPACEGRID_VIDEO__FREE_BYTES_MIN", "1000000000000000000")];
    let arguments = ["--showcase", "--nodes=1", "--no-database"];
    let grid = Grid::up_with_env(folder.path(), &arguments, &full_disk);
    let showcase = Showcase {
        sale_id: text(&grid.ready["demo"]["live_sale_id"]).to_owned(),
        grid,
        http: http_client::plain(),
    };
    let video = async {
        showcase.only_the_staff_publishes().await;
        showcase
            .a_killed_server_returns_and_its_open_segment_is_hashed()
            .await
    };
    let (pid, ()) = tokio::join!(
        video,
        showcase.the_scripted_clerk_stops_when_a_person_acts()
    );

    let configuration = std::fs::read(folder.path().join("video/mediamtx.yml"));
    let configuration: Value =
        serde_json::from_slice(&configuration.expect("written")).expect("JSON");
    assert_eq!(
        configuration["pathDefaults"]["record"], false,
        "the disk counts as full"
    );
    let control = format!(
        "http://{}/v3/paths/list",
        text(&configuration["apiAddress"])
    );
    assert!(control.starts_with("http://127.0.0.1:"));
    assert_eq!(showcase.status(Method::GET, &control).await, Some(401));
    showcase.grid.stop().await;
    wait_for("the media server stops with the grid", async || {
        (!is_running(pid)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_showcase_starts_with_its_pictures_and_a_test_video_that_gives_way() {
    if !has_media_server() {
        return;
    }
    if !is_on_path("ffmpeg") {
        return test_support::skip!("the test video, because ffmpeg is not on the PATH");
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--showcase", "--nodes=1", "--demo-pictures=1"];
    let grid = Grid::up_with_env(folder.path(), &arguments, &[]);
    if !grid.has_database() {
        return;
    }
    let list = grid.get("/v1/saleroom/sales", person(1)).await;
    let sales = list["sales"].as_array().expect("a list").iter();
    assert_eq!(
        sales.filter(|sale| sale["picture"].is_string()).count(),
        3,
        "{list}"
    );

    let showcase = Showcase {
        sale_id: text(&grid.ready["demo"]["live_sale_id"]).to_owned(),
        grid,
        http: http_client::plain(),
    };
    // A finished segment shows that the stream has run for longer than the server needs to notice it.
    let recordings = folder
        .path()
        .join(format!("video/recordings/{}_1", showcase.sale_id));
    wait_for("a segment of the test video is hashed", async || {
        let mut files = std::fs::read_dir(&recordings).ok()?.flatten();
        files.find(|file| file.path().extension().is_some_and(|it| it == "sha256"))
    })
    .await;
    let (_, publisher) = showcase.post(OPERATOR, "video-key", json!({})).await;
    // An empty offer passes the access check, and is then not acceptable.
    let offer = showcase
        .status(Method::POST, text(&publisher["whip_url"]))
        .await;
    assert_eq!(offer, Some(406));

    let version =
        text(&showcase.grid.run(&["status"]).done()["nodes"][0]["status"]["version"]).to_owned();
    assert_eq!(
        version,
        concat!(env!("CARGO_PKG_VERSION"), "+", env!("BUILT_FROM_COMMIT"))
    );
    let doctor = showcase.grid.run(&["doctor", "--production"]);
    let findings = doctor.json["findings"].as_array().expect("a list");
    for code in [
        "no_authentication",
        "demo_grid",
        "too_few_replicas",
        "no_backup_schedule",
    ] {
        let found = findings.iter().find(|finding| finding["code"] == code);
        assert_eq!(found.expect(code)["severity"], "warning");
    }
    showcase.grid.stop().await;
}

//! Rotates the backup store's credentials, and the key that decrypts backups.

use std::sync::atomic::Ordering;

use super::site::Site;
use crate::storage::s3_server::{ACCESS_KEY, S3Server, SECOND_ACCESS_KEY, SECRET_KEY};
use crate::support::{grid, text, wait_for};

pub(super) struct Backups {
    store: S3Server,
    /// The old and the new public key.
    recipients: [String; 2],
}

fn write_credentials(site: &Site, key: &str) {
    let lines = format!("aws_access_key_id = {key}\naws_secret_access_key = {SECRET_KEY}\n");
    site.write("s3", &lines);
}

/// Waits for another backup by node 1. Each backup opens new connections.
async fn back_up(site: &Site) {
    let before = site.attached(1, "backup").await["newest"]["folder"].clone();
    wait_for("there is a new backup", async || {
        let schedule = site.attached(1, "backup").await;
        if schedule["is_busy"] == false {
            if schedule["newest"]["folder"] != before {
                return Some(());
            }
            let request = http_client::plain().post(format!("{}/admin/v1/backups", site.urls[0]));
            request
                .bearer_auth(site.read("admin.token"))
                .send()
                .await
                .expect("a response");
        }
        None
    })
    .await;
}

pub(super) async fn only_the_new_key_opens_a_new_backup(site: &Site) {
    let config = format!("--config={}", site.path("spacegrid.toml"));
    let verify = async |file: &str| {
        let key = format!("--secret-key-file={}", site.path(file));
        site.run(&["backup", "verify", "latest", &config, &key])
            .await
    };
    // A restarted node may first report the backup that it finds in the store.
    wait_for("the new key opens the latest backup", async || {
        back_up(site).await;
        (verify("new.age").await.code == 0).then_some(())
    })
    .await;
    let refused = verify("old.age").await;
    assert!(
        refused.json.to_string().contains("does not open"),
        "{refused:?}"
    );
}

impl Backups {
    pub(super) async fn start(site: &Site) -> Self {
        write_credentials(site, ACCESS_KEY);
        let recipients = ["old.age", "new.age"].map(|file| {
            let made = grid(&["backup", "keygen", &site.path(file)]).done();
            text(&made["recipient"]).to_owned()
        });
        let store = S3Server::start(site.path("store").as_ref()).await;
        Self { store, recipients }
    }

    pub(super) fn section(&self, site: &Site) -> String {
        format!(
            "[backup]\ndestination = 's3://backups/shop'\nendpoint = 'http://{}'\ncredentials_file = '{}'\nrecipients = ['{}']",
            self.store.address,
            site.path("s3"),
            self.recipients[0]
        )
    }

    /// The recipient changes with the next rolling restart.
    pub(super) async fn rotate(&self, site: &Site) {
        back_up(site).await;
        write_credentials(site, SECOND_ACCESS_KEY);
        self.store
            .faults
            .rejects_first_key
            .store(true, Ordering::SeqCst);
        back_up(site).await;
        let [old, new] = &self.recipients;
        site.write(
            "spacegrid.toml",
            &site.read("spacegrid.toml").replace(old.as_str(), new),
        );
    }
}

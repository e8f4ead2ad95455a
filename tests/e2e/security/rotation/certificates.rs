//! Rotates the secrets that need TLS or a certificate.

use std::process::Stdio;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{CertificateParams, KeyPair};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;

use super::secret;
use super::site::{NEW, OLD, Site, token};
use crate::cluster::scaling::control_plane::Process;
use crate::free_ports::free_ports;
use crate::support::nodes::NODES;
use crate::support::{grid, grid_command, has_media_server, text, wait_for};

const OLD_RSA: &str = include_str!("../../../../apps/api/tests/e2e/keys/rsa-one.pem");
const NEW_RSA: &str = include_str!("../../../../apps/api/tests/e2e/keys/rsa-two.pem");

fn new_key() -> KeyPair {
    KeyPair::generate().expect("a key")
}

/// Writes `NAME.key`, and a self-signed `NAME.crt` for loopback.
fn issue(site: &Site, name: &str, key: &KeyPair) -> CertificateDer<'static> {
    let parameters = CertificateParams::new(["127.0.0.1".to_owned()]).expect("an address");
    let certificate = parameters.self_signed(key).expect("signed");
    site.write(&format!("{name}.key"), &key.serialize_pem());
    site.write(&format!("{name}.crt"), &certificate.pem());
    certificate.der().clone()
}

fn write_pass_keys(site: &Site, pem: &str) -> KeyPair {
    let key = KeyPair::from_pem(pem).expect("a key");
    issue(site, "apple", &key);
    let account = json!({"client_email": "tickets@example.com", "private_key": pem});
    site.write("google", &account.to_string());
    key
}

/// Gives the nodes the certificates of one CA, and then trusts only that CA.
fn switch_nodes_to(site: &Site, authority: &str) {
    for node in NODES {
        for file in [format!("node-{node}.key"), format!("node-{node}.crt")] {
            site.write(&file, &site.read(&format!("{authority}/{file}")));
        }
    }
    site.write("nodes-ca.crt", &site.read(&format!("{authority}/ca.crt")));
}

pub(super) fn prepare(site: &Site) {
    for authority in ["old-ca", "new-ca"] {
        let directory = format!("--dir={}", site.path(authority));
        grid(&["certs", "create-ca", &directory]).done();
        for node in NODES {
            let name = format!("--name=node-{node}");
            grid(&[
                "certs",
                "create-node",
                &directory,
                &name,
                "--address=127.0.0.1",
            ])
            .done();
        }
    }
    switch_nodes_to(site, "old-ca");
    issue(site, "gateway", &new_key());
    write_pass_keys(site, OLD_RSA);
}

/// The next restarted node gets ready only if its running peers have reloaded their files.
pub(super) fn rotate_nodes(site: &Site) {
    let both = [site.read("old-ca/ca.crt"), site.read("new-ca/ca.crt")];
    site.write("nodes-ca.crt", &both.concat());
    switch_nodes_to(site, "new-ca");
}

/// Waits for a response to a new client that trusts only this certificate.
async fn await_served(url: &str, certificate: CertificateDer<'static>) {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate).expect("a certificate");
    let tls = http_client::tls::trusting(roots).with_no_client_auth();
    let client = http_client::builder(tls).build().expect("a client");
    wait_for(url, async || client.get(url).send().await.ok().map(drop)).await;
}

pub(super) async fn rotate_gateways(site: &Site) {
    let certificate = issue(site, "gateway", &new_key());
    for node in NODES {
        let url = wait_for("a node reports its TLS listener", async || {
            Some(site.attached(node, "gateway").await).filter(serde_json::Value::is_object)
        });
        let url = format!("{}/health", text(&url.await["tls_url"]));
        await_served(&url, certificate.clone()).await;
    }
}

/// The ticket belongs to user 1.
pub(super) async fn rotate_passes(site: &Site, ticket_id: &str) {
    let download = async |format: &str| {
        let url = format!("{}/v1/me/tickets/{ticket_id}/{format}", site.urls[0]);
        // The ticket may still be on its way to the buyer's partition.
        wait_for(&url, async || {
            let request = http_client::plain().get(&url).bearer_auth(token(OLD, 1));
            let response = request.send().await.ok()?.error_for_status().ok()?;
            response.bytes().await.ok()
        })
        .await
    };
    let key = write_pass_keys(site, NEW_RSA);
    let public = key.public_key_raw();
    let pass = download("pkpass").await;
    assert!(pass.windows(public.len()).any(|bytes| bytes == public));
    let link = download("google-wallet").await;
    let (_, jwt) = std::str::from_utf8(&link)
        .expect("text")
        .rsplit_once('/')
        .expect("a link");
    let (signed, signature) = jwt.rsplit_once('.').expect("a token");
    let signature = URL_SAFE_NO_PAD.decode(signature).expect("Base64");
    let verifier = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, public);
    verifier
        .verify(signed.as_bytes(), &signature)
        .expect("the new key's signature");
}

fn spawn(site: &Site, arguments: &[&str]) -> Process {
    let mut command = grid_command();
    command
        .args(site.options())
        .args(arguments)
        .stdin(Stdio::null());
    Process(command.spawn().expect("the binary is built"))
}

pub(super) async fn rotate_kubernetes_token(site: &Site) {
    let key = new_key();
    let tls = rustls::ServerConfig::builder_with_provider(http_client::tls::provider())
        .with_safe_default_protocol_versions()
        .expect("supported")
        .with_no_client_auth()
        .with_single_cert(
            vec![issue(site, "ca", &key)],
            PrivateKeyDer::Pkcs8(key.serialize_der().into()),
        );
    let address = site.services.start_kubernetes(tls.expect("a certificate"));
    let server = format!("--api-server=https://{address}");
    let account = format!("--service-account={}", site.path(""));
    site.write("token", &secret("token", OLD));
    let _driver = spawn(
        site,
        &["scale", "kubernetes", "--namespace=shop", &server, &account],
    );
    site.services.await_credential(&secret("token", OLD)).await;
    site.write("token", &secret("token", NEW));
    site.services.await_credential(&secret("token", NEW)).await;
}

/// Restarts the media server with a new key.
pub(super) async fn rotate_video(site: &Site) {
    if !has_media_server() {
        return;
    }
    let ports = <[u16; 5]>::try_from(free_ports(5).expect("free ports"));
    let [webrtc, media, hls, playback, rtmp] = ports.expect("five");
    let file = site.path("video");
    let settings = format!(
        "[video]
         host = '127.0.0.1'
         webrtc_port = {webrtc}
         media_port = {media}
         hls_port = {hls}
         playback_port = {playback}
         rtmp_port = {rtmp}
         tls_certificate_file = '{file}.crt'
         tls_key_file = '{file}.key'"
    );
    site.write("video.toml", &settings);
    for key in [new_key(), new_key()] {
        let certificate = issue(site, "video", &key);
        let _server = spawn(site, &["video", &format!("--config={file}.toml")]);
        await_served(&format!("https://127.0.0.1:{hls}/"), certificate).await;
    }
}

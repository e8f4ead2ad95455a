//! A CAPTCHA for new guests, verified by the `siteverify` protocol that Turnstile and hCaptcha share.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use axum::http::{Request, header};
use gateway::auth::Caller;
use gateway::cache::Cache;
use gateway::quotas::is_subject_to_quotas;
use gateway::{Detail, ErrorCode, Failure, Shared};
use grid_config::Reloading;
use http_client::{BoundedClient, Limits};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Semaphore;

use crate::state::StateExt;

pub(crate) const CAPTCHA_REQUIRED: &str = "captcha_required";

/// Turnstile's responses have at most 2,048 characters. hCaptcha states no limit, and its responses are longer.
const RESPONSE_BYTES_MAX: usize = 12 << 10;
/// Further guests are asked to try again. They are not admitted, or a flood would switch the CAPTCHA off.
const CHECKS_MAX: usize = 512;
/// At least half as many of the latest requests can be repeated with a response that has been used.
const PASSED_REQUESTS_MAX: usize = 65_536;
const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(3),
    response_bytes_max: 16 << 10,
};
const RETRY_MS: u64 = 2_000;

static JOB: grid::jobs::JobSpec = grid::jobs::JobSpec::new(
    "captcha",
    "verifies CAPTCHA responses",
    "check captcha.secret_file and the provider's status. Meanwhile, captcha.when_down decides about new guests",
)
.on_demand(Duration::from_secs(600));

/// The providers' error codes for faults that are not the visitor's.
const OWN_FAULTS: [&str; 5] = [
    "missing-input-secret",
    "invalid-input-secret",
    "sitekey-secret-mismatch",
    "not-using-dummy-passcode",
    "internal-error",
];

/// The section `captcha` of the settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaptchaSettings {
    provider: Provider,
    site_key: String,
    secret_file: PathBuf,
    #[serde(default)]
    when_down: WhenDown,
    /// For a compatible service, in place of the provider's addresses.
    verify_url: Option<String>,
    script_url: Option<String>,
}

impl grid_config::Section for CaptchaSettings {
    const KEY: &'static str = "captcha";

    fn violation(&self) -> Option<(String, String)> {
        let urls = [
            ("verify_url", &self.verify_url),
            ("script_url", &self.script_url),
        ];
        let is_unsafe =
            |url: &Option<String>| url.as_deref().is_some_and(|url| origin_of(url).is_none());
        let (name, _) = urls.into_iter().find(|(_, url)| is_unsafe(url))?;
        Some((format!("captcha.{name}"), "an https:// URL".to_owned()))
    }

    fn risks(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Provider {
    Turnstile,
    Hcaptcha,
}

/// What happens to new guests while their responses cannot be verified.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum WhenDown {
    #[default]
    Admit,
    Refuse,
}

#[derive(Debug)]
pub(crate) struct Captcha {
    /// The name of the script's global object.
    api: &'static str,
    site_key: String,
    script_url: String,
    verify_url: String,
    /// The sources that the widget needs in a content security policy.
    pub(crate) sources: String,
    secret: Reloading<String>,
    when_down: WhenDown,
    client: BoundedClient,
    checks: Semaphore,
    /// A provider accepts each response once, but a client repeats its request after a rejection or a lost reply.
    passed_requests: Cache<u128, ()>,
}

#[derive(Deserialize)]
struct Verdict {
    success: bool,
    #[serde(default, rename = "error-codes")]
    errors: Vec<String>,
}

/// The scheme, host and port of a URL that is safe for a secret or a script.
fn origin_of(url: &str) -> Option<String> {
    url.parse::<axum::http::Uri>().ok().and_then(|uri| {
        let (scheme, host) = (uri.scheme_str()?, uri.host()?);
        let is_local = ["127.0.0.1", "localhost", "[::1]"].contains(&host);
        let port = uri
            .port()
            .map(|port| format!(":{port}"))
            .unwrap_or_default();
        (scheme == "https" || (scheme == "http" && is_local))
            .then(|| format!("{scheme}://{host}{port}"))
    })
}

impl Captcha {
    pub(crate) fn new(settings: &CaptchaSettings) -> io::Result<Self> {
        let (api, script_url, verify_url, sources) = match settings.provider {
            Provider::Turnstile => (
                "turnstile",
                "https://challenges.cloudflare.com/turnstile/v0/api.js",
                "https://challenges.cloudflare.com/turnstile/v0/siteverify",
                "https://challenges.cloudflare.com",
            ),
            Provider::Hcaptcha => (
                "hcaptcha",
                "https://js.hcaptcha.com/1/api.js",
                "https://api.hcaptcha.com/siteverify",
                "https://hcaptcha.com https://*.hcaptcha.com",
            ),
        };
        let verify_url = settings.verify_url.as_deref().unwrap_or(verify_url);
        let own_script = settings.script_url.as_deref();
        let own_source = own_script.and_then(origin_of);
        let secret = Reloading::secret(&settings.secret_file).map_err(|error| {
            let file = settings.secret_file.display();
            io::Error::other(format!("captcha.secret_file {file}: {error}"))
        })?;
        Ok(Self {
            api,
            site_key: settings.site_key.trim().to_owned(),
            script_url: own_script.unwrap_or(script_url).to_owned(),
            verify_url: verify_url.to_owned(),
            sources: own_source.unwrap_or_else(|| sources.to_owned()),
            secret,
            when_down: settings.when_down,
            client: BoundedClient::new(verify_url, None, LIMITS)?,
            checks: Semaphore::new(CHECKS_MAX),
            passed_requests: Cache::new(PASSED_REQUESTS_MAX),
        })
    }

    /// Whether the provider accepts a response. The error says why it gave no verdict.
    async fn verify(&self, visitor: &Caller, response: &str) -> Result<bool, String> {
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("secret", &self.secret.get())
            .append_pair("response", response)
            .append_pair("remoteip", &visitor.address.to_canonical().to_string())
            .extend_pairs((self.api == "hcaptcha").then_some(("sitekey", &self.site_key)))
            .finish();
        let request = Request::post(&self.verify_url)
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(form.into())
            .map_err(|error| error.to_string())?;
        let reply = self
            .client
            .send(request)
            .await
            .map_err(|error| error.to_string())?;
        let status = reply.status();
        match serde_json::from_slice::<Verdict>(reply.body()) {
            Ok(verdict) if !status.is_server_error() => {
                let own = verdict
                    .errors
                    .iter()
                    .find(|code| OWN_FAULTS.contains(&code.as_str()));
                own.map_or(Ok(verdict.success), |code| Err(code.clone()))
            }
            // A visitor must not pass by sending something that the provider's firewall blocks.
            _ if status.is_client_error() && status.as_u16() != 404 => Ok(false),
            _ => Err(format!("status {status} without a verdict")),
        }
    }

    fn required(&self) -> Failure {
        let text = "solve the CAPTCHA, and send its response as `captcha`";
        let widget =
            json!({"api": self.api, "script_url": self.script_url, "site_key": self.site_key});
        Failure::refused(CAPTCHA_REQUIRED, text.to_owned()).with(Detail::DomainFields(widget))
    }
}

/// Checks that a visitor may become a guest. A browser that cannot load the widget sends any response, which passes only while the
/// provider is down for the gateway too. Requests with the same `request_id` must lead to the same guest.
pub(crate) async fn check(
    shared: &Shared,
    visitor: &Caller,
    response: Option<&str>,
    request_id: Option<u128>,
) -> Result<(), Failure> {
    let captcha = shared.state().captcha.get();
    let Some(captcha) = captcha.filter(|_| is_subject_to_quotas(shared, visitor)) else {
        return Ok(());
    };
    if request_id.is_some_and(|id| captcha.passed_requests.get(id).is_some()) {
        return Ok(());
    }
    let response = response.filter(|it| (1..=RESPONSE_BYTES_MAX).contains(&it.len()));
    let response = response.ok_or_else(|| captcha.required())?;
    let _check = captcha.checks.try_acquire().map_err(|_| {
        let text = "too many CAPTCHA responses are being verified: try again";
        Failure::retry_after(ErrorCode::Overloaded, text, RETRY_MS)
    })?;
    let verdict = captcha.verify(visitor, response).await;
    let (outcome, result) = match (&verdict, captcha.when_down) {
        (Ok(true), _) => ("passed", Ok(())),
        (Ok(false), _) => ("failed", Err(captcha.required())),
        (Err(_), WhenDown::Admit) => ("unverified", Ok(())),
        (Err(_), WhenDown::Refuse) => {
            let text = "the CAPTCHA cannot be verified now: try again, or log in to an account";
            (
                "unverified",
                Err(Failure::retry_after(ErrorCode::Unavailable, text, RETRY_MS)),
            )
        }
    };
    if let Some(id) = request_id.filter(|_| result.is_ok()) {
        captcha.passed_requests.insert(id, ());
    }
    shared.grid.client.jobs().record(&JOB, "", &verdict);
    metrics::counter!("gateway_captchas_total", "outcome" => outcome).increment(1);
    result
}

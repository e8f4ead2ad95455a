//! Runs one case against a grid.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::cases::{Case, Step};
use super::template::{Values, beyond_limits};
use crate::support::{Grid, TIMEOUT, is_full_run, short_or_full, text};

/// An entity has stopped growing when this many rounds in a row leave it no larger than it has been.
const STEADY_ROUNDS: usize = 3;
/// Longer than the longest history that an entity keeps.
const ROUNDS_MAX: usize = 300;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A reply, or the body of a rejection.
type StepResult = Result<Value, Value>;

pub(super) struct Driver<'a> {
    grid: &'a Grid,
    sandbox: &'a str,
    http: reqwest::Client,
    values: Values,
    timeout: Duration,
}

impl<'a> Driver<'a> {
    pub(super) fn new(
        grid: &'a Grid,
        (sandbox, gone): (&'a str, &str),
        (seed, case): (u64, &str),
    ) -> Self {
        let mut values = Values::new(format!("{seed} {case}"));
        values.saved.insert("sandbox".to_owned(), sandbox.into());
        values.saved.insert("gone".to_owned(), gone.into());
        let http = http_client::plain();
        Self {
            grid,
            sandbox,
            http,
            values,
            timeout: TIMEOUT,
        }
    }

    /// Returns the case's entity.
    pub(super) async fn run(mut self, case: &Case) -> Result<Value, String> {
        if case.is_slow {
            self.timeout *= 3;
        }
        self.accepted(&case.setup).await?;
        let entity = self.values.fill(&case.entity);
        if !case.cycle.is_empty() {
            let before = self.size_of(&entity).await;
            self.limits_hold(&case.cycle).await?;
            let size = self.size_of(&entity).await;
            let room = size.saturating_sub(before).max(1_000) * short_or_full(2, 10);
            let rejection = match case.is_long && !is_full_run() {
                true => self.accepted(&case.cycle).await.map(|()| None)?,
                false => self.repeat(&case.cycle, &entity, size + room).await?,
            };
            if rejection != case.rejection {
                return Err(format!(
                    "the cycle ends with {rejection:?}, not {:?}",
                    case.rejection
                ));
            }
        }
        if !case.last.is_empty() {
            let full = self.size_of(&entity).await.max(1);
            self.set_budget(&entity, Some(full)).await;
            self.limits_hold(&case.last).await?;
            self.repeat(&case.last, &entity, full).await?;
        }
        Ok(entity)
    }

    async fn accepted(&mut self, steps: &[Step]) -> Result<(), String> {
        for step in steps {
            let answer = self.run_step(step, true).await;
            answer.map_err(|rejection| format!("{} is rejected: {rejection}", step.call))?;
        }
        Ok(())
    }

    /// Each step is rejected one byte or element beyond each of its limits, and accepted at them.
    async fn limits_hold(&mut self, steps: &[Step]) -> Result<(), String> {
        for step in steps {
            for (pointer, beyond) in beyond_limits(&step.body) {
                let mut body = step.body.clone();
                *body.pointer_mut(&pointer).expect("in the template") = beyond;
                let body = self.values.fill(&body);
                match self.send(&step.sender, &step.call, body).await {
                    Err(rejection) if is_invalid(&rejection) => {}
                    other => {
                        let other = other.err().unwrap_or_else(|| "accepted".into());
                        return Err(format!(
                            "{} beyond the limit of {pointer}: {other}",
                            step.call
                        ));
                    }
                }
            }
            self.accepted(std::slice::from_ref(step)).await?;
        }
        Ok(())
    }

    /// Repeats the steps, also after rejections, until the entity stops growing. Returns the first rejection's code.
    async fn repeat(
        &mut self,
        steps: &[Step],
        entity: &Value,
        budget: u64,
    ) -> Result<Option<String>, String> {
        let (mut largest, mut steady, mut first_rejection) = (self.size_of(entity).await, 0, None);
        for _ in 0..ROUNDS_MAX {
            self.set_budget(entity, Some(budget)).await;
            let mut is_accepted = true;
            for step in steps {
                if let Err(rejection) = self.run_step(step, is_accepted && budget > largest).await {
                    first_rejection.get_or_insert_with(|| text(&rejection["code"]).to_owned());
                    is_accepted = false;
                }
            }
            let size = self.size_of(entity).await;
            (largest, steady) = if size > largest {
                (size, 0)
            } else {
                (largest, steady + 1)
            };
            if steady == STEADY_ROUNDS {
                return Ok(first_rejection);
            }
        }
        Err(format!(
            "still grows at {largest} bytes, with a budget of {budget}"
        ))
    }

    /// Sends a step. With `waits`, a step that has an `until` is sent until that holds.
    async fn run_step(&mut self, step: &Step, waits: bool) -> StepResult {
        let deadline = Instant::now() + self.timeout;
        if step.sender == "new" {
            let user = self.values.fill(&"$id".into());
            self.values.saved.insert("new".to_owned(), user);
        }
        loop {
            let body = self.values.fill(&step.body);
            let mut answer = self.send(&step.sender, &step.call, body).await;
            if let Some(until) = &step.until {
                answer = answer.and_then(|reply| match holds(until, &reply) {
                    true => Ok(reply),
                    false => Err(json!({"code": "not_yet", "until": until, "reply": reply})),
                });
                if answer.is_err() && waits && Instant::now() < deadline {
                    tokio::time::sleep(POLL_INTERVAL).await;
                    continue;
                }
            }
            if let (Some(name), Ok(reply)) = (&step.saves_as, &answer) {
                self.values.saved.insert(name.clone(), reply.clone());
            }
            return answer;
        }
    }

    async fn send(&self, sender: &str, name: &str, mut body: Value) -> StepResult {
        if sender == "test" {
            return self.run_helper_step(name, body).await;
        }
        let call = app_api::CALLS.named(name).expect(name);
        let mut fields = call.path_params.iter();
        let parts = call.path.split('/').map(|part| {
            match part.starts_with('{').then(|| fields.next()).flatten() {
                Some(field) => {
                    let given = body.as_object_mut().and_then(|body| body.remove(field));
                    given
                        .as_ref()
                        .and_then(Value::as_str)
                        .expect(field)
                        .to_owned()
                }
                None => part.to_owned(),
            }
        });
        let mut url = format!(
            "{}{}",
            self.grid.gateway(0),
            parts.collect::<Vec<_>>().join("/")
        );
        if !call.is_command() {
            let fields = body.as_object().into_iter().flatten();
            let fields = fields
                .map(|(name, value)| format!("{name}={}", value.to_string().trim_matches('"')));
            url = format!("{url}?{}", fields.collect::<Vec<_>>().join("&"));
        }
        let request = self.http.request(call.method.clone(), url).json(&body);
        let request = match self.values.saved.get(sender) {
            Some(Value::String(user)) => request.header("x-user-id", user),
            Some(login) => request.bearer_auth(text(&login["access_token"])),
            None if sender == "nobody" => request,
            None => {
                let request = request.header("x-user-id", self.values.id_of(sender).to_string());
                if sender == "manager" {
                    request.header("x-roles", "manager")
                } else {
                    request
                }
            }
        };
        let response = request.send().await.expect("a response");
        let (status, answer) = (response.status(), response.json().await.unwrap_or_default());
        assert!(!status.is_server_error(), "{name}: {status} {answer}");
        if status.is_success() {
            Ok(answer)
        } else {
            Err(answer)
        }
    }

    /// Runs the steps that are not calls to the grid.
    async fn run_helper_step(&self, name: &str, body: Value) -> StepResult {
        let request = match name {
            "let" => return Ok(body),
            "mailed_code" => return Ok(self.mailed_code(&body["to"]).await),
            "totp_code" => {
                let now_s = jiff::Timestamp::now().as_second();
                return Ok(credentials::testing::totp_code(text(&body["key"]), now_s, 0).into());
            }
            "behaviour" => self
                .http
                .post(format!("{}/behaviour", self.sandbox))
                .json(&body),
            "pay" => {
                let form = self.http.post(text(&body["url"])).body("choice=pay&back=");
                form.header("content-type", "application/x-www-form-urlencoded")
            }
            _ => panic!("no such step: {name}"),
        };
        request.send().await.expect("the sandbox answers");
        Ok(Value::Null)
    }

    async fn mailed_code(&self, to: &Value) -> Value {
        let mails = self
            .http
            .get(format!("{}/mail.json", self.sandbox))
            .send()
            .await;
        let mails: Vec<Value> = mails
            .expect("the sandbox answers")
            .json()
            .await
            .expect("JSON");
        let mut words = mails
            .iter()
            .filter(|mail| mail["to"] == *to)
            .flat_map(|mail| text(&mail["text"]).split_whitespace());
        json!({"code": words.rfind(|word| word.len() == 6 && word.parse::<u32>().is_ok())})
    }

    async fn set_budget(&self, entity: &Value, bytes: Option<u64>) {
        let set = self.send(
            "manager",
            "set_budget",
            json!({"entity": entity, "bytes": bytes}),
        );
        set.await.expect("in range");
    }

    /// Leaves the entity with the default budget. With a budget of one byte, even a small entity is the fullest.
    pub(super) async fn size_of(&self, entity: &Value) -> u64 {
        self.set_budget(entity, Some(1)).await;
        let request = self
            .http
            .get(format!("{}/admin/v1/node", self.grid.gateway(0)));
        let response = request
            .bearer_auth(self.grid.admin_token())
            .send()
            .await
            .expect("a response");
        let node: Value = response.json().await.expect("JSON");
        self.set_budget(entity, None).await;
        let replicas = node["status"]["replicas"]
            .as_array()
            .expect("a list")
            .iter();
        let mut fullest = replicas.map(|replica| &replica["largest_entities"][0]);
        fullest
            .find(|size| size["entity"] == *entity)
            .map_or(0, |size| size["bytes"].as_u64().expect("a size"))
    }
}

fn is_invalid(rejection: &Value) -> bool {
    let code = text(&rejection["code"]);
    code == "bad_request" || code.starts_with("invalid")
}

fn holds(until: &str, reply: &Value) -> bool {
    match until.split_once('=') {
        Some((pointer, wanted)) => reply
            .pointer(pointer)
            .is_some_and(|found| found.to_string().trim_matches('"') == wanted),
        None => reply.pointer(until).is_some_and(|found| !found.is_null()),
    }
}

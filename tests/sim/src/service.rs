//! The outside service that a deployed unit pays through. The amount decides whether it is unreachable, declines, charges, or
//! charges and then hangs.

use std::collections::BTreeMap;

use app_rules::units::Json;
use app_rules::units::requests::{Response, ServiceRequest, ServiceResult};
use serde_json::Value;
use uuid::Uuid;

/// The attempts of a hanging request that get no answer. They outlast the callers' timeout.
const HANGING_ATTEMPTS: u32 = 20;

#[derive(Debug, Default)]
pub(crate) struct Service {
    /// For each order, the attempts under each idempotency key. Each key is one charge.
    pub(crate) charges: BTreeMap<String, BTreeMap<Uuid, u32>>,
}

impl Service {
    /// `None` if the attempt hangs.
    pub(crate) fn answer(&mut self, request: &ServiceRequest) -> Option<ServiceResult> {
        let input: Value = serde_json::from_str(request.input.as_str()).ok()?;
        let response = match (request.may_send, input["amount"].as_u64()? % 5) {
            (false, 0) => return Some(ServiceResult::NotSent("connection refused".to_owned())),
            (false, _) => return Some(ServiceResult::Reachable),
            (true, 1) => Response::Rejected {
                code: "declined".to_owned(),
                message: String::new(),
            },
            (true, behaviour) => {
                let keys = self.charges.entry(request.from.id.clone()).or_default();
                let attempts = keys.entry(request.key).or_default();
                *attempts += 1;
                if behaviour > 2 && *attempts <= HANGING_ATTEMPTS {
                    return None;
                }
                let body = format!(r#"{{"charge_id":"{}"}}"#, request.key);
                Response::Ok(Json::parse(body.as_bytes(), body.len()).ok()?)
            }
        };
        Some(ServiceResult::Answered(response))
    }
}

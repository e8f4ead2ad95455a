//! Decides which requests are traced, and records the gateway's span for them. See [`grid::trace`].

use std::time::{Duration, Instant};

use grid::trace::{self, HttpExchange, Span, SpanContext, Subject};
use grid_config::TracingSettings;
use parking_lot::Mutex;

use crate::edge::Rng;
use crate::protocol::code::ErrorCode;

/// The length of a `traceparent` of version 00.
const TRACEPARENT_BYTES: usize = 55;

#[derive(Debug)]
pub(crate) struct Tracer {
    sample_one_in: u32,
    parent_based: bool,
    traces_per_s_max: u32,
    /// The start of the current second, and the traces begun in it.
    budget: Mutex<(Instant, u32)>,
}

/// The span of a sampled request that is under way.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestSpan {
    pub(crate) context: SpanContext,
    parent_id: Option<u64>,
    start: Instant,
}

/// Parses a W3C `traceparent` into the caller's span and whether it is sampled. Later versions may append fields.
fn parse(text: &str) -> Option<(SpanContext, bool)> {
    let (known, rest) = text.split_at_checked(TRACEPARENT_BYTES)?;
    let mut parts = known.split('-');
    let mut field = |digits: usize| {
        let is_hex = |part: &&str| {
            part.len() == digits
                && part
                    .bytes()
                    .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
        };
        u128::from_str_radix(parts.next().filter(is_hex)?, 16).ok()
    };
    let (version, trace_id, span_id, flags) = (field(2)?, field(32)?, field(16)?, field(2)?);
    let has_valid_suffix = rest.is_empty() || version > 0 && rest.starts_with('-');
    let context = SpanContext {
        trace_id,
        span_id: u64::try_from(span_id).ok()?,
    };
    (version != 0xff && trace_id != 0 && span_id != 0 && has_valid_suffix)
        .then_some((context, flags & 1 == 1))
}

impl Tracer {
    pub(crate) fn new(settings: &TracingSettings) -> Self {
        Self {
            sample_one_in: settings.sample_one_in,
            parent_based: settings.parent_based,
            traces_per_s_max: settings.traces_per_s_max,
            budget: Mutex::new((Instant::now(), 0)),
        }
    }

    /// Starts a span if the request is sampled. By default a valid `traceparent` decides that; an invalid one is ignored.
    pub(crate) fn start<'a>(
        &self,
        traceparent: impl FnOnce() -> Option<&'a str>,
        rng: &Rng,
    ) -> Option<RequestSpan> {
        if !trace::is_enabled() {
            return None;
        }
        let parent = traceparent().and_then(parse);
        let is_randomly_sampled =
            || self.sample_one_in > 0 && rng.unique().is_multiple_of(self.sample_one_in.into());
        let deciding_parent = parent.filter(|_| self.parent_based);
        if !deciding_parent.map_or_else(is_randomly_sampled, |(_, is_sampled)| is_sampled) {
            return None;
        }
        let start = Instant::now();
        self.take_budget(start).then(|| RequestSpan {
            context: parent.map_or_else(SpanContext::root, |(parent, _)| parent.child()),
            parent_id: parent.map(|(parent, _)| parent.span_id),
            start,
        })
    }

    /// Any client can ask for a trace, so their rate is limited.
    fn take_budget(&self, now: Instant) -> bool {
        let mut budget = self.budget.lock();
        if now.saturating_duration_since(budget.0) >= Duration::from_secs(1) {
            *budget = (now, 0);
        }
        budget.1 = budget.1.saturating_add(1);
        budget.1 <= self.traces_per_s_max
    }
}

impl RequestSpan {
    /// `error` is the error's class, and the code that the client gets.
    pub(crate) fn finish(
        self,
        call: &'static str,
        http: Option<HttpExchange>,
        error: Option<(ErrorCode, &'static str)>,
    ) {
        let span = Span {
            context: self.context,
            parent_id: self.parent_id,
            name: "gateway",
            start: self.start,
            end: Instant::now(),
            subject: Subject::Request {
                call,
                error: error.map(|(_, name)| name),
                is_fault: error.is_some_and(|(code, _)| code.is_server_error()),
            },
        };
        trace::emit_with_http(span, http);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDS: &str = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331";

    #[test]
    fn a_traceparent_is_read_as_the_standard_says() {
        let context = SpanContext {
            trace_id: 0x0af7_6519_16cd_43dd_8448_eb21_1c80_319c,
            span_id: 0xb7ad_6b71_6920_3331,
        };
        assert_eq!(parse(&format!("00-{IDS}-01")), Some((context, true)));
        assert_eq!(
            parse(&format!("00-{IDS}-03")),
            Some((context, true)),
            "with the flag for random IDs"
        );
        assert_eq!(parse(&format!("00-{IDS}-02")), Some((context, false)));
        assert_eq!(parse(&format!("cc-{IDS}-01-more")), Some((context, true)));
        for invalid in [
            format!("00-{IDS}-01-more"),
            format!("cc-{IDS}-01more"),
            format!("ff-{IDS}-01"),
            format!("00-{}-01", IDS.to_uppercase()),
            format!("00-{}-b7ad6b7169203331-01", "0".repeat(32)),
            format!("00-{}-{}-01", &IDS[..32], "0".repeat(16)),
            format!("00-+{}-01", &IDS[1..]),
            format!("00-{IDS}-0é"),
            format!("00-{IDS}"),
        ] {
            assert_eq!(parse(&invalid), None, "{invalid}");
        }
    }

    #[test]
    fn traces_are_limited_each_second() {
        let tracer = Tracer::new(&TracingSettings::default());
        let now = tracer.budget.lock().0;
        assert_eq!((0..1_000).filter(|_| tracer.take_budget(now)).count(), 100);
        assert!(tracer.take_budget(now + Duration::from_secs(1)));
    }
}

//! Parses the `Retry-After` header.

use std::time::Duration;

use axum::http::{HeaderMap, header};

/// A longer `Retry-After` is shortened to this.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(86_400);

/// The delay that `Retry-After` requests, in seconds or as a date (RFC 9110, 10.2.3), up to [`RETRY_AFTER_MAX`].
pub fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| Some(headers.get(name)?.to_str().ok()?.trim());
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    let delay = match text(header::RETRY_AFTER)?.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            // The service's own clock, which may differ from ours.
            let now = date(header::DATE).or_else(|| grid::time::now_utc().try_into().ok())?;
            date(header::RETRY_AFTER)?.duration_since(now).ok()?
        }
    };
    Some(delay.min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_read_as_seconds_or_as_a_date_and_is_bounded() {
        let seconds = |value: &str| {
            let headers = [
                (header::DATE, "Sun, 06 Nov 1994 08:49:37 GMT"),
                (header::RETRY_AFTER, value),
            ];
            let headers = headers.map(|(name, text)| (name, text.parse().expect("a header")));
            retry_after(&headers.into_iter().collect()).map(|delay| delay.as_secs())
        };
        assert_eq!(seconds(" 120"), Some(120));
        assert_eq!(seconds("Sun, 06 Nov 1994 08:51:37 GMT"), Some(120));
        assert_eq!(seconds(&u64::MAX.to_string()), Some(86_400));
        for useless in ["", "-1", "soon", "Sun, 06 Nov 1994 08:00:00 GMT"] {
            assert_eq!(seconds(useless), None, "{useless}");
        }
    }
}

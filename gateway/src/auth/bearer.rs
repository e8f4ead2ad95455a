//! Reads the bearer token from the `Authorization` header.

use axum::http::{HeaderMap, header};

/// The scheme of RFC 6750. RFC 9110 makes it case-insensitive.
const SCHEME: &str = "bearer";

/// The content of a request's `Authorization` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bearer<'a> {
    None,
    Token(&'a str),
    Unreadable,
}

impl<'a> Bearer<'a> {
    pub(crate) fn of(headers: &'a HeaderMap) -> Self {
        let mut values = headers.get_all(header::AUTHORIZATION).iter();
        let Some(value) = values.next() else {
            return Self::None;
        };
        let token = value
            .to_str()
            .ok()
            .filter(|_| values.next().is_none())
            .and_then(|text| text.split_once(' '))
            .filter(|(scheme, _)| scheme.eq_ignore_ascii_case(SCHEME));
        match token {
            Some((_, token)) => Self::Token(token.trim_matches(' ')),
            None => Self::Unreadable,
        }
    }

    pub(crate) fn token(self) -> Option<&'a str> {
        match self {
            Self::Token(token) => Some(token),
            Self::None | Self::Unreadable => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_follows_the_bearer_scheme() {
        let with = |values: &[&str]| {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(header::AUTHORIZATION, value.parse().expect("a header"));
            }
            headers
        };
        assert_eq!(Bearer::of(&with(&["Bearer abc"])), Bearer::Token("abc"));
        assert_eq!(Bearer::of(&with(&["bearer  abc "])), Bearer::Token("abc"));
        assert_eq!(Bearer::of(&with(&["Basic abc"])), Bearer::Unreadable);
        assert_eq!(Bearer::of(&with(&["abc"])), Bearer::Unreadable);
        assert_eq!(Bearer::of(&with(&[])), Bearer::None);
        let two = with(&["Bearer abc", "Bearer def"]);
        assert_eq!(Bearer::of(&two), Bearer::Unreadable);
    }
}

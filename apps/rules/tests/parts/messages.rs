//! Encoding jobs and messages.

use app_rules::domains::{JobKind, Notice, job_kind};
use processing_unit::common::named::from_bytes;
use processing_unit::jobs::encode_body;
use serde::ser::Error as _;
use serde::{Serialize, Serializer};

#[derive(Debug)]
struct Unencodable;

impl Serialize for Unencodable {
    fn serialize<S: Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
        Err(S::Error::custom("a planted bug"))
    }
}

#[test]
fn a_job_or_message_that_cannot_be_encoded_is_sent_as_an_unreadable_one() {
    let body = encode_body(&Unencodable);
    assert_eq!(body, b"cannot encode: a planted bug: Unencodable");
    assert_eq!(job_kind(&body), JobKind::UNKNOWN);
    assert!(from_bytes::<Notice>(&body).is_err());
}

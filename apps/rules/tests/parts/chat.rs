//! The texts of a support chat.

use app_rules::desk::MESSAGE_BYTES_MAX;
use app_rules::internals::{message, subject};

#[test]
fn texts_are_normalised_and_their_length_is_checked() {
    for (pasted, expected) in [
        (" Hello\r\nthere\rand\nhere \n", "Hello\nthere\nand\nhere"),
        ("seat\tA-1-1\0\u{7}\u{1b}[31m", "seat A-1-1[31m"),
        ("<b>bold</b> & \"more\"", "<b>bold</b> & \"more\""),
        ("👩‍👩‍👧 می‌خواهم", "👩‍👩‍👧 می‌خواهم"),
    ] {
        assert_eq!(message(pasted).as_deref(), Ok(expected));
    }
    assert_eq!(subject("one\ntwo").as_deref(), Ok("one two"));
    for empty in ["", " \r\n\t", "\0"] {
        message(empty).expect_err("empty after normalising");
    }
    message(&"ü".repeat(MESSAGE_BYTES_MAX / 2)).expect("exactly at the limit");
    let rejection = message(&"x".repeat(MESSAGE_BYTES_MAX + 1)).expect_err("too long");
    assert_eq!(
        rejection.to_string(),
        "text: at most 4000 bytes, and these are 4001"
    );
}

//! Compares the decoder with rmp-serde: both accept an input, with equal values, or both reject it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use grid_core::Timestamp;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};
use serde_bytes::{ByteArray, ByteBuf};
use uuid::Uuid;

use super::decode;
use crate::moment::Moment;

/// Decodes as released builds do. Only at the end of the input does rmp-serde find no marker to read.
fn decode_with_rmp_serde<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    let value = T::deserialize(&mut reader).ok()?;
    let next = bool::deserialize(&mut reader);
    matches!(next, Err(rmp_serde::decode::Error::InvalidMarkerRead(_))).then_some(value)
}

/// Returns whether both accept the bytes. Values are compared as text, because NaN does not equal itself.
fn compare<T: DeserializeOwned + Debug>(bytes: &[u8]) -> bool {
    let text = |value: T| format!("{value:?}");
    let found = decode(bytes).ok().map(text);
    let name = std::any::type_name::<T>();
    assert_eq!(
        found,
        decode_with_rmp_serde(bytes).map(text),
        "{name} from {bytes:02x?}"
    );
    found.is_some()
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct UnitStruct;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Newtype(u16);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Pair(u8, i8);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lenient {
    a: u8,
    #[serde(default, alias = "c")]
    b: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Strict {
    #[serde(default)]
    a: u8,
    b: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum External {
    A,
    B(Option<u8>),
    C(u8, u8),
    D { a: u8 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "a", rename_all = "lowercase")]
enum Internal {
    A,
    B { b: u8 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "a", content = "b", rename_all = "lowercase")]
enum Adjacent {
    A,
    B(u8),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    Number(i32),
    Text(String),
    Struct(Lenient),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Flattened {
    d: u8,
    #[serde(flatten)]
    inner: Lenient,
}

/// Records the answer of `is_human_readable`.
#[derive(Debug)]
struct Readability(#[expect(dead_code, reason = "only printed")] bool);

impl<'de> Deserialize<'de> for Readability {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let is_readable = deserializer.is_human_readable();
        u8::deserialize(deserializer).map(|_| Self(is_readable))
    }
}

/// Every form of serde's data model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Sample {
    Units((), UnitStruct),
    Unsigned(u8, Newtype, u32, u64, u128),
    Signed(i8, i16, i32, i64, i128),
    Float(f32),
    Text { letter: char, words: Option<String> },
    Bytes(ByteBuf, Vec<u8>, Uuid),
    Map(BTreeMap<u16, bool>),
    Structs(Pair, Lenient, Strict, Moment),
    Enums(Vec<External>, Internal, Adjacent, Untagged),
    Nested(Box<Result<Self, Self>>),
}

fn compare_all_types(bytes: &[u8]) {
    macro_rules! compare {
        ($($Type:ty),*) => { $(compare::<$Type>(bytes);)* };
    }
    compare!(bool, u8, u32, u64, u128, i8, i64, i128, f32, char, String);
    compare!((), UnitStruct, Newtype, Pair, Lenient, Strict, IgnoredAny);
    compare!(ByteBuf, ByteArray<2>, Uuid, Moment, Option<Option<u8>>);
    compare!(External, Internal, Adjacent, Untagged, Result<u8, ()>);
    compare!([u8; 0], [u8; 2], BTreeSet<u8>, BTreeMap<String, u8>);
    // As elements, which may be the bytes of a binary string.
    compare!(Vec<u8>, Vec<i128>, Vec<Option<u8>>, Vec<Newtype>, Vec<()>);
    compare!(Vec<UnitStruct>, Vec<External>, Vec<Moment>, Vec<Pair>);
    compare!(Vec<IgnoredAny>, Vec<Untagged>, Vec<Readability>);
}

fn sample() -> impl Strategy<Value = Sample> {
    // The shift makes every width of an integer likely.
    let number = || (any::<i128>(), 0..128u32).prop_map(|(bits, shift)| bits >> shift);
    let leaf = prop_oneof![
        Just(Sample::Units((), UnitStruct)),
        number().prop_map(|n| Sample::Unsigned(n as _, Newtype(n as _), n as _, n as _, n as _)),
        number().prop_map(|n| Sample::Signed(n as _, n as _, n as _, n as _, n)),
        any::<i32>().prop_map(|n| Sample::Float(n as f32)),
        any::<(char, Option<String>)>().prop_map(|(letter, words)| Sample::Text { letter, words }),
        any::<(Vec<u8>, u128)>().prop_map(|(bytes, id)| {
            Sample::Bytes(bytes.clone().into(), bytes, Uuid::from_u128(id))
        }),
        any::<BTreeMap<u16, bool>>().prop_map(Sample::Map),
        any::<(u8, i8, Option<String>, u32)>().prop_map(|(a, b, text, time)| {
            let (lenient, strict) = (Lenient { a, b: b.into() }, Strict { a, b: text });
            let moment = Moment(Timestamp::from_millis(time.into()));
            Sample::Structs(Pair(a, b), lenient, strict, moment)
        }),
        any::<u8>().prop_map(|a| {
            use External::{A, B, C, D};
            let external = vec![A, B(Some(a)), B(None), C(a, a), D { a }];
            let untagged = Untagged::Struct(Lenient { a, b: -1 });
            Sample::Enums(external, Internal::B { b: a }, Adjacent::B(a), untagged)
        }),
    ];
    leaf.prop_recursive(2, 4, 1, |inner| {
        inner.prop_map(|sample| Sample::Nested(Box::new(Err(sample))))
    })
}

/// Well-formed MessagePack in any width, made of the names and indexes that the types above have.
fn any_encoding() -> impl Strategy<Value = Vec<u8>> {
    fn join(prefixes: &'static [&'static [u8]], last: &'static [u8]) -> BoxedStrategy<Vec<u8>> {
        let parts = (select(prefixes), select(last));
        let joined = parts.prop_map(|(prefix, last)| [prefix, &[last]].concat());
        joined.boxed()
    }
    fn header(markers: [u8; 3], width: usize, length: usize) -> Vec<u8> {
        let length = length as u8;
        match width {
            0 => vec![markers[1], 0, length],
            1 => vec![markers[2], 0, 0, 0, length],
            _ => vec![markers[0] | length],
        }
    }
    let number = join(
        &[b"", b"", b"\xcc", b"\xcd\0", b"\xce\0\0\0", b"\xd0"],
        b"\0\x01\x02\x03\x7f",
    );
    let name = join(
        &[b"\xa1", b"\xa1", b"\xd9\x01", b"\xda\0\x01", b"\xc4\x01"],
        b"aabbcd\xff",
    );
    let other = join(&[b"", b"\xc4\x02\x01", b"\xd4\x01"], b"\xc0\xc3\xff\x90");
    let key = prop_oneof![3 => name.clone(), 1 => number.clone()].boxed();
    let leaf = prop_oneof![3 => number, 2 => name, 1 => other];
    leaf.prop_recursive(3, 12, 2, move |inner| {
        let elements = prop::collection::vec(inner.clone(), 0..4);
        let entry = (key.clone(), inner).prop_map(|(key, value)| [key, value].concat());
        let entries = prop::collection::vec(entry, 0..3);
        let array = (Just([0x90, 0xdc, 0xdd]), elements);
        let map = (Just([0x80, 0xde, 0xdf]), entries);
        (prop_oneof![array, map], 0..5usize).prop_map(|((markers, parts), width)| {
            [header(markers, width, parts.len()), parts.concat()].concat()
        })
    })
}

proptest! {
    #[test]
    fn encoded_truncated_and_damaged_values_are_read_as_by_rmp_serde(
        samples in prop::collection::vec(sample(), 1..4),
        damage in any::<[(Index, u8); 16]>(),
    ) {
        let named = rmp_serde::to_vec_named(&samples).unwrap();
        prop_assert_eq!(&decode::<Vec<Sample>>(&named).unwrap(), &samples);
        for intact in [named, rmp_serde::to_vec(&samples).unwrap()] {
            compare::<Vec<Sample>>(&intact);
            for (offset, byte) in damage {
                let offset = offset.index(intact.len());
                prop_assert!(!compare::<Vec<Sample>>(&intact[..offset]));
                let mut bytes = intact.clone();
                bytes[offset] = byte;
                compare::<Vec<Sample>>(&bytes);
                compare::<IgnoredAny>(&bytes);
            }
        }
    }

    #[test]
    fn forms_that_our_encoder_never_writes_are_read_as_by_rmp_serde(
        inputs in prop::collection::vec(any_encoding(), 16),
    ) {
        inputs.iter().for_each(|bytes| compare_all_types(bytes));
    }
}

#[test]
fn every_marker_is_read_as_by_rmp_serde() {
    compare_all_types(&[]);
    let heads: [&[u8]; 6] = [b"", b"\0", b"\x02", b"\x10", b"\0\x10", b"\0\0\0\x02"];
    for marker in 0..=u8::MAX {
        // Only these markers are followed by a length.
        let has_length = matches!(marker, 0xc4..=0xc9 | 0xd9..=0xdf);
        for head in &heads[..if has_length { heads.len() } else { 1 }] {
            for length in [0, 1, 2, 3, 4, 5, 8, 9, 16, 17] {
                for filler in [0x00, 0x61, 0x90, 0xc0, 0xcd] {
                    compare_all_types(&[&[marker], *head, &vec![filler; length]].concat());
                }
            }
        }
    }
}

#[test]
fn surplus_elements_are_rejected_but_surplus_bytes_of_a_binary_string_are_skipped() {
    assert!(compare::<(Pair, u8)>(b"\x92\x92\x01\x02\x03"));
    // The surplus element must not be taken for the outer array's second one.
    assert!(!compare::<(Pair, u8)>(b"\x92\x93\x01\x02\x03"));
    assert!(compare::<(Pair, u8)>(b"\x92\xc4\x03\x01\x02\x03\xcc\xff"));
}

#[test]
fn a_flattened_struct_is_read() {
    assert!(compare::<Flattened>(b"\x83\xa1a\x01\xa1d\x02\xa1x\xc0"));
    assert!(!compare::<Flattened>(b"\x81\xa1d\x02"));
}

#[test]
fn a_damaged_length_is_rejected_before_memory_is_reserved() {
    let error = decode::<Vec<Sample>>(b"\xdd\xff\xff\xff\xff\xc0").unwrap_err();
    assert_eq!(error.to_string(), "the input ends within a value");
}

/// Not compared with rmp-serde: unoptimised, it overflows a test's stack before it reaches its limit.
#[test]
fn nesting_is_limited() {
    #[derive(Debug, Deserialize)]
    enum Chain {
        End,
        Link(#[expect(dead_code, reason = "only decoded")] Box<Self>),
    }

    let limit = 1023;
    let nested = |level: &[u8], depth, last: &[u8]| [&level.repeat(depth), last].concat();
    for depth in [limit - 1, limit, limit + 1] {
        let is_accepted = decode::<IgnoredAny>(&nested(b"\x91", depth, b"\0")).is_ok();
        assert_eq!(is_accepted, depth <= limit);
        // An extension value counts as a level.
        let is_accepted = decode::<IgnoredAny>(&nested(b"\x91", depth, b"\xd4\0\0")).is_ok();
        assert_eq!(is_accepted, depth < limit);
        let chain = decode::<Chain>(&nested(b"\x81\x01", depth, b"\0"));
        assert_eq!(chain.is_ok(), depth <= limit);
    }
    // Siblings do not add up.
    let siblings = [&b"\xdc\x08\0"[..], &b"\x81\x02\x92\0\0".repeat(0x800)].concat();
    assert!(compare::<Vec<External>>(&siblings));
}

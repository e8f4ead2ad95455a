//! Reads the binary form. Each method accepts what the same method of `serde_json` accepts.

use serde::de::value::{BorrowedStrDeserializer, MapDeserializer};
use serde::de::{
    self, Deserialize, DeserializeSeed, Deserializer, Error as _, Expected, Unexpected, Visitor,
};

use super::bytes::{
    Elements, FALSE, Fields, LIST, NULL, OBJECT, RAW_NUMBER, RAW_VALUE, TEXT, TRUE, Value,
};
use super::error::Error;
use super::keys::Key;

type Result<T> = std::result::Result<T, Error>;

const OUT_OF_RANGE: &str = "number out of range";
/// With the feature `arbitrary_precision` of `serde_json`, a number owns its digits.
const HAS_ARBITRARY_PRECISION: bool = std::mem::needs_drop::<serde_json::Number>();

impl Value<'_> {
    #[cold]
    #[inline(never)]
    fn mismatch(self, expected: &dyn Expected) -> Error {
        let other = match self.tag() {
            FALSE | TRUE => Unexpected::Bool(self.tag() == TRUE),
            LIST => Unexpected::Seq,
            OBJECT => Unexpected::Map,
            _ => Unexpected::Other("null"),
        };
        let found = self
            .text()
            .map(Unexpected::Str)
            .or(self.unsigned().map(Unexpected::Unsigned))
            .or(self.negative().map(Unexpected::Signed))
            .or(self.number().map(|number| Unexpected::Float(number.0)));
        Error::invalid_type(found.unwrap_or(other), expected)
    }

    fn to_json(self) -> String {
        let quoted = |text| serde_json::Value::from(text).to_string();
        if let Some(elements) = self.elements() {
            return format!(
                "[{}]",
                elements.map(Self::to_json).collect::<Vec<_>>().join(",")
            );
        }
        if let Some(fields) = self.fields() {
            let fields =
                fields.map(|(name, value)| format!("{}:{}", quoted(name), value.to_json()));
            return format!("{{{}}}", fields.collect::<Vec<_>>().join(","));
        }
        match self.number() {
            Some((.., digits)) => digits.to_owned(),
            None => serde_json::Value::deserialize(self)
                .unwrap_or_default()
                .to_string(),
        }
    }
}

/// Defines methods that accept the same as another one.
macro_rules! aliases {
    ($target:ident: $($method:ident($($Ignored:ty),*))*) => {$(
        #[inline(always)]
        fn $method<V: Visitor<'de>>(self, $(_: $Ignored,)* visitor: V) -> Result<V::Value> {
            self.$target(visitor)
        }
    )*};
}

macro_rules! wide_integers {
    ($($method:ident $visit:ident,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            let number = match (self.unsigned(), self.negative(), self.number()) {
                (Some(number), ..) => Some(number.into()),
                (_, Some(number), _) => number.try_into().ok(),
                (.., Some((.., digits))) if !digits.contains(['.', 'e', 'E']) => digits.parse().ok(),
                _ => return Err(self.mismatch(&visitor)),
            };
            visitor.$visit(number.ok_or_else(|| Error::new(OUT_OF_RANGE))?)
        }
    )*};
}

#[inline(never)]
fn visit_float<'de, V: Visitor<'de>>(value: Value<'de>, visitor: V) -> Result<V::Value> {
    match value.number() {
        Some((number, ..)) if number.is_finite() => visitor.visit_f64(number),
        Some(_) => Err(Error::new(OUT_OF_RANGE)),
        None => Err(value.mismatch(&visitor)),
    }
}

/// Callers rarely write a struct as a list, so this stays out of the common path.
#[cold]
#[inline(never)]
fn visit_positional<'de, V: Visitor<'de>>(value: Value<'de>, visitor: V) -> Result<V::Value> {
    value.deserialize_seq(visitor)
}

impl<'de> Deserializer<'de> for Value<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if HAS_ARBITRARY_PRECISION && let Some((.., digits)) = self.number() {
            return visitor.visit_map(MapDeserializer::new([(RAW_NUMBER, digits)].into_iter()));
        }
        match self.tag() {
            NULL => visitor.visit_unit(),
            FALSE | TRUE => self.deserialize_bool(visitor),
            TEXT => self.deserialize_str(visitor),
            LIST => self.deserialize_seq(visitor),
            OBJECT => self.deserialize_map(visitor),
            _ => self.deserialize_f64(visitor),
        }
    }

    aliases! { deserialize_f64:
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64()
    }
    aliases! { deserialize_str: deserialize_char() deserialize_string() deserialize_identifier() }
    aliases! { deserialize_seq: deserialize_tuple(usize) deserialize_tuple_struct(&str, usize) }
    aliases! { deserialize_bytes: deserialize_byte_buf() }
    aliases! { deserialize_unit: deserialize_unit_struct(&str) }
    wide_integers! { deserialize_u128 visit_u128, deserialize_i128 visit_i128, }

    #[inline(always)]
    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if let Some(number) = self.unsigned() {
            return visitor.visit_u64(number);
        }
        match self.negative() {
            Some(number) => visitor.visit_i64(number),
            None => visit_float(self, visitor),
        }
    }

    /// Rounding the nearest `f64` once more could give a different `f32`.
    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.number() {
            Some((_, number, _)) if number.is_finite() => visitor.visit_f64(number.into()),
            Some(_) => Err(Error::new(OUT_OF_RANGE)),
            None => self.deserialize_f64(visitor),
        }
    }

    #[inline(always)]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.tag() {
            FALSE | TRUE => visitor.visit_bool(self.tag() == TRUE),
            _ => Err(self.mismatch(&visitor)),
        }
    }

    #[inline(always)]
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.text() {
            Some(text) => visitor.visit_borrowed_str(text),
            None => Err(self.mismatch(&visitor)),
        }
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.text() {
            Some(text) => visitor.visit_borrowed_bytes(text.as_bytes()),
            None => self.deserialize_seq(visitor),
        }
    }

    #[inline(always)]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.tag() {
            NULL => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    #[inline(always)]
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.tag() {
            NULL => visitor.visit_unit(),
            _ => Err(self.mismatch(&visitor)),
        }
    }

    #[inline(always)]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &str,
        visitor: V,
    ) -> Result<V::Value> {
        match name {
            RAW_VALUE => visitor.visit_map(MapDeserializer::new(
                [(RAW_VALUE, self.to_json())].into_iter(),
            )),
            _ => visitor.visit_newtype_struct(self),
        }
    }

    #[inline]
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let Some(elements) = self.elements() else {
            return Err(self.mismatch(&visitor));
        };
        let mut list = List {
            count: elements.left(),
            elements,
        };
        let value = visitor.visit_seq(&mut list)?;
        match list.elements.left() {
            0 => Ok(value),
            _ => Err(Error::invalid_length(
                list.count as usize,
                &"fewer elements",
            )),
        }
    }

    #[inline]
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let Some(fields) = self.fields() else {
            return Err(self.mismatch(&visitor));
        };
        let mut object = Object {
            fields,
            current: Field("", self),
        };
        let value = visitor.visit_map(&mut object)?;
        match object.fields.left() {
            0 => Ok(value),
            _ => Err(Error::new("the object has too many fields")),
        }
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        match self.tag() {
            OBJECT => self.deserialize_map(visitor),
            _ => visit_positional(self, visitor),
        }
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        if let Some(name) = self.text() {
            return visitor.visit_enum(BorrowedStrDeserializer::new(name));
        }
        let single = self.fields().filter(|fields| fields.left() == 1);
        match single.and_then(|mut fields| fields.next()) {
            Some((name, content)) => visitor.visit_enum(Field(name, content)),
            None => Err(self.mismatch(&visitor)),
        }
    }

    #[inline(always)]
    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }
}

struct List<'a> {
    elements: Elements<'a>,
    count: u32,
}

impl<'de> de::SeqAccess<'de> for List<'de> {
    type Error = Error;

    #[inline(always)]
    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let index = self.count.wrapping_sub(self.elements.left());
        let Some(element) = self.elements.next() else {
            return Ok(None);
        };
        seed.deserialize(element)
            .map(Some)
            .map_err(|error| error.in_element(index))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.elements.left() as usize)
    }
}

struct Object<'a> {
    fields: Fields<'a>,
    current: Field<'a>,
}

impl<'de> de::MapAccess<'de> for Object<'de> {
    type Error = Error;

    #[inline(always)]
    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some((name, value)) = self.fields.next() else {
            return Ok(None);
        };
        self.current = Field(name, value);
        seed.deserialize(Key(name)).map(Some)
    }

    #[inline(always)]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        self.current.locate(seed.deserialize(self.current.1))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.fields.left() as usize)
    }
}

/// A name and a value: a field of an object, or an enum's variant.
#[derive(Clone, Copy)]
struct Field<'a>(&'a str, Value<'a>);

impl Field<'_> {
    #[inline(always)]
    fn locate<T>(self, result: Result<T>) -> Result<T> {
        result.map_err(|error| error.in_field(self.0))
    }
}

impl<'de> de::EnumAccess<'de> for Field<'de> {
    type Error = Error;
    type Variant = Self;

    #[inline(always)]
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self)> {
        Ok((seed.deserialize(Key(self.0))?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Field<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        self.locate(<()>::deserialize(self.1))
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        self.locate(seed.deserialize(self.1))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.locate(self.1.deserialize_seq(visitor))
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value> {
        self.locate(self.1.deserialize_struct("", &[], visitor))
    }
}

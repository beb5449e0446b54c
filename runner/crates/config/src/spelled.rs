//! The fixed words of policy files and profiles, spelled as Kubernetes spells such values: `Fail`, `Monitor`.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, EnumAccess, VariantAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};

use runner_core::terms::Word;

/// A word that is spelled like its variant in files: `StaleLearner::Wait` is `Wait`. Journals and the command line use
/// kebab-case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Spelled<T>(pub T);

impl<T: Word> Serialize for Spelled<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0.variant())
    }
}

impl<'de, T: Word> Deserialize<'de> for Spelled<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum(T::TYPE, T::VARIANTS, Variants(PhantomData))
    }
}

/// Accepts what a derived enum accepts, so that its errors have the same wording.
struct Variants<T>(PhantomData<T>);

impl<'de, T: Word> Visitor<'de> for Variants<T> {
    type Value = Spelled<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "enum {}", T::TYPE)
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Self::Value, A::Error> {
        let (text, rest) = data.variant::<String>()?;
        let word = T::ALL.iter().find(|word| word.variant() == text);
        let word = word.ok_or_else(|| de::Error::unknown_variant(&text, T::VARIANTS))?;
        rest.unit_variant().map(|()| Spelled(*word))
    }
}

impl<T: Word> JsonSchema for Spelled<T> {
    fn schema_name() -> Cow<'static, str> {
        T::TYPE.into()
    }

    fn schema_id() -> Cow<'static, str> {
        format!("{}::{}", module_path!(), T::TYPE).into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let one =
            |word: &T| json_schema!({ "type": "string", "const": word.variant(), "description": word.meaning().trim() });
        let all: Vec<Schema> = T::ALL.iter().map(one).collect();
        json_schema!({ "oneOf": all, "description": T::ABOUT.trim() })
    }
}

/// Returns the schema of a list of words that are written as on the command line, such as the names of commands.
pub(crate) fn describe_names<T: Word>(_: &mut SchemaGenerator) -> Schema {
    let one = |word: &T| json_schema!({ "type": "string", "const": word.name(), "description": word.meaning().trim() });
    let all: Vec<Schema> = T::ALL.iter().map(one).collect();
    json_schema!({ "type": "array", "minItems": 1, "items": { "oneOf": all } })
}

//! Values that a file has as text.

/// Implements reading from text. `FromStr` checks the text, so that a mistake is reported with its own place.
macro_rules! deserialize_from_text {
    ($($name:ident),*) => { $(
        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }
    )* };
}

pub(crate) use deserialize_from_text;

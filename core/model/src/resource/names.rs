//! Enums whose variants have names.

/// Declares an enum by its variants and their names, which the API and the store use.
macro_rules! named_enum {
    ($(#[$note:meta])* pub enum $type:ident { $($(#[$variant_note:meta])* $variant:ident = $name:literal),* $(,)? }) => {
        $(#[$note])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[derive(::serde::Serialize, ::serde::Deserialize, ::schemars::JsonSchema)]
        pub enum $type { $($(#[$variant_note])* #[serde(rename = $name)] $variant),* }

        impl $type {
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }
        }
    };
}
pub(crate) use named_enum;

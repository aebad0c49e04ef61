//! Endpoints: a method and a path, with the types of what is sent and received.

use http::{Method, StatusCode};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Payload;

/// StackStorm's service to which a path belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Service {
    Auth,
    Api,
    Stream,
}

impl Service {
    /// Returns the first segment of the service's paths on the port of all services.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Auth => "auth",
            Self::Api => "api",
            Self::Stream => "stream",
        }
    }
}

/// An operation of the API. A value of the type holds the parameters of its path.
pub trait Endpoint: Send + Sized + 'static {
    const SERVICE: Service;
    const METHOD: Method;
    /// Path below the service's `/v1`, such as `/actions/{ref}`. `{name...}` matches the rest of the path.
    const PATH: &'static str;
    /// Status of a successful response.
    const STATUS: StatusCode;

    /// A struct whose fields are query parameters: strings, integers, booleans, or lists of strings.
    ///
    /// An empty string or optional boolean counts as absent, and an empty integer is an error. With
    /// `#[schemars(extend("allowEmptyValue" = true))]` the string stays, and the integer counts as absent. A list is
    /// separated by commas; with `#[schemars(extend("explode" = true))]` the parameter is repeated instead.
    type Query: Serialize + DeserializeOwned + JsonSchema + Default + Send;
    type Body: Payload;
    type Response: Payload;

    /// Creates the endpoint from the decoded values of the path's parameters, in their order.
    fn from_parameters<'a>(values: impl Iterator<Item = &'a str>) -> Self;

    /// Returns the values of the path's parameters, in their order.
    fn parameters(&self) -> Vec<&str>;
}

/// The query of an endpoint that has no query parameters.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct NoQuery {}

pub(crate) const fn count_parameters(path: &str) -> usize {
    let (mut rest, mut count) = (path.as_bytes(), 0);
    while let [first, others @ ..] = rest {
        count += (*first == b'{') as usize;
        rest = others;
    }
    count
}

/// Declares endpoints. The query, the body and a status other than 200 are optional:
///
/// ```text
/// UpdateRule { id }: Api PUT "/rules/{id}", query: SomeQuery, body: NewRule => Rule;
/// DeleteRule { id }: Api DELETE "/rules/{id}" => Empty, status: NO_CONTENT;
/// ```
macro_rules! endpoints {
    ($(
        $(#[$attribute:meta])*
        $name:ident $({ $($parameter:ident),+ })?: $service:ident $method:ident $path:literal
        $(, query: $query:ty)? $(, body: $body:ty)? => $response:ty $(, status: $status:ident)?;
    )*) => {$(
        $crate::endpoint::endpoints!(@struct $(#[$attribute])* $name $($($parameter)+)?);

        const _: () = assert!(
            $crate::endpoint::count_parameters($path) == <[&str]>::len(&[$($(stringify!($parameter)),+)?]),
            "the endpoint needs one field for each parameter of its path"
        );

        impl $crate::Endpoint for $name {
            const SERVICE: $crate::Service = $crate::Service::$service;
            const METHOD: http::Method = http::Method::$method;
            const PATH: &'static str = $path;
            const STATUS: http::StatusCode = [$(http::StatusCode::$status,)? http::StatusCode::OK][0];

            type Query = $crate::endpoint::endpoints!(@first $($query,)? $crate::NoQuery);
            type Body = $crate::endpoint::endpoints!(@first $($body,)? $crate::Empty);
            type Response = $response;

            fn from_parameters<'a>(_values: impl Iterator<Item = &'a str>) -> Self {
                let mut _values = _values.map(str::to_owned);
                Self { $($($parameter: _values.next().unwrap_or_default()),+)? }
            }

            fn parameters(&self) -> Vec<&str> {
                vec![$($(&self.$parameter),+)?]
            }
        }
    )*};
    (@struct $(#[$attribute:meta])* $name:ident) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy)]
        pub struct $name;
    };
    (@struct $(#[$attribute:meta])* $name:ident $($parameter:ident)+) => {
        $(#[$attribute])*
        #[derive(Debug, Clone)]
        pub struct $name {
            $(pub $parameter: String,)+
        }
    };
    (@first $first:ty $(, $other:ty)?) => { $first };
}
pub(crate) use endpoints;

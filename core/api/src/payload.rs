//! Bodies of requests and responses.

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Form of a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Media {
    Empty,
    Json,
    Text,
    /// Any content type.
    Raw,
    EventStream,
}

/// The body of a request or a response: a type that is sent as JSON, or one of the markers for other content.
pub trait Payload: Send + Sync + 'static {
    const MEDIA: Media;

    /// Returns the schema of a JSON body.
    fn schema(_: &mut SchemaGenerator) -> Option<Schema> {
        None
    }
}

impl<T: Serialize + DeserializeOwned + JsonSchema + Send + Sync + 'static> Payload for T {
    const MEDIA: Media = Media::Json;

    fn schema(generator: &mut SchemaGenerator) -> Option<Schema> {
        Some(generator.subschema_for::<T>())
    }
}

/// No body.
#[derive(Debug, Clone, Copy)]
pub struct Empty;

impl Payload for Empty {
    const MEDIA: Media = Media::Empty;
}

/// Plain text.
#[derive(Debug, Clone)]
pub struct Text(pub String);

impl Payload for Text {
    const MEDIA: Media = Media::Text;
}

/// Content of any type, such as a file or an action's output.
#[derive(Debug, Clone)]
pub struct Raw(pub Vec<u8>);

impl Payload for Raw {
    const MEDIA: Media = Media::Raw;
}

/// Server-sent events.
#[derive(Debug, Clone, Copy)]
pub struct EventStream;

impl Payload for EventStream {
    const MEDIA: Media = Media::EventStream;
}

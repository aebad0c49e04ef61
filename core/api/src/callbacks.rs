//! Callbacks: the URLs that `callback_url()` gives to other systems.

use serde_json::Value;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    /// The body, which may be empty, becomes the signal's data.
    SendCallback { id, token }: Api POST "/callbacks/{id}/{token}", body: Value => Empty, status: NO_CONTENT;
}

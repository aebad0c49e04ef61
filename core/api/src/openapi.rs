//! The OpenAPI document.

use model::Object;

use crate::endpoint::endpoints;

endpoints! {
    GetOpenApi: Api GET "/openapi.json" => Object;
}

//! JSON Schemas of the files that people write. They need no login, because editors fetch them without one, and they say
//! nothing about the installation.

use api::file_schemas::{FileKind, GetFileSchema, ListFileSchemas};
use model::Object;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListFileSchemas, GetFileSchema]
}

impl Handler for ListFileSchemas {
    const SPEC: Spec = Spec::new("List the kinds of files that have a JSON Schema.", RouteAccess::Public);

    async fn handle(self, _: RequestContext) -> Result<Response<Vec<String>>> {
        Response::json(&Vec::from(FileKind::ALL.map(|kind| kind.as_str().to_owned())))
    }
}

impl Handler for GetFileSchema {
    const SPEC: Spec = Spec::new("Get the JSON Schema of a kind of file.", RouteAccess::Public);

    async fn handle(self, _: RequestContext) -> Result<Response<Object>> {
        let kind = self.kind.parse::<FileKind>().map_err(ApiError::not_found)?;
        Response::json(content::file_schemas::cached(kind).as_object().unwrap_or(&Object::new()))
    }
}

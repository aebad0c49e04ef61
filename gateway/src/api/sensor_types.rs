//! Sensor types, and the states of sensors.

use std::collections::HashSet;

use api::sensors::{
    GetSensorOutput, GetSensorState, GetSensorType, ListSensorStates, ListSensorTypes, RestartSensor, SensorLine,
    SensorOutput, SensorReport, SensorStatus, SensorType, UnknownSensorState, UnreportedSensor, UpdateSensorType,
};
use auth::Permission;
use http::StatusCode;
use model::Id;
use store::{Order, Query, StoreExt};

use super::refuse_system_pack;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View,
    find_all,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListSensorTypes,
        GetSensorType,
        GetSensorState,
        ListSensorStates,
        UpdateSensorType,
        RestartSensor,
        GetSensorOutput,
    ]
}

const LIST: ListSpec = ListSpec {
    page_size: None,
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListSensorTypes {
    const SPEC: Spec = Spec::requires("List sensors.", Permission::SensorTypeList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<SensorType>>> {
        let query = Self::query(&ctx)?;
        let filters = [
            (Filter::Boolean("enabled"), &query.enabled),
            (Filter::Text("name"), &query.name),
            (Filter::Text("pack"), &query.pack),
        ];
        let list = List::new(&ctx, &query.list, &filters)?.in_scope(&ctx);
        match &query.trigger {
            None => list.answer(ctx, View::<SensorType, _>::plain()).await,
            Some(trigger) => {
                list.answer_matching(&ctx, |sensor: &SensorType| sensor.trigger_types.contains(trigger)).await
            }
        }
    }
}

impl Handler for GetSensorType {
    const SPEC: Spec = Spec::requires("Get a sensor.", Permission::SensorTypeView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<SensorType>> {
        let sensor = ctx.by_ref::<SensorType>().await?;
        Response::versioned(&sensor.doc, &sensor)
    }
}

impl Handler for GetSensorState {
    const SPEC: Spec = Spec::requires("Get a sensor's state, node and last error.", Permission::SensorTypeView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SensorStatus>> {
        let reference = ctx.by_ref::<SensorType>().await?.doc.reference;
        let id = model::SensorReport::derive_id(&reference);
        Response::json(&match ctx.services().store.read::<model::SensorReport>(id).await? {
            Some(report) => SensorStatus::Reported(report.doc.into()),
            None => SensorStatus::Unreported(UnreportedSensor { reference, state: UnknownSensorState::Unknown }),
        })
    }
}

impl Handler for ListSensorStates {
    const SPEC: Spec = Spec::requires("List the states of all sensors.", Permission::SensorTypeList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<SensorReport>>> {
        let reports = find_all::<model::SensorReport>(&ctx, Query::all().order(Order::Asc("ref"))).await?;
        // A sensor whose pack was removed leaves a last report: that it has stopped.
        let sensors = find_all::<SensorType>(&ctx, ctx.in_visible_packs("pack")).await?;
        let sensors: HashSet<Id> =
            sensors.iter().map(|sensor| model::SensorReport::derive_id(&sensor.reference)).collect();
        let reports = reports.into_iter().filter(|report| sensors.contains(&report.id));
        Response::json(&reports.map(|report| report.doc.into()).collect())
    }
}

impl Handler for UpdateSensorType {
    const SPEC: Spec = Spec::requires("Enable or disable a sensor.", Permission::SensorTypeModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<SensorType>> {
        let body = Self::body(&ctx)?;
        let mut sensor = ctx.check_preconditions(ctx.by_ref::<SensorType>().await?)?;
        refuse_system_pack(&sensor.pack)?;
        sensor.doc.enabled = body.enabled.unwrap_or(false);
        let sensor = ctx.update(sensor).await?;
        Response::versioned(&sensor.doc, &sensor)
    }
}

/// The node that runs the sensor restarts its process.
impl Handler for RestartSensor {
    const SPEC: Spec = Spec::requires("Restart a sensor.", Permission::SensorTypeModify);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SensorType>> {
        let mut sensor = ctx.by_ref::<SensorType>().await?;
        if !sensor.enabled {
            return Err(ApiError::bad_request(format!("Sensor \"{}\" is disabled.", sensor.reference)));
        }
        sensor.doc.restarted_at = Some(ctx.services().now());
        let sensor = ctx.update(sensor).await?;
        tracing::info!(sensor = sensor.reference, user = ctx.identity.user, "a restart of the sensor was requested");
        Ok(Response::json(&sensor.doc)?.status(StatusCode::ACCEPTED))
    }
}

impl Handler for GetSensorOutput {
    const SPEC: Spec = Spec::requires("Get a sensor's recent output.", Permission::SensorTypeView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SensorOutput>> {
        let reference = ctx.by_ref::<SensorType>().await?.doc.reference;
        let latest = Query::eq("ref", reference.as_str()).order(Order::Desc("since"));
        let latest = latest.limit(model::SensorOutput::MAX_DOCUMENTS);
        let found = ctx.services().store.find_all::<model::SensorOutput>(&latest).await?;
        let mut lines: Vec<SensorLine> = found.into_iter().rev().flat_map(|output| output.doc.lines).collect();
        lines.drain(..lines.len().saturating_sub(model::SensorOutput::MAX_LINES));
        Response::json(&SensorOutput { reference, lines })
    }
}

//! Has a runner test the login to a host, and waits for the outcome.

use std::time::Duration;

use api::hosts::{Host, LastLoginTest, LoginTest, TestHost};
use auth::{Permission, Target};
use domain::access::rights::Requester;
use domain::executions::show::view;
use domain::executions::{self, Call};
use domain::hosts::last_tests::LastTests;
use http::StatusCode;
use model::host::login_test::TEST_ACTION;
use model::{Execution, Object};
use serde::Deserialize as _;
use store::StoreExt;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

/// Shorter than the minute after which proxies usually give up.
const TIMEOUT: Duration = Duration::from_secs(50);

/// Returns a host's latest test. The cause may describe the node's ssh configuration, so it needs the right to test.
pub(super) fn last(ctx: &RequestContext, host: &Host, tests: &LastTests) -> Option<LastLoginTest> {
    let test = tests.get(host)?;
    let failure = test.failure.as_ref();
    Some(LastLoginTest {
        at: test.at,
        node: test.node.clone(),
        failed_step: failure.map(|check| check.step),
        cause: failure.filter(|_| super::can_test(ctx, host)).map(|check| check.message.clone()),
    })
}

impl Handler for TestHost {
    const SPEC: Spec =
        Spec::requires("Test the login to a host. Needs host_use or host_maintain.", Permission::HostView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<LoginTest>> {
        let (services, user) = (ctx.services(), ctx.identity.user.as_str());
        let host = domain::hosts::read(services, &self.name).await?;
        if !super::can_test(&ctx, &host) {
            ctx.require(Permission::HostUse, Target::host(&host))?;
        }
        let _slot =
            ctx.gateway.admission.wait(user).ok_or_else(|| ApiError::too_many("Too many requests are waiting.", 5))?;
        let parameters = Object::from_iter([("name".to_owned(), self.name.into())]);
        let call = Call {
            requester: Requester::Route,
            pool: Self::query(&ctx)?.pool,
            ..Call::new(user, TEST_ACTION, parameters)
        };
        let id = executions::request(services, call).await?.id;
        ctx.gateway.hub.wait_for_completion(services, id, TIMEOUT).await;
        let execution =
            services.store.read::<Execution>(id).await?.ok_or_else(|| ApiError::unknown_id(&id.to_string()))?;
        let result = view::result(services, &execution).await?;
        let unfinished = |_| {
            let reason = result["error"].as_str().unwrap_or("Check that a node of the pool has a free slot.");
            ApiError::new(
                StatusCode::CONFLICT,
                format!("The test has no outcome: execution {id} is {}. {reason}", execution.status),
            )
        };
        Response::json(&LoginTest::deserialize(&result["result"]).map_err(unfinished)?)
    }
}

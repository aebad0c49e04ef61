//! HTTP client for the identity provider, with limits on time and size. It follows no redirects: they could make this
//! service send requests to servers that only it can reach.

use std::error::Error;
use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use openidconnect::{ErrorResponse, HttpRequest, HttpResponse, RequestTokenError};
use tls::{Tls, Trust};

use super::SsoError;

const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Debug, Clone)]
pub(super) struct Http {
    client: reqwest::Client,
}

type Sending = Pin<Box<dyn Future<Output = Result<HttpResponse, HttpError>> + Send>>;

/// Error of a request to the provider, with its causes.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct HttpError(String);

impl From<reqwest::Error> for HttpError {
    fn from(error: reqwest::Error) -> Self {
        if let Some(reason) = tls::rejection(&error) {
            return Self(format!("{error}: {reason}"));
        }
        let causes = std::iter::successors(Some(&error as &dyn Error), |&cause| cause.source());
        Self(causes.map(|cause| cause.to_string()).collect::<Vec<_>>().join(": "))
    }
}

impl Http {
    pub(super) fn new(timeout: Duration, ca_file: Option<&Path>) -> Result<Self, Box<dyn Error>> {
        let pem = ca_file.map(std::fs::read).transpose()?;
        let builder = Tls::new(Trust::Machine(pem.as_deref()))?.http_client();
        Ok(Self { client: builder.timeout(timeout).redirect(reqwest::redirect::Policy::none()).build()? })
    }

    /// Returns the client as the function that `openidconnect` expects. The future is boxed because the compiler can't
    /// infer its lifetimes otherwise.
    pub(super) fn as_function(&self) -> impl Fn(HttpRequest) -> Sending + Send + Sync + 'static {
        let http = self.clone();
        move |request| {
            let http = http.clone();
            Box::pin(async move { http.send(request).await })
        }
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let mut answer = self.client.execute(request.try_into()?).await?;
        let mut body = Vec::new();
        while let Some(chunk) = answer.chunk().await? {
            if body.len() + chunk.len() > MAX_RESPONSE_BYTES {
                return Err(HttpError(format!("the answer is larger than {MAX_RESPONSE_BYTES} bytes")));
            }
            body.extend_from_slice(&chunk);
        }
        let (head, _) = ::http::Response::<reqwest::Body>::from(answer).into_parts();
        Ok(HttpResponse::from_parts(head, body))
    }
}

/// Converts the error of a request for tokens: a rejected one is [`SsoError::Refused`], anything else
/// [`SsoError::Unavailable`].
pub(super) fn refusal<T: ErrorResponse>(error: RequestTokenError<HttpError, T>) -> SsoError {
    match error {
        RequestTokenError::ServerResponse(answer) => {
            SsoError::Refused(format!("the provider refused the request: {answer}"))
        }
        RequestTokenError::Request(error) => SsoError::Unavailable(error.to_string()),
        RequestTokenError::Parse(error, _) => SsoError::Unavailable(format!("invalid token response: {error}")),
        RequestTokenError::Other(error) => SsoError::Unavailable(error),
    }
}

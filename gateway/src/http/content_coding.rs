//! Decompression of request bodies, within the limits of uncompressed ones.

use std::io::{self, Read};

use axum::body::Body;
use bytes::{Buf, Bytes};
use flate2::bufread::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use futures::{StreamExt, stream};
use http::StatusCode;
use http::header::CONTENT_ENCODING;

use super::{ApiError, RequestContext, Result, body};

const MAX_CODINGS: usize = 2;
const CHUNK_BYTES: u64 = 64 << 10;
/// HTTP limits the window of Zstandard to 8 MiB.
const ZSTD_WINDOW_BITS: u32 = 23;

/// Returns the body without its `Content-Encoding`. A body that is text instead stays as it is: some senders name a
/// charset in that header, and some proxies decompress without removing it.
pub async fn decode(ctx: &RequestContext) -> Result<Bytes> {
    match decode_all(ctx).await {
        Err(ApiError { status: StatusCode::BAD_REQUEST | StatusCode::UNSUPPORTED_MEDIA_TYPE, .. }) if is_text(ctx) => {
            Ok(ctx.body.clone())
        }
        decoded => decoded,
    }
}

fn is_text(ctx: &RequestContext) -> bool {
    !ctx.body.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
}

fn codings(ctx: &RequestContext) -> Vec<String> {
    let lines = ctx.headers.get_all(CONTENT_ENCODING).iter().filter_map(|line| line.to_str().ok());
    let names = lines.flat_map(|line| line.split(',')).map(|name| name.trim().to_ascii_lowercase());
    names.filter(|name| !matches!(name.as_str(), "" | "identity")).collect()
}

async fn decode_all(ctx: &RequestContext) -> Result<Bytes> {
    let (limits, mut bytes, mut codings) = (&ctx.gateway.options.limits, ctx.body.clone(), codings(ctx));
    if codings.len() > MAX_CODINGS {
        return Err(unsupported());
    }
    while let Some(coding) = codings.pop() {
        let (limit, setting) = ctx.body_limit();
        let setting = format!("{setting}, after decompression");
        let decoded = into_body(decoder(&coding, bytes)?.take(limit as u64 + 1));
        let read = body::read(decoded, limit, &setting, limits.body_timeout);
        bytes = read.await.map_err(|error| match error.status {
            StatusCode::BAD_REQUEST => body::refused(format!("it isn't valid {coding}, as Content-Encoding says")),
            _ => error,
        })?;
    }
    Ok(bytes)
}

fn decoder(coding: &str, bytes: Bytes) -> Result<Box<dyn Read + Send>> {
    Ok(match coding {
        "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(bytes.reader())),
        "deflate" if bytes.first().is_some_and(|header| header & 0x0f == 8) => {
            Box::new(ZlibDecoder::new(bytes.reader()))
        }
        // Some senders leave out the zlib header.
        "deflate" => Box::new(DeflateDecoder::new(bytes.reader())),
        "zstd" => {
            budget::charge(1 << ZSTD_WINDOW_BITS).map_err(body::over)?;
            let mut decoder = zstd::Decoder::with_buffer(bytes.reader()).map_err(ApiError::internal)?;
            decoder.window_log_max(ZSTD_WINDOW_BITS).map_err(ApiError::internal)?;
            Box::new(decoder)
        }
        _ => return Err(unsupported()),
    })
}

/// Returns a body that lets other tasks run between its chunks.
fn into_body(mut decoder: impl Read + Send + 'static) -> Body {
    let chunks = std::iter::from_fn(move || {
        let mut chunk = Vec::new();
        let read = decoder.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk);
        read.map(|size| (size > 0).then_some(chunk)).transpose()
    });
    Body::from_stream(stream::iter(chunks).then(|chunk: io::Result<Vec<u8>>| async move {
        tokio::task::yield_now().await;
        chunk
    }))
}

fn unsupported() -> ApiError {
    ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "Unsupported Content-Encoding: use gzip, deflate or zstd.")
}

//! The forms of a body: JSON or JSON Lines, plain or compressed.

use crate::json::{parse_error, shown};
use crate::reply::Body;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, Method, Request};
use serde_json::value::RawValue;
use std::io::{self, Read};
use vicinal_gate::spend;
use vicinal_types::{Error, Result, limits};

/// The names that are in use for JSON Lines.
const LINES: [&str; 5] = ["x-ndjson", "ndjson", "jsonl", "jsonlines", "x-jsonlines"];

/// A zstd frame may ask for a window of 8 MiB, as over gRPC.
const WINDOW_LOG_MAX: u32 = 23;

/// How a body is compressed.
#[derive(Clone, Copy)]
pub(crate) enum Coding {
    Gzip,
    Zstd,
}

impl Coding {
    pub(crate) fn of(headers: &HeaderMap) -> Result<Option<Self>> {
        let Some(given) = headers.get(CONTENT_ENCODING) else { return Ok(None) };
        match String::from_utf8_lossy(given.as_bytes()).to_lowercase().as_str() {
            "identity" => Ok(None),
            "gzip" | "x-gzip" => Ok(Some(Self::Gzip)),
            "zstd" => Ok(Some(Self::Zstd)),
            other => Err(Error::invalid(format!(
                "a body that is compressed by {:?} is not taken; use gzip or zstd",
                shown(other)
            ))),
        }
    }

    pub(crate) fn reader(self, packed: &[u8]) -> io::Result<Box<dyn Read + '_>> {
        let packed = io::BufReader::new(Watched(packed));
        Ok(match self {
            Self::Gzip => Box::new(flate2::bufread::MultiGzDecoder::new(packed)),
            Self::Zstd => {
                let mut decoder = zstd::Decoder::with_buffer(packed)?;
                decoder.window_log_max(WINDOW_LOG_MAX)?;
                Box::new(decoder)
            }
        })
    }
}

/// Bytes that break off when their request is no longer wanted.
pub(crate) struct Watched<'a>(pub(crate) &'a [u8]);

impl Read for Watched<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        spend(buffer.len()).map_err(io::Error::other)?;
        self.0.read(buffer)
    }
}

/// A browser sends JSON to another origin only after it has asked, unlike forms and plain text.
pub(crate) fn check(request: &Request<Body>, takes_rows: bool) -> Result<()> {
    let (kind, is_empty) =
        (kind(request.headers()), http_body::Body::is_end_stream(request.body()));
    if is_empty && request.method() != Method::POST {
        return Ok(());
    }
    Coding::of(request.headers())?;
    let has_lines = has_lines(request.headers());
    if kind == "application/json" || kind.is_empty() && is_empty || has_lines && takes_rows {
        return Ok(());
    }
    Err(Error::invalid(if has_lines {
        "only insert, upsert and update take JSON Lines; send application/json".to_owned()
    } else if kind.starts_with("application/grpc") {
        "this is the HTTP port; gRPC is served on server.address".to_owned()
    } else if kind == "application/proto" || kind.starts_with("application/connect+") {
        "clients of Connect are answered with JSON only; give Go's the option `connect.WithProtoJSON()`, or use gRPC".to_owned()
    } else {
        format!(
            "the content type is {:?}; send `content-type: application/json`, as curl does with --json",
            shown(&kind)
        )
    }))
}

pub(crate) fn has_lines(headers: &HeaderMap) -> bool {
    kind(headers).strip_prefix("application/").is_some_and(|name| LINES.contains(&name))
}

/// The body that has each line as one of its `rows`.
pub(crate) fn rows_of_lines(text: &[u8]) -> Result<Vec<u8>> {
    let (start, max) = (br#"{"rows":["#, limits::WRITE_ROWS_MAX);
    let mut body = Vec::with_capacity(start.len() + text.len() + 2);
    body.extend(start);
    for (at, row) in serde_json::Deserializer::from_slice(text).into_iter::<&RawValue>().enumerate()
    {
        let row = row.map_err(|error| Error::invalid(parse_error(&error)))?.get();
        spend(row.len())?;
        if at == max {
            return Err(Error::invalid(format!(
                "the body has more than {max} rows, the limit; split the file, or use `vicinal import`"
            )));
        }
        body.extend((at > 0).then_some(b','));
        body.extend(row.as_bytes());
    }
    body.extend(b"]}");
    Ok(body)
}

/// The content type in lower case, without its parameters.
fn kind(headers: &HeaderMap) -> String {
    let kind = String::from_utf8_lossy(headers.get(CONTENT_TYPE).map_or(b"", |of| of.as_ref()));
    kind.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

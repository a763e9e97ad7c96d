//! What a request is answered with: one JSON text, or a line for each message of a stream.

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue};
use http_body_util::Full;
use serde::Serialize;
use std::io::Write as _;
use tokio::runtime::{Handle, RuntimeFlavor};
use vicinal_gate::LONG_BYTES;
use vicinal_service::{Answers, Boxed};

/// The body of a request or of an answer.
pub type Body = tonic::body::Body;

/// An answer of this door.
pub type Response = http::Response<Body>;

/// A shorter answer fits a packet anyway.
const COMPRESSED_BYTES_MIN: usize = 1_024;

/// The work that answers a request.
pub(crate) type Work = Boxed<'static, vicinal_types::Result<Reply>>;

pub(crate) enum Reply {
    Json {
        text: Bytes,
        /// Vectors hardly shrink, so an answer with them is not compressed.
        has_vectors: bool,
    },
    /// An answer with a status or headers of its own.
    Whole(Response),
    Lines(Answers<Vec<u8>>),
}

impl Reply {
    pub(crate) fn of(answer: &impl Serialize) -> Self {
        Self::Json { text: to_json(answer).into(), has_vectors: false }
    }
}

/// The JSON of an answer. It ends its line, so that a shell's prompt gets its own.
pub(crate) fn to_json(answer: &impl Serialize) -> Vec<u8> {
    let mut text = Vec::with_capacity(512);
    serde_json::to_writer(&mut text, answer).expect("the keys of answers are texts");
    text.push(b'\n');
    text
}

pub(crate) fn json(text: impl Into<Bytes>) -> Response {
    typed("application/json", Body::new(Full::new(text.into())))
}

pub(crate) fn typed(kind: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

/// An answer with a text, by gzip if that is accepted and worth it.
pub(crate) fn compressed(kind: &'static str, text: Bytes, accepts_gzip: bool) -> Response {
    if !accepts_gzip || text.len() < COMPRESSED_BYTES_MIN {
        return typed(kind, Body::new(Full::new(text)));
    }
    let packed = aside(text.len(), || {
        let mut encoder = GzEncoder::new(Vec::with_capacity(text.len() / 2), Compression::fast());
        encoder.write_all(&text).and_then(|()| encoder.finish()).expect("a Vec takes all bytes")
    });
    let mut response = typed(kind, Body::new(Full::new(Bytes::from(packed))));
    response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    response
}

pub(crate) fn accepts_gzip(headers: &HeaderMap) -> bool {
    let lists = headers.get_all(ACCEPT_ENCODING).into_iter().filter_map(|list| list.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let weight = weight.split_once('=').and_then(|(_, weight)| weight.trim().parse().ok());
        name.trim().eq_ignore_ascii_case("gzip") && weight.is_none_or(|weight: f32| weight > 0.0)
    })
}

/// Runs work on so many bytes. If they are many, another thread takes over this one's requests.
pub(crate) fn aside<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes >= LONG_BYTES && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        return tokio::task::block_in_place(work);
    }
    work()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gzip_is_accepted_in_any_spelling_unless_its_weight_is_zero() {
        let check = |list, expected| {
            let headers = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(list))]);
            assert_eq!(accepts_gzip(&headers), expected, "{list}");
        };
        check("br, GZIP", true);
        check("gzip ; q=0.5, zstd", true);
        check("gzip;q=0.0", false);
        check("deflate, x-gzipped", false);
    }
}

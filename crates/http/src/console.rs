//! The console's files, which the program holds.

use crate::reply::{self, Body, Response};
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETAG, IF_NONE_MATCH, LOCATION};
use http::{HeaderMap, HeaderValue, StatusCode};
use sha2::{Digest as _, Sha256};
use std::sync::LazyLock;

/// The path below `console/`, the content type and the bytes of each file.
const FILES: &[(&str, &str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/console.rs"));

const POLICY: &str =
    "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'";

/// Changes with any file, so that a browser drops them all after an upgrade.
static TAG: LazyLock<HeaderValue> = LazyLock::new(|| {
    let hash = FILES.iter().fold(Sha256::new(), |hash, file| hash.chain_update(file.2)).finalize();
    let digits: String = hash[..8].iter().map(|byte| format!("{byte:02x}")).collect();
    HeaderValue::try_from(format!("W/\"{digits}\"")).expect("digits fit a header")
});

/// Answers a GET of a path. None if it is not one of the console.
pub(crate) fn page(path: &str, headers: &HeaderMap) -> Option<Response> {
    if matches!(path, "/" | "/console") {
        let mut response = empty(StatusCode::FOUND);
        // Relative, so that it also holds below a proxy's prefix.
        response.headers_mut().insert(LOCATION, HeaderValue::from_static("console/"));
        return Some(response);
    }
    let name = path.strip_prefix("/console/")?;
    let name = if name.is_empty() { "index.html" } else { name };
    let (_, kind, bytes) = FILES.iter().find(|file| file.0 == name)?;
    let mut response = if headers.get(IF_NONE_MATCH) == Some(&TAG) {
        empty(StatusCode::NOT_MODIFIED)
    } else {
        reply::compressed(kind, Bytes::from_static(bytes), reply::accepts_gzip(headers))
    };
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert(ETAG, TAG.clone());
    Some(response)
}

fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn console_stays_below_260_kb() {
        let bytes: usize = FILES.iter().map(|file| file.2.len()).sum();
        assert!(bytes < 260_000, "{bytes} bytes");
        assert!(page("/console/", &HeaderMap::new()).is_some());
    }
}

//! The console's files, which the program holds.

use crate::reply::{self, Body, Response};
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, COOKIE, ETAG, IF_NONE_MATCH, LOCATION};
use http::{HeaderMap, HeaderValue, StatusCode};
use sha2::{Digest as _, Sha256};
use std::sync::LazyLock;

/// The path below `console/`, the content type and the bytes of each file.
const FILES: &[(&str, &str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/console.rs"));

const TEXT: &str = "text/plain; charset=utf-8";

/// The pages of the manual that the console shows. They are few, since a change of one builds the
/// program again.
const MANUAL: &[(&str, &str, &[u8])] = &[
    ("manual/console.md", TEXT, include_bytes!("../../../docs/console.md")),
    ("manual/collections.md", TEXT, include_bytes!("../../../docs/collections.md")),
    ("manual/filters.md", TEXT, include_bytes!("../../../docs/filters.md")),
    ("manual/words.md", TEXT, include_bytes!("../../../docs/words.md")),
    ("manual/backups.md", TEXT, include_bytes!("../../../docs/backups.md")),
];

/// Begins the cookie that lists where the user has allowed pictures from, with `|` between them.
const PICTURES: &str = "vicinal-pictures=";

const POLICY: &str =
    "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'";

/// Changes with any file, so that a browser drops them all after an upgrade.
static TAG: LazyLock<HeaderValue> = LazyLock::new(|| {
    let files = FILES.iter().chain(MANUAL);
    let hash = files.fold(Sha256::new(), |hash, file| hash.chain_update(file.2)).finalize();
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
    let (_, kind, bytes) = FILES.iter().chain(MANUAL).find(|file| file.0 == name)?;
    let mut response = if headers.get(IF_NONE_MATCH) == Some(&TAG) {
        empty(StatusCode::NOT_MODIFIED)
    } else {
        reply::compressed(kind, Bytes::from_static(bytes), reply::accepts_gzip(headers))
    };
    let policy = policy(headers);
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, policy);
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert(ETAG, TAG.clone());
    Some(response)
}

/// The policy for one browser. Its cookie can add sources of pictures, and nothing else.
fn policy(headers: &HeaderMap) -> HeaderValue {
    let lines = headers.get_all(COOKIE).iter();
    let lines: Vec<_> = lines.map(|line| String::from_utf8_lossy(line.as_bytes())).collect();
    let cookies = lines.iter().flat_map(|line| line.split(';'));
    let lists = cookies.filter_map(|cookie| cookie.trim().strip_prefix(PICTURES));
    let sources: Vec<&str> =
        lists.flat_map(|list| list.split('|')).filter(|text| is_source(text)).collect();
    if sources.is_empty() {
        return HeaderValue::from_static(POLICY);
    }
    HeaderValue::try_from(format!("{POLICY}; img-src 'self' {}", sources.join(" ")))
        .expect("sources are plain ASCII")
}

/// Whether this is one origin, all sites with TLS, or the pictures that values hold themselves.
fn is_source(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-:".contains(&byte);
    let host = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    matches!(text, "https:" | "data:")
        || host.is_some_and(|host| !host.is_empty() && host.bytes().all(is_plain))
}

fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Most pages load on demand. The flows in a browser bound what the first one loads.
    #[test]
    fn console_stays_below_520_kb() {
        let bytes: usize = FILES.iter().map(|file| file.2.len()).sum();
        assert!(bytes < 520_000, "{bytes} bytes");
        assert!(page("/console/", &HeaderMap::new()).is_some());
    }
}

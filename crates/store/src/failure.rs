//! What an error of `object_store` means, and how it is told.
//!
//! The library keeps the HTTP status and the store's code to itself, so they are read from its text.
//! That text has the URL and the whole body of an answer, in which S3 repeats the session token. It
//! never leaves this file.

use std::error::Error;
use std::io;
use vicinal_types::ErrorKind;

/// How the errors of a file of credentials begin.
pub(crate) const NO_KEYS: &str = "the server has no keys";

/// What stands before the status of a refusal, and before the body of one that came as a success.
const STATUS: &str = "non-2xx status code: ";
const RESPONSE: &str = "returned error response: ";

/// The longest code of a store, and the longest cause that a message keeps.
const CODE_BYTES_MAX: usize = 64;
const CAUSE_CHARS_MAX: usize = 300;

const ARCHIVED: &str =
    "the object is archived; restore it, and let no lifecycle rule archive others";
const NO_CREDENTIALS: &str =
    "the server's environment has no credentials, and the machine's metadata service gives none";
const GOOGLE_TYPES: &str = "Google's credentials of type external_account or impersonated_service_account are not supported; give the key of a service account, or none on Google's machines";

/// Words in an error's text, each with the kind that they decide. The first that is found counts.
const KINDS: [(&str, ErrorKind); 16] = [
    ("NoSuchBucket", ErrorKind::Denied),
    ("ContainerNotFound", ErrorKind::Denied),
    ("BlobArchived", ErrorKind::Denied),
    ("ExpiredToken", ErrorKind::Denied),
    ("InvalidToken", ErrorKind::Denied),
    (NO_KEYS, ErrorKind::Denied),
    ("NoSuchUpload", ErrorKind::Unavailable),
    ("Wanted range starting at", ErrorKind::Corrupt),
    ("status code: 416", ErrorKind::Corrupt),
    ("status code: 507", ErrorKind::Exhausted),
    ("QuotaExceeded", ErrorKind::Exhausted),
    ("status code: 401", ErrorKind::Denied),
    ("status code: 403", ErrorKind::Denied),
    ("AuthorizationHeaderMalformed", ErrorKind::Denied),
    ("incorrectly configured region", ErrorKind::Denied),
    ("URL scheme is not allowed", ErrorKind::Denied),
];

/// Words in an error's text, each with the way out.
const WAYS_OUT: [(&str, &str); 10] = [
    ("expected `service_account` or `authorized_user`", GOOGLE_TYPES),
    ("missing field `private_key`", GOOGLE_TYPES),
    ("InvalidObjectState", ARCHIVED),
    ("BlobArchived", ARCHIVED),
    ("ExpiredToken", "the server's credentials have expired; renew them"),
    ("/latest/api/token", NO_CREDENTIALS),
    ("/computeMetadata/", NO_CREDENTIALS),
    ("/metadata/identity/", NO_CREDENTIALS),
    (
        "No CA certificates",
        "install the package ca-certificates on the server, or set SSL_CERT_FILE in its environment",
    ),
    (
        "URL scheme is not allowed",
        "for http://, set AWS_ALLOW_HTTP=true (GOOGLE_ALLOW_HTTP, AZURE_ALLOW_HTTP) in the server's environment",
    ),
];

/// What anybody may learn of an error: the status and the store's code, or else its deepest cause.
/// Adds the way out where it is known.
pub(crate) fn reason(error: &object_store::Error) -> String {
    let text = text(error);
    let reason = refusal(&text).unwrap_or_else(|| {
        let cause = causes(error).last().map_or_else(|| error.to_string(), ToString::to_string);
        // Names of hosts are quoted.
        let words = cause.split_whitespace().filter(|of| !of.contains("://") && !of.contains('"'));
        Vec::from_iter(words).join(" ").chars().take(CAUSE_CHARS_MAX).collect()
    });
    match WAYS_OUT.iter().find(|(words, _)| text.contains(words)) {
        Some((_, way_out)) => format!("{reason}; {way_out}"),
        None => reason,
    }
}

/// The same with the request's method and URL, for the log. A query may hold a signature.
pub(crate) fn details(error: &object_store::Error) -> String {
    let text = text(error);
    let request = text.split_once("Error performing ").and_then(|(_, rest)| {
        let (_, rest) = rest.rsplit_once("Error performing ").unwrap_or(("", rest));
        let (method, rest) = rest.split_once(' ')?;
        let mut url = url::Url::parse(rest.split([' ', '?']).next()?).ok()?;
        url.set_password(None).ok()?;
        Some(format!("{method} {url}: "))
    });
    request.unwrap_or_default() + &reason(error)
}

/// An error's whole message, with the causes that it omits.
fn text(error: &object_store::Error) -> String {
    let mut text = error.to_string().trim_end().to_owned();
    for cause in causes(error).map(ToString::to_string) {
        if !text.contains(cause.trim_end()) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

/// The status and the code of an answer, if there was one.
fn refusal(text: &str) -> Option<String> {
    let with_status = text.split_once(STATUS).and_then(|(_, rest)| Some((rest.get(..3)?, rest)));
    let (status, body) = with_status.or_else(|| Some(("200", text.split_once(RESPONSE)?.1)))?;
    let code = body.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>"));
    let is_word = |code: &&str| {
        code.len() <= CODE_BYTES_MAX && code.bytes().all(|of| of.is_ascii_alphanumeric())
    };
    let code = code.map(|(code, _)| code).filter(is_word).unwrap_or_default();
    Some(format!("it answers {status} {code}").trim_end().to_owned())
}

/// The kind of an error, as the trait `Objects` defines the kinds.
pub(crate) fn kind(error: &object_store::Error) -> ErrorKind {
    use io::ErrorKind::{PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    let reason = text(error);
    let of_system = causes(error).find_map(|cause| cause.downcast_ref()).map(io::Error::kind);
    // Only a directory's errors are the file system's. A firewall may deny a connection, too.
    let of_files = of_system.filter(|_| !reason.contains("Error performing"));
    if let Some((_, kind)) = KINDS.iter().find(|(words, _)| reason.contains(words)) {
        *kind
    } else if matches!(error, object_store::Error::NotFound { .. }) {
        ErrorKind::NotFound
    } else if matches!(of_files, Some(StorageFull | QuotaExceeded)) {
        ErrorKind::Exhausted
    } else if matches!(of_files, Some(PermissionDenied | ReadOnlyFilesystem)) {
        ErrorKind::Denied
    } else {
        ErrorKind::Unavailable
    }
}

/// Whether a request to a bucket has run out of time.
#[cfg(feature = "s3")]
pub(crate) fn is_late(error: &object_store::Error) -> bool {
    use object_store::client::{HttpError, HttpErrorKind};
    let mut kinds = causes(error).filter_map(|cause| cause.downcast_ref()).map(HttpError::kind);
    kinds.any(|kind| kind == HttpErrorKind::Timeout)
}

/// Whether a request to a bucket has run out of time. This build makes none.
#[cfg(not(feature = "s3"))]
pub(crate) fn is_late(_: &object_store::Error) -> bool {
    false
}

fn causes(error: &object_store::Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    std::iter::successors(error.source(), |cause| (*cause).source())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_told_from_one_that_refuses_or_fails() {
        let kind_of = |kind: io::ErrorKind| {
            let source = Box::new(io::Error::from(kind));
            super::kind(&object_store::Error::Generic { store: "LocalFileSystem", source })
        };
        assert_eq!(kind_of(io::ErrorKind::StorageFull), ErrorKind::Exhausted);
        assert_eq!(kind_of(io::ErrorKind::ReadOnlyFilesystem), ErrorKind::Denied);
        assert_eq!(kind_of(io::ErrorKind::StaleNetworkFileHandle), ErrorKind::Unavailable);
    }

    #[cfg(feature = "s3")]
    #[test]
    fn errors_name_their_causes_and_tell_a_slow_link() {
        use object_store::client::{HttpError, HttpErrorKind};
        let failed = |kind| {
            let cause = HttpError::new(kind, io::Error::other("no route to the store"));
            object_store::Error::Generic { store: "S3", source: Box::new(cause) }
        };
        let late = failed(HttpErrorKind::Timeout);
        assert!(reason(&late).contains("no route to the store"), "{}", reason(&late));
        assert!(is_late(&late) && !is_late(&failed(HttpErrorKind::Connect)));
    }
}

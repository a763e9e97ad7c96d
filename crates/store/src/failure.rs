//! What an error of `object_store` means, and how it is told.
//!
//! The library keeps the HTTP status and the store's code to itself, so they are read from its text.

use std::error::Error;
use std::io;
use vicinal_types::ErrorKind;

/// Words in an error's text, each with the kind that they decide. The first that is found counts.
const KINDS: [(&str, ErrorKind); 11] = [
    ("NoSuchBucket", ErrorKind::Denied),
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
const WAYS_OUT: [(&str, &str); 2] = [
    (
        "No CA certificates",
        "install the package ca-certificates on the server, or set SSL_CERT_FILE in its environment",
    ),
    (
        "URL scheme is not allowed",
        "for http://, set AWS_ALLOW_HTTP=true in the server's environment",
    ),
];

/// A store's error message, with the causes that it omits. Adds the way out where it is known.
pub(crate) fn reason(error: &object_store::Error) -> String {
    let mut reason = error.to_string().trim_end().to_owned();
    for cause in causes(error) {
        let text = cause.to_string();
        if !reason.contains(text.trim_end()) {
            reason = format!("{reason}: {text}");
        }
    }
    match WAYS_OUT.iter().find(|(words, _)| reason.contains(words)) {
        Some((_, way_out)) => format!("{reason}; {way_out}"),
        None => reason,
    }
}

/// The kind of an error, as the trait `Objects` defines the kinds.
pub(crate) fn kind(error: &object_store::Error) -> ErrorKind {
    use io::ErrorKind::{PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    let reason = reason(error);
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

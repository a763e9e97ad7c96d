//! Failures as the exceptions of `vicinal.errors`.

use pyo3::prelude::*;
use vicinal_client::{Error, Failed};

/// Returns the exception for a failed call.
pub(crate) fn failed(py: Python<'_>, failure: &Failed) -> PyErr {
    let retry_after_s = failure.retry_after.map(|wait| wait.as_secs_f64());
    let arguments = (
        i32::from(failure.error.code()),
        failure.to_string(),
        retry_after_s,
        failure.earliest_us,
        failure.reason.name(),
        failure.may_be_applied,
    );
    py.import("vicinal.errors")
        .and_then(|errors| errors.call_method1("from_code", arguments))
        .map_or_else(|error| error, PyErr::from_value)
}

/// Returns the exception for a request that cannot be sent.
pub(crate) fn invalid(py: Python<'_>, reason: String) -> PyErr {
    failed(py, &Error::Invalid(reason).into())
}

"""The exceptions of the client, one class for each kind of failure."""


class Error(Exception):
    """A failed call. If the server refused it, the text is the server's."""

    reason: str = "OTHER"
    """A stable name for the cause, such as `OVERLOADED`. It is `OTHER` if the class says all."""

    may_be_applied: bool = False
    """Whether a write may have taken effect, or still may, also in part. Ignore it for a read."""

    retry_after: float | None = None
    """Seconds after which the call may succeed, if the server said so."""


class InvalidArgument(Error, ValueError):
    """The request is wrong. Repeating it cannot succeed."""


class OutOfReach(InvalidArgument):
    """A cursor or a moment lies before the past that the server has, or in another history."""

    earliest_us: int = 0
    """The earliest time in reach, in microseconds since 1970."""


class NotFound(Error, LookupError):
    """There is no such collection, alias, column or snapshot."""


class AlreadyExists(Error):
    """The name is taken."""


class Conflict(Error):
    """Something changed meanwhile. Read it again, then decide."""


class ResourceExhausted(Error):
    """A limit was reached. Ask for less, or wait for `retry_after`."""


class Unavailable(Error, ConnectionError):
    """The server cannot be reached, or cannot serve now."""


class DeadlineExceeded(Error, TimeoutError):
    """The answer did not come in time. A write may still happen."""


class Cancelled(Error):
    """The request was given up before it was done."""


class DataLoss(Error):
    """Stored data is damaged."""


class Unauthenticated(Error):
    """The credentials are missing or wrong."""


class PermissionDenied(Error):
    """The credentials lack the right to do this."""


class Unimplemented(Error):
    """The server is too old for this method."""


class Internal(Error):
    """A bug in the server or the client."""


TOO_LARGE_FOR_PROXY = (
    "a proxy refuses the request as too large, with the status 413; raise its limit, which is "
    "`client_max_body_size` in nginx, or send less at once"
)
# How the refusals of a request for its size begin: a proxy's, and those of the server's two ports.
_TOO_LARGE = (
    TOO_LARGE_FOR_PROXY,
    "the request's message is longer than",
    "the body is longer than",
)

_BY_CODE: dict[int, type[Error]] = {
    1: Cancelled,
    3: InvalidArgument,
    4: DeadlineExceeded,
    5: NotFound,
    6: AlreadyExists,
    7: PermissionDenied,
    8: ResourceExhausted,
    9: Conflict,
    10: Conflict,
    11: InvalidArgument,
    12: Unimplemented,
    14: Unavailable,
    15: DataLoss,
    16: Unauthenticated,
}


def from_code(
    code: int,
    message: str,
    retry_after: float | None = None,
    earliest_us: int | None = None,
    reason: str = "OTHER",
    may_be_applied: bool = False,
) -> Error:
    """Returns the exception for a gRPC status code."""
    error = _BY_CODE.get(code, Internal)(message)
    if earliest_us is not None:
        error = OutOfReach(message)
        error.earliest_us = earliest_us
    error.retry_after = retry_after
    error.reason = reason
    error.may_be_applied = may_be_applied
    return error


def is_too_large(error: Error) -> bool:
    """Whether a request was refused for its size, so that its halves may be sent.

    That holds also with `may_be_applied`. Such a refusal often breaks the connection of an earlier
    attempt, which had the same size.
    """
    return isinstance(error, ResourceExhausted) and str(error).startswith(_TOO_LARGE)

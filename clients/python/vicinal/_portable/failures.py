"""Failed attempts, and what the answers of the HTTP port say about them."""

import base64
import json
import re
from collections.abc import Mapping

from .. import errors
from ..types import Message

# In the order of gRPC's numbers.
_CODES = (
    *("ok", "canceled", "unknown", "invalid_argument", "deadline_exceeded", "not_found"),
    *("already_exists", "permission_denied", "resource_exhausted", "failed_precondition"),
    *("aborted", "out_of_range", "unimplemented", "internal", "unavailable", "data_loss"),
    "unauthenticated",
)
_PROXY_CODES = {
    401: "unauthenticated",
    403: "permission_denied",
    404: "unimplemented",
    **dict.fromkeys([413, 429], "resource_exhausted"),
    **dict.fromkeys([502, 503, 504], "unavailable"),
}
REASONS = (
    *("OTHER", "OVERLOADED", "BUSY", "RATE_LIMITED", "QUOTA_EXCEEDED", "MEMORY_FULL", "DISK_FULL"),
    *("MODEL_FAILED", "OUT_OF_REACH", "HISTORY_OFF", "STANDBY"),
)

# A server that sends no fields names a limit by these phrases. The first match counts.
_LIMIT_PHRASES = {
    "the server is overloaded": "OVERLOADED",
    "has used up its quota": "RATE_LIMITED",
    "its quota is": "QUOTA_EXCEEDED",
    "memory.limit_bytes": "MEMORY_FULL",
    "storage.disk_reserve_bytes": "DISK_FULL",
    "try again": "BUSY",
}
# Its refusal has one of these codes or phrases unless nothing was changed.
_INTERRUPTIONS = ("deadline_exceeded", "canceled", "internal", "unknown", "data_loss")
_DOUBT = re.compile("may still happen|the write is applied|and was applied in|may have their part")


class Failure(Exception):
    """The end of one attempt. `is_refusal` says that the text is a server's."""

    def __init__(
        self, code: str, text: str, *, is_refusal: bool = False, may_be_applied: bool = False
    ) -> None:
        super().__init__(text)
        self.code, self.text = code, text
        self.is_refusal, self.may_be_applied = is_refusal, may_be_applied
        self.reason = "OTHER"
        self.retry_after: float | None = None
        self.earliest_us: int | None = None
        self.headers: Mapping[str, str] = {}

    def add_doubt(self) -> None:
        if not _DOUBT.search(self.text):
            self.text += "; an attempt of this write may have been applied"

    def error(self) -> errors.Error:
        number = _CODES.index(self.code if self.code in _CODES else "unknown")
        return errors.from_code(
            number, self.text, self.retry_after, self.earliest_us, self.reason, self.may_be_applied
        )


def parse(address: str, status: int, headers: Mapping[str, str], body: bytes) -> Message:
    """Returns an answer or a line of one, or raises the failure that it tells of."""
    try:
        found: Message = {**json.loads(body)}
        if status == 200 and not isinstance(found.get("error"), dict):
            return found
        failure = _refusal(found["error"] if status == 200 else found)
    except (ValueError, TypeError, LookupError):
        said = " ".join(body[:200].decode(errors="replace").split())
        text = f"{address} answered {status}, but not as Vicinal does: {said}"
        if 300 <= status < 400:
            text = f"{address} redirects to {headers.get('location')}; give the final address"
        elif status == 413:
            text = errors.TOO_LARGE_FOR_PROXY
        code = _PROXY_CODES.get(status, "unknown")
        failure = Failure(code, text, may_be_applied=not 300 <= status < 500)
        if headers.get("retry-after", "").isdecimal() and status in (429, 503):
            failure.retry_after = float(headers["retry-after"])
    failure.headers = headers
    raise failure


def _refusal(found: Message) -> Failure:
    text = found["message"] or found["code"]
    failure = Failure(found["code"], text, is_refusal=True)
    if "reason" in found:
        failure.reason = found["reason"] if found["reason"] in REASONS else "OTHER"
        failure.may_be_applied = found["may_be_applied"]
    else:
        failure.reason = _reason_by_phrases(failure.code, text)
        failure.may_be_applied = failure.code in _INTERRUPTIONS or bool(_DOUBT.search(text))
    if "earliest_us" in found:
        failure.reason = "OUT_OF_REACH"
        failure.earliest_us = int(found["earliest_us"])
    for detail in found["details"]:
        # The header `Retry-After` has only whole seconds.
        if detail["type"] == "google.rpc.RetryInfo":
            failure.retry_after = _seconds(base64.b64decode(detail["value"] + "==")[2:])
    return failure


def _reason_by_phrases(code: str, text: str) -> str:
    if code in ("resource_exhausted", "unavailable") and text.startswith("model `"):
        return "MODEL_FAILED"
    if code == "resource_exhausted":
        return next((name for phrase, name in _LIMIT_PHRASES.items() if phrase in text), "OTHER")
    if code == "invalid_argument" and "history.keep_s is 0" in text:
        return "HISTORY_OFF"
    return "OTHER"


def _seconds(duration: bytes) -> float:
    """Reads protobuf's Duration: the tag 8 with seconds and the tag 16 with nanoseconds, as varints."""
    total = 0.0
    for tag, digits in re.findall(rb"([\x08\x10])([\x80-\xff]*[\0-\x7f])", duration):
        number = sum((digit & 127) << 7 * place for place, digit in enumerate(digits))
        total += number if tag == b"\x08" else number / 1e9
    return total

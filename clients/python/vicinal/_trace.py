"""The trace that calls belong to."""

import contextlib
import sys
from collections.abc import Generator
from contextvars import ContextVar

_given: ContextVar[str | None] = ContextVar("vicinal_traceparent", default=None)


@contextlib.contextmanager
def trace(traceparent: str | None) -> Generator[None, None, None]:
    """Makes the calls in a `with` block part of a trace, given as a W3C `traceparent` header.

    It holds for this thread or asyncio task. A call raises `InvalidArgument` if the text is no
    such header. Outside a block, and with None, calls belong to OpenTelemetry's current span if
    that package is imported.
    """
    before = _given.set(traceparent)
    try:
        yield
    finally:
        _given.reset(before)


def current_traceparent() -> str | None:
    given = _given.get()
    if given is not None:
        return given
    # Nobody has a span without it, and importing it would slow down every program. The function
    # is also missing while another thread imports it.
    current_span = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    if current_span is None:
        return None
    span = current_span().get_span_context()
    if not span.is_valid:
        return None
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"

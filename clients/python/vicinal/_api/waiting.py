"""Loads wait for as long as a model of the server asks."""

from collections.abc import Awaitable

from .._channel import Channel
from .._progress import Meter
from ..errors import Error, ResourceExhausted
from ..types import Message


async def call_patiently(
    channel: Channel,
    method: str,
    request: Message,
    meter: Meter,
    begun: Awaitable[Message] | None = None,
) -> Message:
    """Makes a call, unless it has `begun`. Repeats it while a model limits its rate."""
    is_in_doubt = False
    while True:
        try:
            answer: Message = await (begun or channel.call(method, request))
        except Error as error:
            is_in_doubt |= error.may_be_applied
            error.may_be_applied = is_in_doubt
            is_limited = isinstance(error, ResourceExhausted) and error.reason == "MODEL_FAILED"
            wait = error.retry_after if is_limited else None
            if wait is None or not channel.settings.retries:
                raise
        else:
            return answer
        meter.show_wait(wait)
        await channel.sleep(wait)
        begun = None

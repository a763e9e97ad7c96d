"""The models of a server, and whether it has them and what came with them."""

import contextlib

from .._data.schema import Schema
from .._data.values import from_message
from .._progress import Meter
from ..errors import InvalidArgument, NotFound, PermissionDenied, Unimplemented
from ..types import Embedded, Message, Progress, Refused
from .handles import CollectionHandle, DatabaseHandle, Remote, channel_of, remote_of
from .waiting import call_patiently

_TOO_OLD = (
    "the server is too old for models, `MultiVector`, `dimensions`, `typos` and `prefix`; "
    "upgrade it"
)


async def list_models(self: DatabaseHandle, collection: str | None = None) -> list[Message]:
    """Returns the server's models that this collection may use, or any in the database."""
    answer = await Remote(channel_of(self), collection or "").call("Collections/ListModels", {})
    models: list[Message] = answer["models"]
    return models


async def embed(
    self: CollectionHandle,
    column: str | None = None,
    *,
    skip_refused: bool = False,
    progress: Progress = None,
) -> Embedded:
    """Has the server embed the rows that lack a vector in a column with a `ServerModel`.

    It has no time limit. If it is interrupted, run it again.

    column: by default the only nullable one with a model.
    skip_refused: pass over the rows whose texts the model refuses.
    """
    remote = remote_of(self)
    channel = remote.channel.for_long_call()
    request = remote.fields | {"column": column, "skip_refused": skip_refused}
    embedded = blank = changed = 0
    refused: list[Refused] = []
    with Meter(progress, self.name, "rows") as meter:
        while True:
            answer = await call_patiently(channel, "Rows/Embed", request, meter)
            embedded, blank = embedded + answer["embedded"], blank + answer["blank"]
            changed += answer["changed"]
            refused += [
                Refused(from_message(it["id"], None), from_message(it["key"], None), it["reason"])
                for it in answer["refused"]
            ]
            meter.show(embedded, None)
            if not answer["next"]:
                return Embedded(embedded, blank, changed, refused)
            request["cursor"] = answer["next"]


def is_later(vector: Message) -> bool:
    """Whether an older server would declare a dense column in another way."""
    index: Message = vector.get("index") or {}
    return bool(vector.get("embed") or index.get("dimensions"))


def later_columns(schema: Schema) -> set[str]:
    return {*schema.multi, *(name for name, it in schema.vectors.items() if is_later(it))}


async def check_server(remote: Remote) -> None:
    try:
        with contextlib.suppress(InvalidArgument, NotFound, PermissionDenied):
            await remote.call("Collections/ListModels", {})
    except Unimplemented:
        raise Unimplemented(_TOO_OLD) from None
    remote.channel.is_probed = True


async def check_kept(remote: Remote, wanted: set[str]) -> None:
    """During a cluster's upgrade, an older node than the checked one may take the declaration."""
    if lost := wanted - later_columns(await remote.fresh_schema()):
        name = remote.fields["collection"]
        raise Unimplemented(f"`{name}` lacks what was declared of `{min(lost)}`: {_TOO_OLD}")

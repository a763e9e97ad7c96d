"""Whether a server knows the fields that an older one would ignore."""

import contextlib

from ..errors import InvalidArgument, NotFound, PermissionDenied, Unimplemented
from .handles import Remote

_LEVEL = 16


async def check_level(remote: Remote) -> None:
    if remote.channel.feature_level >= _LEVEL:
        return
    try:
        # The call itself will say what is wrong with the collection or the caller.
        with contextlib.suppress(Unimplemented):
            answer = await remote.call("Collections/ListModels", {})
            remote.channel.feature_level = answer["feature_level"]
    except (InvalidArgument, NotFound, PermissionDenied):
        return
    if remote.channel.feature_level < _LEVEL:
        raise Unimplemented(
            "the server is too old for totals, facets, orders, snippets, reranking, `replace`, "
            "lists of words and models of several columns; upgrade it"
        )

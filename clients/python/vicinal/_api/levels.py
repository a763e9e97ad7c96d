"""Whether a server knows the fields that an older one would ignore."""

import contextlib

from ..errors import InvalidArgument, NotFound, PermissionDenied, Unimplemented
from .handles import Remote

_LACKING = {
    16: "totals, facets, orders, snippets, reranking, `replace`, "
    "lists of words and models of several columns",
    18: "`count_groups` and `min_max`",
}


async def check_level(remote: Remote, level: int = 16) -> None:
    if remote.channel.feature_level >= level:
        return
    try:
        # The call itself will say what is wrong with the collection or the caller.
        with contextlib.suppress(Unimplemented):
            answer = await remote.call("Collections/ListModels", {})
            remote.channel.feature_level = answer["feature_level"]
    except (InvalidArgument, NotFound, PermissionDenied):
        return
    if remote.channel.feature_level < level:
        raise Unimplemented(f"the server is too old for {_LACKING[level]}; upgrade it")

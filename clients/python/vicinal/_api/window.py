"""Counts tokens by a model that the server runs, as `vicinal import` does.

A request for each sentence would be slow. So a text is cut with 0 for every count that is not known,
the server is asked for all of those, and the text is cut again until none is missing.
"""

from __future__ import annotations

from .._data.documents import TOKENS_DEFAULT
from ..errors import InvalidArgument
from ..types import Message
from .handles import Remote

# A text with more bytes for each token of a chunk is too long without asking.
_TOKEN_BYTES_MAX = 64
# A request stays below what a default nginx lets pass. JSON may spell a letter by twelve bytes.
_REQUEST_LETTERS_MAX = 64 << 10
_TEXT_LETTERS_MIN = 8


class Window:
    """The model that embeds a collection's chunks."""

    def __init__(self, remote: Remote, embed: Message, tokens_max: int, tokens: int | None) -> None:
        if tokens and tokens > tokens_max:
            raise InvalidArgument(
                f"`tokens` is {tokens}, but the model reads only {tokens_max} tokens of a text; "
                "lower it, or leave it out"
            )
        self.tokens_max = tokens_max
        self._remote, self._embed = remote, embed
        self._bytes_max = _TOKEN_BYTES_MAX * (tokens or min(TOKENS_DEFAULT, tokens_max))
        self._known: dict[str, int] = {}
        self._unknown: set[str] = set()

    def count_tokens(self, text: str) -> int:
        if len(text.encode()) > self._bytes_max:
            return self.tokens_max + 1
        if text not in self._known:
            self._unknown.add(text)
        return self._known.get(text, 0)

    async def ask(self) -> bool:
        """Gets the counts that were missing. If none was, the text is cut, and they are forgotten."""
        if not self._unknown:
            self._known.clear()
            return False
        prefix = self._embed.get("row_prefix") or ""
        while self._unknown:
            some, letters = list[str](), 0
            while self._unknown and letters < _REQUEST_LETTERS_MAX:
                some.append(self._unknown.pop())
                letters += len(some[-1]) + _TEXT_LETTERS_MIN
            request = {"model": self._embed["model"], "texts": [prefix + it for it in some]}
            answer = await self._remote.call("Collections/CountTokens", request)
            self._known.update(zip(some, answer["counts"], strict=True))
        return True


async def window_of(remote: Remote, tokens: int | None) -> Window | None:
    """None unless the server runs a model that reads `text`. Of several, it is the narrowest."""
    embeds: list[Message] = [it["embed"] for it in (await remote.fresh_schema()).embedded.values()]
    embeds = [it for it in embeds if "text" in (it["from"], *it.get("also_from", ()))]
    if not embeds:
        return None
    models: list[Message] = (await remote.call("Collections/ListModels", {}))["models"]
    limits: dict[str, int] = {it["name"]: it.get("tokens_max", 0) for it in models}
    counted = [it for it in embeds if limits.get(it["model"])]
    if not counted:
        return None
    embed = min(counted, key=lambda it: limits[it["model"]])
    return Window(remote, embed, limits[embed["model"]], tokens)

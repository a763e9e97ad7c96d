"""The chunks that a collection has of a folder, and the writes that change them."""

from typing import Any, NamedTuple

from .._data.reading import Contents, Places, StoredFile
from .._data.tables import Source
from .._data.values import filter_message
from ..errors import Error, is_too_large
from .handles import CollectionHandle, Remote
from .loading import Load
from .parts import Parts
from .reading import scroll
from .replacing import write

# These can change while a chunk's id stays.
_CHANGING = {"start", "page", "front_matter", "file_digest"}


class Change(NamedTuple):
    """A file as it is now, and as the collection has it."""

    path: str
    now: Contents
    stored: Places


async def stored_files(self: CollectionHandle, name: str, *, is_full: bool) -> dict[str, StoredFile]:
    found: dict[str, StoredFile] = {}
    # `0` follows the slash.
    ends = {"first": f"{name}/", "end": f"{name}0"}
    columns = ["path", "start"] + ["file_digest"] * is_full
    async for rows in scroll(
        self, "path > {first} and path < {end}", parameters=ends, columns=columns
    ):
        for row in rows:
            file = found.setdefault(row["path"], StoredFile())
            file.places[row["id"]] = row["start"]
            file.digests.add(row.get("file_digest"))
    return found


async def write_files(remote: Remote, files: list[Change], parts: Parts) -> None:
    """A file is never split, so that no reader sees two versions of it."""

    async def send(some: list[Change]) -> None:
        try:
            await _replace(remote, some)
        except Error as error:
            if len(some) == 1 and is_too_large(error):
                error.args = (f"the file `{some[0].path}` alone is too large: {error}",)
            raise

    await parts.send(files, [len(it.now.chunks) or 1 for it in files], send)


async def _replace(remote: Remote, files: list[Change]) -> None:
    """Chunks that stay are not written again, because that would reset the user's own columns."""
    new = list[dict[str, Any]]()
    kept = list[str]()
    changed = list[dict[str, Any]]()
    for path, now, stored in files:
        for at, chunk in enumerate(now.chunks):
            row = {"path": path, "folder": path.rpartition("/")[0], **chunk._asdict()}
            if now.digest:
                page = now.pages[at] if now.pages else None
                row |= {"page": page, "front_matter": now.front_matter, "file_digest": now.digest}
            if chunk.id not in stored:
                new.append(row)
                continue
            kept.append(chunk.id)
            if now.digest or chunk.start != stored[chunk.id]:
                changed.append(row)
    parameters = {"paths": [file.path for file in files], "kept": kept}
    filter = filter_message("path in {paths} and id not in {kept}", parameters)
    await write(remote, filter, Source(new, None), None)
    # After an interruption here, the next import sees what is left.
    if changed:
        names = {"id", (await remote.schema()).shard_key, *_CHANGING}
        rows = [{name: it for name, it in row.items() if name in names} for row in changed]
        await Load(remote, "Rows/Update", {}, Source(rows, None), None).run(False)

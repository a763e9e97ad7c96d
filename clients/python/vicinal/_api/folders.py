"""Keeps a collection in step with a folder. Its rows are those of `vicinal import`."""

import copy
from collections import Counter
from typing import Any

from .._channel import AsyncChannel
from .._data.declaration import Declaration, TextIndex
from .._data.documents import Chunk, Folder, chunks_of, files_of
from .._data.embedder import called
from .._data.losses import Losses
from .._data.tables import Source
from .._data.values import filter_message
from .._progress import Meter
from ..errors import Error, InvalidArgument, is_too_large
from ..types import FilePath, Imported, Progress
from .embedded_columns import Embedding
from .handles import CollectionHandle, Remote, remote_of
from .loading import Load
from .parts import Parts
from .reading import scroll
from .replacing import write

_SOURCES = ["heading", "text"]
# Small files share a write up to so many chunks.
_BATCH_CHUNKS = 128

# The start of each chunk of a file, by its id.
_Places = dict[str, int]


def declaration(folder: Folder, declared: Declaration) -> Declaration:
    columns = dict.fromkeys(("path", "folder", "heading", "text"), str) | {"start": int}
    whole = declared.copy()
    whole["id"], whole["columns"] = str, {**columns, **declared.get("columns", {})}
    whole.setdefault("texts", TextIndex({"heading": 2, "text": 1}, language=folder.language))
    return whole


def embedding(given: Embedding) -> Embedding:
    return given._replace(source=given.sources or _SOURCES)


async def import_folder(
    self: CollectionHandle, folder: Folder | FilePath, *, progress: Progress = None
) -> Imported:
    """Writes the chunks of the files that are new or changed, and deletes those of files that are gone.

    The collection has the columns that `create` declares for a `Folder`. Unchanged chunks keep the
    values of further columns. It refuses to delete most of a folder's rows without `delete_most`.
    """
    folder, remote = (
        folder if isinstance(folder, Folder) else Folder(folder),
        copy.copy(remote_of(self)),
    )
    remote.embedder = remote.embedder and remote.embedder.or_from(_SOURCES)
    model, suspends = (
        remote.embedder.model if remote.embedder else None,
        isinstance(remote.channel, AsyncChannel),
    )
    files, stored = files_of(folder), await _stored(self, folder)
    counts, batch, parts = Counter[str](), dict[str, list[Chunk]](), Parts()

    def read(name: str) -> list[Chunk]:
        return chunks_of(folder, name, files[name], model)

    async def cut(name: str) -> list[Chunk]:
        chunks: list[Chunk] = await called(read, name, suspends=suspends) if name in files else []
        return chunks

    with Meter(progress, self.name, "files") as meter:
        unchanged, emptied, rewritten = set[str](), list[str](), list[int]()
        for name in filter(stored.__contains__, files):
            meter.show(len(unchanged), len(files))
            places = _places(await cut(name))
            if places == stored[name]:
                unchanged.add(name)
            elif not places:
                emptied.append(name)
            elif places.keys().isdisjoint(stored[name]):
                rewritten.append(len(stored[name]))
        gone = sorted(stored.keys() - files.keys())
        losses = Losses(
            stored=[len(places) for places in stored.values()],
            gone=[len(stored[name]) for name in gone + emptied],
            rewritten=rewritten,
            new_files=len(files.keys() - stored.keys()),
        )
        _check(losses, folder, self.name)
        counts["unchanged"] = len(unchanged)
        others = [name for name in files if name not in unchanged]
        for done, name in enumerate([*others, *gone], len(unchanged)):
            meter.show(min(done, len(files)), len(files))
            chunks = await cut(name)
            if stored.get(name, {}) == _places(chunks):
                counts["unchanged"] += 1
                continue
            counts[
                "deleted" if name not in files else "changed" if name in stored else "added"
            ] += 1
            counts["chunks"] += len(chunks)
            batch[name] = chunks
            if sum(len(it) or 1 for it in batch.values()) >= _BATCH_CHUNKS:
                await _replace_in_parts(remote, batch, stored, parts)
                batch = {}
        if batch:
            await _replace_in_parts(remote, batch, stored, parts)
        meter.show(len(files), len(files))
    return Imported(*(counts[name] for name in Imported._fields))


def _places(chunks: list[Chunk]) -> _Places:
    return {chunk.id: chunk.start for chunk in chunks}


def _check(losses: Losses, folder: Folder, collection: str) -> None:
    if not folder.delete_most and (rows := losses.most_rows()):
        raise InvalidArgument(
            f"nothing was changed, since that would delete {rows:,} of the {sum(losses.stored):,} "
            f"rows of `{folder.name}/` in collection `{collection}` (files gone or empty: "
            f"{len(losses.gone):,}, with a wholly new text: {len(losses.rewritten):,}); to keep "
            "them beside another folder's rows, give that a name of its own with "
            'Folder(path, prefix="NAME"); to delete them, pass Folder(path, delete_most=True)'
        )


async def _stored(self: CollectionHandle, folder: Folder) -> dict[str, _Places]:
    found: dict[str, _Places] = {}
    # `0` follows the slash.
    ends = {"first": f"{folder.name}/", "end": f"{folder.name}0"}
    async for rows in scroll(
        self, "path > {first} and path < {end}", parameters=ends, columns=["path", "start"]
    ):
        for row in rows:
            found.setdefault(row["path"], {})[row["id"]] = row["start"]
    return found


async def _replace_in_parts(
    remote: Remote, files: dict[str, list[Chunk]], stored: dict[str, _Places], parts: Parts
) -> None:
    """A file is never split, so that no reader sees two versions of it."""

    async def send(paths: list[str]) -> None:
        try:
            await _replace(remote, {path: files[path] for path in paths}, stored)
        except Error as error:
            if len(paths) == 1 and is_too_large(error):
                error.args = (f"the file `{paths[0]}` alone is too large: {error}",)
            raise

    await parts.send(list(files), [len(it) or 1 for it in files.values()], send)


async def _replace(
    remote: Remote, files: dict[str, list[Chunk]], stored: dict[str, _Places]
) -> None:
    """Chunks that stay are not written again, because that would reset the user's own columns."""
    new, kept = list[dict[str, Any]](), list[dict[str, Any]]()
    for path, chunks in files.items():
        for chunk in chunks:
            row = {"path": path, "folder": path.rpartition("/")[0], **chunk._asdict()}
            (kept if chunk.id in stored.get(path, {}) else new).append(row)
    parameters = {"paths": list(files), "kept": [row["id"] for row in kept]}
    filter = filter_message("path in {paths} and id not in {kept}", parameters)
    await write(remote, filter, Source(new, None), None)
    # After an interruption here, the next import sees the starts that are wrong.
    if moved := [row for row in kept if row["start"] != stored[row["path"]][row["id"]]]:
        names = {"id", "start", (await remote.schema()).shard_key}
        starts = [{name: it for name, it in row.items() if name in names} for row in moved]
        await Load(remote, "Rows/Update", {}, Source(starts, None), None).run(False)

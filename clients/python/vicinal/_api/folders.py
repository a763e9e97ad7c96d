"""Keeps a collection in step with a folder. Its rows are those of `vicinal import`."""

import copy
from collections import Counter

from .._channel import AsyncChannel
from .._data.declaration import Declaration, TextIndex
from .._data.documents import Chunk, Folder, chunks_of, files_of
from .._data.embedder import called
from .._data.tables import Source
from .._data.values import filter_message
from .._progress import Meter
from ..types import FilePath, Imported, Progress
from .embedded_columns import Embedding
from .handles import CollectionHandle, Remote, remote_of
from .reading import scroll
from .replacing import write

_SOURCES = ["heading", "text"]
# Small files share a write up to so many chunks.
_BATCH_CHUNKS = 128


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

    The collection has the columns that `create` declares for a `Folder`.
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
    counts, batch = Counter[str](), dict[str, list[Chunk]]()

    def cut(name: str) -> list[Chunk]:
        return chunks_of(folder, name, files[name], model)

    with Meter(progress, self.name, "files") as meter:
        for done, name in enumerate([*files, *sorted(stored.keys() - files.keys())]):
            meter.show(min(done, len(files)), len(files))
            chunks: list[Chunk] = (
                await called(cut, name, suspends=suspends) if name in files else []
            )
            if stored.get(name, set()) == {(chunk.id, chunk.start) for chunk in chunks}:
                counts["unchanged"] += 1
                continue
            counts[
                "deleted" if name not in files else "changed" if name in stored else "added"
            ] += 1
            counts["chunks"] += len(chunks)
            batch[name] = chunks
            if sum(len(it) or 1 for it in batch.values()) >= _BATCH_CHUNKS:
                await _replace(remote, batch)
                batch = {}
        if batch:
            await _replace(remote, batch)
        meter.show(len(files), len(files))
    return Imported(*(counts[name] for name in Imported._fields))


async def _stored(self: CollectionHandle, folder: Folder) -> dict[str, set[tuple[str, int]]]:
    """The id and the start of each chunk, by file."""
    found: dict[str, set[tuple[str, int]]] = {}
    # `0` follows the slash.
    ends = {"first": f"{folder.name}/", "end": f"{folder.name}0"}
    async for rows in scroll(
        self, "path > {first} and path < {end}", parameters=ends, columns=["path", "start"]
    ):
        for row in rows:
            found.setdefault(row["path"], set()).add((row["id"], row["start"]))
    return found


async def _replace(remote: Remote, files: dict[str, list[Chunk]]) -> None:
    rows = [
        {"path": path, "folder": path.rpartition("/")[0], **chunk._asdict()}
        for path, chunks in files.items()
        for chunk in chunks
    ]
    filter = filter_message("path in {paths}", {"paths": list(files)})
    await write(remote, filter, Source(rows, None), None)

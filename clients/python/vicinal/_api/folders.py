"""Keeps a collection in step with a folder. Its rows are those of `vicinal import`.

A full collection has the further columns. Only then do titles lead the headings, and only then are
files converted. So a basic one, as version 0.35.0 made it, keeps its chunks and their vectors.
"""

import contextlib
import copy
from collections import Counter
from typing import Any

from .._channel import AsyncChannel
from .._data.conversion import Unread
from .._data.declaration import Declaration, TextIndex
from .._data.documents import Folder
from .._data.embedder import called
from .._data.languages import usual_stop_words
from .._data.listing import Document, Listing, Reason, counted
from .._data.losses import Losses
from .._data.reading import Contents, Reader, StoredFile
from .._progress import Meter
from .._warning import warn
from ..errors import AlreadyExists, InvalidArgument
from ..types import FilePath, Imported, Progress
from .catalogue import add_column
from .embedded_columns import Embedding
from .folder_rows import Change, stored_files, write_files
from .handles import CollectionHandle, remote_of
from .parts import Parts
from .window import Window, window_of

_SOURCES = ["heading", "text"]
# Small files share a write up to so many chunks.
_BATCH_CHUNKS = 128
# An upgrade adds them in this order. Without the first, one of the others is the user's own.
_FURTHER: dict[str, Any] = {
    "file_digest": str | None,
    "front_matter": dict[str, Any] | None,
    "page": int | None,
}


def declaration(folder: Folder, declared: Declaration, *, is_full: bool) -> Declaration:
    """A user who declares a column with a further one's name gets a basic collection."""
    own = declared.get("columns", {})
    columns = dict.fromkeys(("path", "folder", "heading", "text"), str) | {"start": int}
    further = reversed(_FURTHER.items()) if is_full and _FURTHER.keys().isdisjoint(own) else ()
    whole = declared.copy()
    whole["id"], whole["columns"] = str, {**columns, **dict(further), **own}
    stop_words = usual_stop_words(folder.language) if is_full else None
    index = TextIndex({"heading": 2, "text": 1}, language=folder.language, stop_words=stop_words)
    whole.setdefault("texts", index)
    return whole


def embedding(given: Embedding) -> Embedding:
    return given._replace(source=given.sources or _SOURCES)


async def import_folder(
    self: CollectionHandle, folder: Folder | FilePath, *, progress: Progress = None
) -> Imported:
    """Writes the chunks of the files that are new or changed, and deletes those of files that are gone.

    The collection has the columns that `create` declares for a `Folder`. Unchanged chunks keep the
    values of further columns. It refuses to delete most of a folder's rows without `delete_most`.
    An HTML, PDF or Word file that cannot be read keeps its rows, and a warning names it. The logger
    `vicinal` says which files were left out.
    """
    folder = folder if isinstance(folder, Folder) else Folder(folder)
    names = (await remote_of(self).fresh_schema()).scalars.keys()
    is_full = _FURTHER.keys() <= names
    if folder.upgrade and "file_digest" not in names and not names.isdisjoint(_FURTHER):
        raise InvalidArgument(
            f"collection `{self.name}` has a column `front_matter` or `page` of your own, "
            "which `upgrade` would overwrite"
        )
    stored = await stored_files(self, folder.name, is_full=is_full)
    # Without digests, other counts would replace the chunks that a basic collection has.
    window = await window_of(remote_of(self), folder.tokens) if is_full or folder.upgrade else None
    job = _Import(self, folder, stored, window, is_full=is_full or folder.upgrade)
    with Meter(progress, self.name, "files") as meter:
        _check(await job.survey(meter), folder, self.name)
        _log(job.listing)
        for name, column in _FURTHER.items() if folder.upgrade and not is_full else ():
            # An upgrade was interrupted, or runs beside this one.
            with contextlib.suppress(AlreadyExists):
                await add_column(self, name, column)
        imported = await job.write(meter)
    _log_without_text(job.without_text)
    return imported


class _Import:
    def __init__(
        self,
        docs: CollectionHandle,
        folder: Folder,
        stored: dict[str, StoredFile],
        window: Window | None,
        *,
        is_full: bool,
    ) -> None:
        self._remote = remote = copy.copy(remote_of(docs))
        remote.embedder = remote.embedder and remote.embedder.or_from(_SOURCES)
        self._own_model = remote.embedder.model if remote.embedder else None
        self._window = window
        self._reader = Reader(folder, self._own_model or window, is_full, {})
        self._stored = stored
        self.listing = Listing(folder, stored.keys(), converts=is_full)
        self._gone = sorted(stored.keys() - self.listing.documents.keys())
        # The files that need no write.
        self._settled: dict[str, Unread | None] = {}
        self.without_text: list[Document] = []

    async def survey(self, meter: Meter) -> Losses:
        documents, stored = self.listing.documents, self._stored
        losses = Losses(
            stored=[len(file.places) for file in stored.values()],
            gone=[len(stored[name].places) for name in self._gone],
            rewritten=[],
            new_files=len(documents.keys() - stored.keys()),
        )
        for name in filter(stored.__contains__, documents):
            meter.show(len(self._settled), len(documents))
            now = await self._read(self._reader, documents[name])
            if not isinstance(now, Contents):
                self._settled[name] = now
            elif not now.chunks:
                losses.gone.append(len(stored[name].places))
            elif not (now.keeps_any_of(stored[name]) or await self._only_gains_title(name)):
                losses.rewritten.append(len(stored[name].places))
        return losses

    async def write(self, meter: Meter) -> Imported:
        documents, counts = self.listing.documents, Counter[str]()
        batch, parts = list[Change](), Parts()
        await self._remote.fresh_schema()
        # Those that the meter has counted come first.
        others = [name for name in documents if name not in self._settled]
        for done, name in enumerate([*self._settled, *others, *self._gone]):
            meter.show(min(max(done, len(self._settled)), len(documents)), len(documents))
            now = await self._now(name)
            is_empty = not now.chunks if isinstance(now, Contents) else now is None and name not in self._stored
            if is_empty and name in documents:
                self.without_text.append(documents[name])
            if now is None:
                counts["unchanged"] += 1
            elif isinstance(now, Unread):
                warn(f"skipped `{documents[name].path}`: {now}")
            else:
                places = self._stored.get(name, StoredFile()).places
                counts["deleted" if name not in documents else "changed" if places else "added"] += 1
                counts["chunks"] += len(now.chunks)
                batch.append(Change(name, now, places))
            if sum(len(it.now.chunks) or 1 for it in batch) >= _BATCH_CHUNKS:
                await write_files(self._remote, batch, parts)
                batch = []
        if batch:
            await write_files(self._remote, batch, parts)
        meter.show(len(documents), len(documents))
        return Imported(*(counts[name] for name in Imported._fields))

    async def _now(self, name: str) -> Contents | Unread | None:
        if name in self._settled:
            return self._settled[name]
        document = self.listing.documents.get(name)
        return await self._read(self._reader, document) if document else Contents()

    async def _only_gains_title(self, name: str) -> bool:
        """Whether a file's rows are from before an upgrade, and some of its text is the same."""
        if not self._reader.is_full or None not in self._stored[name].digests:
            return False
        reader = self._reader._replace(is_full=False, model=self._own_model)
        basic = await self._read(reader, self.listing.documents[name])
        return not isinstance(basic, Contents) or basic.keeps_any_of(self._stored[name])

    async def _read(self, reader: Reader, document: Document) -> Contents | Unread | None:
        def read(stored: StoredFile) -> Contents | Unread | None:
            return reader.read(document, stored)

        stored = self._stored.get(document.name, StoredFile())
        suspends = isinstance(self._remote.channel, AsyncChannel)
        while True:
            now: Contents | Unread | None = await called(read, stored, suspends=suspends)
            if not (self._window and await self._window.ask()):
                return now


def _log(listing: Listing) -> None:
    import logging

    for reason in listing.left_out:
        is_expected = reason in (Reason.EXCLUDED, Reason.HIDDEN, Reason.OTHER_KIND)
        level = logging.INFO if is_expected else logging.WARNING
        logging.getLogger("vicinal").log(level, listing.note(reason))


def _log_without_text(documents: list[Document]) -> None:
    import logging

    if paths := sorted(document.path for document in documents):
        logging.getLogger("vicinal").info(counted(paths, "without any text"))


def _check(losses: Losses, folder: Folder, collection: str) -> None:
    if not folder.delete_most and (rows := losses.most_rows()):
        raise InvalidArgument(
            f"nothing was changed, since that would delete {rows:,} of the {sum(losses.stored):,} "
            f"rows of `{folder.name}/` in collection `{collection}` (files gone or empty: "
            f"{len(losses.gone):,}, with a wholly new text: {len(losses.rewritten):,}); to keep "
            "them beside another folder's rows, give that a name of its own with "
            'Folder(path, prefix="NAME"); to delete them, pass Folder(path, delete_most=True)'
        )

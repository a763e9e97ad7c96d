"""The documents of a folder and what is left out, by the rules of the crate `documents`."""

import errno
import os
import stat
from collections.abc import Collection, Iterable
from enum import Enum
from pathlib import Path
from typing import Any, Literal, NamedTuple

from ..errors import InvalidArgument, NotFound
from .documents import Folder

Kind = Literal["md", "txt", "html", "pdf", "docx"]
CONVERTED = ("html", "pdf", "docx")
_ENDINGS: dict[Kind, tuple[str, ...]] = {
    "md": (".md", ".markdown", ".mdx"),
    "txt": (".txt", ".text", ".rst"),
    "html": (".html", ".htm", ".xhtml"),
    "pdf": (".pdf",),
    "docx": (".docx",),
}
# Patterns that name both of these in a folder name all that is in it.
_ANY_NAMES = ("any name", "any name.md")
# The paths that a note names for each reason.
_EXAMPLES_MAX = 3


class Reason(Enum):
    EXCLUDED = "by `exclude`"
    IGNORED = "by .gitignore (`gitignore=False` takes them)"
    HIDDEN = "as hidden"
    LINKED_FOLDER = "as links to folders (name them to import them)"
    NOT_CONVERTED = "as HTML, PDF or Word (`upgrade=True` lets this collection take them)"
    OTHER_KIND = "as no documents"


class Document(NamedTuple):
    path: Path
    name: str
    """The `path` of its rows."""
    kind: Kind

    def plain_title(self) -> str:
        """Its name, or its folder's if it is that folder's first page."""
        *_, folder, file = self.name.split("/")
        stem = file.rpartition(".")[0]
        return folder if stem.lower() in ("index", "_index", "readme") else stem


class _Patterns(NamedTuple):
    """Those that hold from one folder on."""

    folder: Path
    spec: Any

    def verdict(self, real: Path, is_folder: bool) -> bool | None:
        """None if no pattern names it."""
        name = real.relative_to(self.folder).as_posix() + "/" * is_folder
        verdict: bool | None = self.spec.check_file(name).include
        return verdict


class Listing:
    def __init__(self, folder: Folder, tracked: Collection[str], *, converts: bool) -> None:
        """As in Git, `.gitignore` has no say over the `tracked` names."""
        self.documents: dict[str, Document] = {}
        self.left_out: dict[Reason, list[Path]] = {}
        self._converts = converts
        self._obeys_gitignore = folder.gitignore
        self._tracked = {"/".join(it.split("/")[:n]) for it in tracked for n in _lengths(it)}
        top = Path(os.path.expanduser(folder.path))
        self._top = real = top.resolve()
        excluded = [folder.exclude] if isinstance(folder.exclude, str) else folder.exclude
        self._excluded = _patterns(real, excluded, is_strict=True) if excluded else None
        folders = [real, *real.parents]
        depth = next((at for at, it in enumerate(folders) if os.path.exists(it / ".git")), 0)
        try:
            self._levels = [self._level(it) for it in folders[depth:0:-1]]
            self._enter(top, real, folder.name, is_ignored=False)
        except OSError as error:
            # Its documents would seem gone.
            raise NotFound(f"cannot list the folder `{error.filename}`: {error.strerror}") from None
        if not self.documents:
            cause = f"`{top}` has no documents to take, so nothing was changed"
            raise InvalidArgument("; ".join([cause, *map(self.note, self.left_out)]))

    def note(self, reason: Reason) -> str:
        return counted(self.left_out[reason], f"left out {reason.value}")

    def _level(self, real: Path) -> _Patterns | None:
        file = real / ".gitignore"
        if not self._obeys_gitignore or not file.exists():
            return None
        level = _patterns(real, file.read_text("utf-8-sig", "replace").split("\n"), is_strict=False)
        # Whoever imports a folder that is wholly kept out of Git wants its files.
        verdicts = (level.verdict(self._top / name, False) for name in _ANY_NAMES)
        return None if self._top.is_relative_to(real) and all(verdicts) else level

    def _enter(self, path: Path, real: Path, name: str, *, is_ignored: bool) -> None:
        with os.scandir(path) as listed:
            entries = sorted(listed, key=lambda entry: entry.name)
        self._levels.append(self._level(real))
        for entry in entries:
            own = f"{name}/{os.fsencode(entry.name).decode(errors='replace')}"
            if reason := self._visit(entry, real / entry.name, own, is_ignored):
                self.left_out.setdefault(reason, []).append(Path(entry.path))
        self._levels.pop()

    def _visit(
        self, entry: os.DirEntry[str], real: Path, name: str, is_ignored: bool
    ) -> Reason | None:
        is_folder = entry.is_dir(follow_symlinks=False)
        verdicts = (it.verdict(real, is_folder) for it in reversed(self._levels) if it)
        is_ignored = is_ignored or next((it for it in verdicts if it is not None), False)
        kind = _kind(entry.name) if _may_be_file(entry) else None
        if entry.name.startswith(".") or (entry.name.startswith("~$") and kind == "docx"):
            return Reason.HIDDEN
        if self._excluded and self._excluded.verdict(real, is_folder):
            return Reason.EXCLUDED
        if is_ignored and name not in self._tracked:
            return Reason.IGNORED
        if is_folder:
            self._enter(Path(entry.path), real, name, is_ignored=is_ignored)
        elif kind is None:
            return Reason.LINKED_FOLDER if os.path.isdir(entry) else Reason.OTHER_KIND
        elif kind in CONVERTED and not self._converts:
            return Reason.NOT_CONVERTED
        elif name in self.documents:
            raise InvalidArgument(
                f"the name of `{name}` or another is not in UTF-8, and both read alike; rename one"
            )
        else:
            self.documents[name] = Document(Path(entry.path), name, kind)
        return None


def counted(paths: list[Path], what: str) -> str:
    """A line that counts some files, and names the first."""
    examples = [*map(str, paths[:_EXAMPLES_MAX]), *"…" * (len(paths) > _EXAMPLES_MAX)]
    return f"{len(paths):,} {what}: {', '.join(examples)}"


def _may_be_file(entry: os.DirEntry[str]) -> bool:
    """What cannot be looked at may still be there. Reading it then fails, and its rows stay."""
    try:
        return stat.S_ISREG(entry.stat().st_mode)
    except OSError as error:
        return error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)


def _lengths(name: str) -> range:
    return range(1, name.count("/") + 2)


def _kind(name: str) -> Kind | None:
    return next((kind for kind, ends in _ENDINGS.items() if name.lower().endswith(ends)), None)


def _patterns(folder: Path, lines: Iterable[str], *, is_strict: bool) -> _Patterns:
    import pathspec

    def is_sound(line: str) -> bool:
        try:
            pathspec.GitIgnoreSpec.from_lines([line])
        except ValueError as error:
            # For Git too, a malformed pattern names nothing.
            if is_strict:
                raise InvalidArgument(f"a pattern to exclude is malformed: {error}") from None
            return False
        return True

    return _Patterns(folder, pathspec.GitIgnoreSpec.from_lines(list(filter(is_sound, lines))))

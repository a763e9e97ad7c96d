"""Gets the text of HTML, PDF and Word files from a child process, whose time and memory are bounded.

The compiled wheel has the program for that. The portable one has a script that answers alike.
"""

import contextlib
import importlib
import importlib.util
import json
import os
import sys
from typing import NamedTuple

from .._build import IS_PORTABLE
from .._program import program
from ..errors import Unavailable

_MEMORY_GIB = 2
_WATCH_SECONDS = 0.05
_EXTRA = ("bs4", "mammoth", "markdownify", "psutil", "pypdf")
_TOO_LARGE = f"it is damaged, or reading it takes more than {_MEMORY_GIB} GiB of memory"
# The status of a Rust program that has panicked.
_PANIC = 101


class Unread(Exception):
    """Why a file has no text that could be read."""


class Converted(NamedTuple):
    title: str | None
    text: str
    """Markdown, or the pages of a PDF file with a form feed between two."""


def convert(ending: str, data: bytes, seconds: int) -> Converted:
    answer = json.loads((_by_script if IS_PORTABLE else _by_program)(ending, data, seconds))
    if "Err" in answer:
        raise Unread(answer["Err"])
    return Converted(**answer["Ok"])


def _too_slow(seconds: int) -> Unread:
    return Unread(f"reading it takes more than {seconds} s; `read_seconds` allows more")


def _by_program(ending: str, data: bytes, seconds: int) -> bytes:
    import signal
    import subprocess

    line = [program(), "read-document", ending, str(seconds)]
    done = subprocess.run(line, input=data, capture_output=True, check=False)
    if done.returncode == -signal.SIGXCPU:
        raise _too_slow(seconds)
    if done.returncode < 0 or done.returncode == _PANIC:
        raise Unread(_TOO_LARGE)
    if done.returncode:
        raise Unavailable(f"`{line[0]}` reads no documents: {done.stderr.decode(errors='replace')}")
    return done.stdout


def _by_script(ending: str, data: bytes, seconds: int) -> bytes:
    import subprocess
    import tempfile

    if not all(map(importlib.util.find_spec, _EXTRA)):
        raise Unread('HTML, PDF and Word files need `pip install "vicinal[documents]"`')
    psutil = importlib.import_module("psutil")
    script = os.path.join(os.path.dirname(os.path.dirname(__file__)), "_portable", "reader.py")
    with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as answer:
        given.write(data)
        given.seek(0)
        line = [sys.executable, "-P", script, ending]
        child = subprocess.Popen(line, stdin=given, stdout=answer, stderr=subprocess.DEVNULL)
        try:
            while child.poll() is None:
                with contextlib.suppress(subprocess.TimeoutExpired, psutil.NoSuchProcess):
                    # On Windows, the Python of an environment starts another.
                    watched = [own := psutil.Process(child.pid), *own.children()]
                    if sum(it.memory_info().rss for it in watched) > _MEMORY_GIB << 30:
                        raise Unread(_TOO_LARGE)
                    if sum(sum(it.cpu_times()[:2]) for it in watched) > seconds:
                        raise _too_slow(seconds)
                    child.wait(_WATCH_SECONDS)
        finally:
            child.kill()
            child.wait()
        if child.returncode:
            raise Unread(_TOO_LARGE)
        answer.seek(0)
        return answer.read()

"""The names of columns, as the Rust client makes them. Both wheels must find the same column."""

import functools
import os
import re

_NAME_BYTES_MAX = 128


def column_name(wanted: str) -> str:
    """The name itself if a column may have it, else a similar one in ASCII."""
    plain = re.sub(r"(?s)[^\0-~].*", lambda rest: rest[0].translate(spellings()), wanted)
    name = "_".join(re.findall(r"[A-Za-z0-9_.-]+", plain))
    return name.lstrip("-.")[:_NAME_BYTES_MAX] or "column"


@functools.cache
def spellings() -> list[str]:
    """Each character in ASCII, by the crate deunicode. tests/test_wheels.py makes the file."""
    import gzip

    with gzip.open(os.path.join(os.path.dirname(__file__), "spellings.gz")) as file:
        return file.read().decode().split("\n")

"""Chooses between the compiled module, which speaks gRPC, and Python code that speaks HTTP."""

from ._build import IS_PORTABLE, VERSION_FILE

if IS_PORTABLE:
    from ._portable import connect, start_on_loop
    from ._portable.chunker import chunks
    from ._portable.names import column_name

    with open(VERSION_FILE, encoding="ascii") as _file:
        version = _file.read()
else:
    from ._compiled import connect, start_on_loop
    from ._native import VERSION, chunks, column_name

    version = VERSION

__all__ = ["IS_PORTABLE", "chunks", "column_name", "connect", "start_on_loop", "version"]

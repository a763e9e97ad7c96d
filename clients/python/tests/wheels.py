"""What tests must know of the wheel that they run on."""

import re
from pathlib import Path

import pytest

import vicinal
from vicinal._wheel import IS_PORTABLE


def compiled_only(reason: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(IS_PORTABLE, reason=f"only the compiled wheel: {reason}")


def portable_only(reason: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(not IS_PORTABLE, reason=f"only the portable wheel: {reason}")


def grpc_address(db: vicinal.Database) -> str:
    """The address that commands and other nodes need of a local server."""
    assert isinstance(db, vicinal.LocalDatabase)
    return str(re.findall(r" serves (\S+) \(gRPC\)", Path(db.log_path).read_text())[0])

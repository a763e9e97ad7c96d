"""One real server for all tests, from the installed wheel."""

import os
from collections.abc import Iterator

import numpy as np
import pytest

import vicinal

# Some tests import onnxruntime themselves.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")


@pytest.fixture(scope="session")
def server() -> Iterator[vicinal.LocalDatabase]:
    with vicinal.local(
        settings={"search.profile_machine": False, "snapshots.other_stores": True}
    ) as database:
        yield database


@pytest.fixture
def db(server: vicinal.LocalDatabase) -> Iterator[vicinal.Database]:
    yield server
    for name in server.list():
        server.drop(name)


@pytest.fixture
def line(db: vicinal.Database) -> vicinal.Collection:
    """A hundred points on a line. Row i lies at (i, 0), and `tens` is i // 10."""
    points = db.create(
        "line", vector=vicinal.Vector(2, "l2"), columns={"tens": int, "note": str | None}
    )
    ids = np.arange(100)
    points.insert({"id": ids, "vector": np.c_[ids, 0 * ids], "tens": ids // 10})
    return points

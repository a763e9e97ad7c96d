"""Servers that `vicinal.local` starts."""

import gc
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import vicinal
from vicinal import Vector

QUICK = {"search.profile_machine": False}


def test_data_stays_in_a_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("VICINAL_STORAGE__NONSENSE", "1")
    folder = tmp_path / "my data: #1"
    with ThreadPoolExecutor() as pool:
        first = pool.submit(vicinal.local, folder).result()
    with first:
        first.create("a", vector=Vector(1, "l2"))
    with vicinal.local(folder) as second:
        assert second.list() == ["a"]
    assert list(tmp_path.iterdir()) == [folder]


@pytest.mark.filterwarnings("ignore:1 rows were left out")
def test_a_cell_can_be_run_twice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    addresses = set()
    for spelling in ("my-data", tmp_path / "my-data", "./my-data/"):
        db = vicinal.local(spelling, settings=QUICK)
        notes = db.create("notes", {"vector": [[1, 2]]}, exist_ok=True)
        addresses.add(str(db.address))
    assert (len(addresses), len(notes)) == (1, 1)
    vicinal.local("my-data", settings=QUICK).close()
    assert len(notes) == 1
    with pytest.raises(vicinal.InvalidArgument, match="with other settings"):
        vicinal.local("my-data")
    shutil.rmtree("my-data")
    with vicinal.local("my-data", settings=QUICK) as fresh:
        assert fresh.list() == []


def test_a_server_ends_with_its_last_handle(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    db = vicinal.local(":memory:", settings=QUICK)
    points, log = db.create("a", vector=Vector(1, "l2")), db.log_path
    del db
    gc.collect()
    assert len(points) == 0
    with pytest.raises(vicinal.InvalidArgument):
        points.count("nonsense >")
    del points
    assert not os.path.exists(log)
    assert list(tmp_path.iterdir()) == []


def test_another_process_is_told_the_address(tmp_path: Path) -> None:
    with vicinal.local(tmp_path, settings=QUICK) as db:
        code = "import sys, vicinal; vicinal.local(sys.argv[1])"
        other = subprocess.run(
            [sys.executable, "-I", "-c", code, tmp_path],
            capture_output=True,
            text=True,
            check=False,
        )
    assert f'vicinal.connect("{db.address}")' in other.stderr
    assert "INFO" not in other.stderr

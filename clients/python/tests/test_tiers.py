"""Far collections, over a directory."""

from pathlib import Path

import numpy as np
import pytest

import vicinal


def test_a_far_collection_is_searched_warmed_verified_and_brought_back(tmp_path: Path) -> None:
    settings = {
        "search.profile_machine": False,
        "tiering.store": str(tmp_path),
        "tiering.l2_bytes": 32 << 20,
        "tiering.pack_after_s": 0,
    }
    vector = vicinal.Vector(8, "l2")
    vectors = np.random.default_rng(1).random((500, 8), dtype=np.float32)
    with vicinal.local(settings=settings) as db:
        columns = {"text": vicinal.Column(str, far=True)}
        docs = db.create("docs", vector=vector, columns=columns, tier="far")
        texts = [f"row {i}" for i in range(500)]
        docs.insert({"id": np.arange(500), "vector": vectors, "text": texts})
        docs.flush(wait_indexed=True)
        described = docs.describe()
        assert described["spec"]["tier"] == "far"
        assert described["spec"]["columns"][0]["far"] is True
        far_bytes = sum(segment["far_bytes"] for segment in described["segments"])
        assert far_bytes > vectors.nbytes

        hits = docs.search(vectors[7], k=1, columns="text")
        assert list(hits["text"]) == ["row 7"]
        assert hits.report["far"]["trips"] > 0
        with pytest.raises(vicinal.InvalidArgument, match="far column `text`"):
            docs.count("text = 'row 7'")

        [node] = docs.warm()
        assert (node["far_bytes"], node["failure"]) == (far_bytes, "")
        assert docs.search(vectors[8], k=1, columns="text").report["far"]["trips"] == 0
        assert db.verify_store() == db.verify_store("docs") == []
        assert db.claim_store() > 1

        assert db.apply("docs", vector=vector, columns={"text": str})["changes"] == []
        changes = db.apply("docs", vector=vector, columns=columns, tier="near")["changes"]
        assert changes == [{"field": "tier", "from": "far", "to": "near"}]
        docs.flush(wait_indexed=True)
        assert docs.search(vectors[7], k=1).report["far"] is None


def test_far_needs_a_store(db: vicinal.Database) -> None:
    with pytest.raises(vicinal.InvalidArgument, match="has no store"):
        db.create("docs", vector=vicinal.Vector(2, "l2"), tier="far")

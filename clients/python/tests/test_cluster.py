"""Three real servers as one database."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from wheels import grpc_address

import vicinal
from vicinal.query import Diverse, Formula, Nearest, Recommend, Text

NODE = {"cluster.address": "127.0.0.1:0", "search.profile_machine": False, "search.threads": 1}


def cluster_command(nodes: list[vicinal.LocalDatabase], *arguments: str) -> Any:
    command = [sys.executable, "-P", "-m", "vicinal", "cluster", *arguments]
    addresses = ",".join(map(grpc_address, nodes))
    return json.loads(subprocess.check_output([*command, "--json", "--address", addresses]))


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[list[vicinal.LocalDatabase]]:
    with ExitStack() as stack:
        first = stack.enter_context(vicinal.local(settings=NODE))
        started = [first]
        for token in (tmp_path / "second", tmp_path / "third"):
            token.write_text(cluster_command([first], "invite")["token"])
            joining = {"cluster.join": grpc_address(first), "cluster.token_file": token}
            started.append(stack.enter_context(vicinal.local(settings=NODE | joining)))
        yield started


def test_every_node_gives_the_scores_of_one_server(
    db: vicinal.Database, nodes: list[vicinal.LocalDatabase]
) -> None:
    def answers(docs: vicinal.Collection) -> list[object]:
        found = [docs.search({1: 1}, text="é w3", highlight=True), *docs.search_batch(texts=["w1"])]
        return [(hits.to_list(), hits.highlights) for hits in found]

    rows = [{"body": "é " * (n % 5) + f"w{n % 7}", "terms": {n % 3: n + 1}} for n in range(200)]
    expected = answers(db.create("docs", rows, texts="body"))
    nodes[1].create("docs", rows, texts="body", shards=3, replicas=1)
    for node in nodes:
        assert answers(node["docs"]) == expected


def test_every_node_ranks_like_one_server(
    db: vicinal.Database, nodes: list[vicinal.LocalDatabase]
) -> None:
    near, words = Nearest([9, 2], column="vector"), Text("wolfes", typos=True)
    trees = [
        Formula("score + id / 1000", words),
        Diverse(near, diversity=0.5),
        Recommend([3, 40], unlike=[7], column="vector"),
        Nearest([[1, 0], [0, 1]], column="tokens"),
    ]

    def load(node: vicinal.Database, **layout: Any) -> None:
        vectors = {"vector": vicinal.Vector(2, "l2"), "tokens": vicinal.MultiVector(2, "ip")}
        docs = node.create("docs", columns={"body": str, **vectors}, texts="body", **layout)
        docs.insert(
            {"id": n, "vector": [n, n % 7], "tokens": [[n % 11, 0], [0, n]], "body": "wolves"}
            for n in range(60)
        )

    load(db)
    load(nodes[1], shards=3, replicas=1)
    for node in nodes:
        for tree in trees:
            expected = db["docs"].search(tree, 5).to_list()
            assert len(expected) == 5 and node["docs"].search(tree, 5).to_list() == expected


def test_a_cluster_spreads_reads_and_outlives_its_leader(
    nodes: list[vicinal.LocalDatabase],
) -> None:
    addresses = ["127.0.0.1:1", *(node.address for node in nodes)]
    db = vicinal.connect(addresses, consistency="session", balance="round_robin", hedge_percent=0)
    points = db.create("points", vector=vicinal.Vector(2, "l2"), replicas=3, readers=1)
    spec = points.describe()["spec"]
    assert (spec["replicas"], spec["readers"]) == (3, 1)
    db.apply("points", vector=vicinal.Vector(2, "l2"), replicas=3)
    status = cluster_command(nodes, "status", "--wait", "whole", "--nodes", "3", "--timeout", "60s")

    answered_by = set()
    for row in range(30):
        points.insert({"id": [row], "vector": [[row, 0]]})
        hits = points.search([row, 0], 1)
        assert list(hits.ids) == [row], "a session sees its own writes on every replica"
        answered_by.update(hits.report["nodes"])
    assert answered_by == {1, 2, 3}

    points.add_column("text", str | None)
    books = [letter * 2**22 for letter in "abc"]
    points.update({"id": range(3), "text": books})

    nodes[status["shards"][1]["leader"] - 1].close()
    points.insert({"id": [30], "vector": [[30, 0]]})
    assert points.count() == points.count(consistency="strong") == 31
    assert len(points.get([0], consistency="bounded")) == 1
    assert len(points.search([0, 0], 3, consistency="eventual", balance="hash")) == 3
    assert sum(len(page) for page in points.export()) == 31
    assert points.get(range(3))["text"].tolist() == books


def test_each_mode_tells_its_copies(nodes: list[vicinal.LocalDatabase]) -> None:
    db, vector = vicinal.connect([node.address for node in nodes]), vicinal.Vector(1, "l2")
    points = db.create("points", vector=vector, replication="sync", sync_wait_ms=20_000)
    cluster_command(nodes, "status", "--wait", "whole", "--nodes", "3", "--timeout", "60s")
    assert points.insert([[1]], ids=[1]).copies == (3, 3, False)
    db.apply("points", vector=vector, replication="async")
    written = points.insert([[2], [3]], ids=[2, 3])
    assert written.inserted + written.pending == 2
    assert ("pending=2" in repr(written)) == (written.inserted == 0)


def test_an_address_of_another_cluster_is_left_out(nodes: list[vicinal.LocalDatabase]) -> None:
    with vicinal.local() as lone:
        with pytest.warns(RuntimeWarning, match=f"{lone.address} is left out"):
            db = vicinal.connect([lone.address, nodes[0].address])
        db.create("points", vector=vicinal.Vector(2, "l2"))
        assert nodes[1]["points"].count() == 0


def test_wrong_settings_name_the_choices(line: vicinal.Collection) -> None:
    wrong: list[tuple[dict[str, Any], str]] = [
        ({"consistency": "strict"}, "strong, session, bounded, eventual"),
        ({"balance": "random"}, "least, round_robin, hash"),
        ({"hedge_percent": 101}, "0 to 100"),
    ]
    for options, choices in wrong:
        with pytest.raises(vicinal.InvalidArgument, match=choices):
            vicinal.connect("127.0.0.1:1", **options)
    for options, choices in wrong[:2]:
        with pytest.raises(vicinal.InvalidArgument, match=choices):
            line.search([0, 0], **options)
    with pytest.raises(vicinal.InvalidArgument, match="empty"):
        vicinal.connect([])

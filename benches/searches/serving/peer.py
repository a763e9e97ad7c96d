"""Gives one peer the rows and searches of a set: peer.py qdrant|milvus|pgvector|redis FOLDER GOALS.

Each peer has a graph of m 16, and its own indexes on the filtered fields if it has such. One client searches with
more and more effort until it has the recall that the JSON object GOALS gives for that search. The CPU time and the
recall of each effort go to NAME.json.
The seconds until all rows were indexed go to NAME.seconds. They include making the peer's input in Python.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from files import FILTERED, JUDGED_FILTERED, UNFILTERED, Case, Files, Point
from rows import Floats, Rows, Values
from server import cpu_of

EFFORTS = [10, 16, 24, 36, 54, 80, 120, 180, 270, 400, 600, 1_000]
BATCH = 2_000
# A peer gets no further query at one effort after so many seconds.
SECONDS_MAX = 3

# Prepares a request. The function that it returns sends it, and gives the ids found.
Request = Callable[[Case, Floats, Values, int], Callable[[], list[int]]]


@dataclass(frozen=True)
class Peer:
    request: Request
    cpu_seconds: Callable[[], float]


def batches(base: Floats, rows: Rows) -> Iterator[tuple[Floats, dict[str, list[Any]]]]:
    for first in range(0, len(base), BATCH):
        some = range(first, min(first + BATCH, len(base)))
        yield base[first : some.stop], rows.columns(some)


@contextmanager
def qdrant(folder: Path, base: Floats, rows: Rows, metric: str) -> Iterator[Peer]:
    """Its engine in this process, with 4-bit TurboQuant and rescoring of 2 k."""
    import qdrant_edge as q

    vectors = q.EdgeVectorParams(
        base.shape[1], q.Distance.Euclid if metric == "l2" else q.Distance.Cosine
    )
    config = q.EdgeConfig(
        vectors,
        on_disk_payload=False,
        quantization_config=q.TurboQuantQuantizationConfig(True, q.TurboQuantBitSize.Bits4),
        optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1),
    )
    shard, kinds = q.EdgeShard.create(str(folder), config), q.PayloadSchemaType
    for field in ["tenant", "readers", "meta.author", "meta.source", "stamp", "meta.year"]:
        kind = kinds.Integer if field in ("stamp", "meta.year") else kinds.Keyword
        shard.update(q.UpdateOperation.create_field_index(field, kind))
    for some, columns in batches(base, rows):
        ids = columns.pop("id")
        payloads = [
            dict(zip(columns, of, strict=True)) for of in zip(*columns.values(), strict=True)
        ]
        points = [q.Point(*of) for of in zip(ids, some.tolist(), payloads, strict=True)]
        shard.update(q.UpdateOperation.upsert_points(points))
    while shard.optimize():
        pass

    def condition(name: str, value: Any) -> Any:
        if name in ("t", "a") or isinstance(value, str):
            field = {"t": "tenant", "a": "meta.author", "s": "meta.source"}[name]
            return q.FieldCondition(field, match=q.MatchValue(value))
        if name == "g":
            return q.FieldCondition("readers", match=q.MatchAny(value))
        if name == "ids":
            return q.Filter(must_not=[q.HasIdCondition(set(value))])
        if name == "y":
            return q.FieldCondition("meta.year", range=q.RangeFloat(gte=value))
        return q.FieldCondition("stamp", range=q.RangeFloat(gt=value))

    def request(case: Case, query: Floats, values: Values, effort: int) -> Callable[[], list[int]]:
        rescoring = q.QuantizationSearchParams(rescore=True, oversampling=2.0)
        search = q.SearchRequest(
            q.Query.Nearest(query.tolist()),
            case.k,
            filter=q.Filter(must=[condition(*it) for it in values.items()]) if values else None,
            params=q.SearchParams(hnsw_ef=effort, quantization=rescoring),
            with_payload=list(case.columns) or False,
        )
        return lambda: [point.id for point in shard.search(search)]

    yield Peer(request, time.process_time)
    shard.close()


MILVUS_FILTERS = {
    "none": "",
    "tenant": "tenant == {t}",
    "stamp": "stamp > {s}",
    "tenant and stamp": "tenant == {t} and stamp > {s}",
    "readers": "array_contains_any(readers, {g})",
    "not ids": "id not in {ids}",
    "JSON author and year": 'meta["author"] == {a} and meta["year"] >= {y}',
    "JSON source": 'meta["source"] == {s}',
}


@contextmanager
def milvus(folder: Path, base: Floats, rows: Rows, metric: str) -> Iterator[Peer]:
    """The whole server 2.3.5. It has no indexes for arrays and JSON."""
    import pymilvus as m

    # mypy takes the folder tests/milvus for this package.
    from milvus import default_server as server  # type: ignore[attr-defined]

    server.set_base_dir(str(folder))
    with server:
        m.connections.connect(host="127.0.0.1", port=server.listen_port)
        kinds, text = m.DataType, {"max_length": 32}
        fields = [
            m.FieldSchema("id", kinds.INT64, is_primary=True),
            m.FieldSchema("tenant", kinds.VARCHAR, **text),
            m.FieldSchema("stamp", kinds.INT64),
            m.FieldSchema(
                "readers", kinds.ARRAY, element_type=kinds.VARCHAR, max_capacity=2, **text
            ),
            m.FieldSchema("meta", kinds.JSON),
            m.FieldSchema("vector", kinds.FLOAT_VECTOR, dim=base.shape[1]),
        ]
        table = m.Collection("rows", m.CollectionSchema(fields), consistency_level="Eventually")
        for some, columns in batches(base, rows):
            table.insert([*columns.values(), some.tolist()])
        table.flush()
        how = {"metric_type": metric.upper()}
        graph = {"index_type": "HNSW", "params": {"M": 16, "efConstruction": 128}}
        table.create_index("vector", how | graph)
        for field in ("tenant", "stamp"):
            table.create_index(field, index_name=field)
        table.load()

        def request(
            case: Case, query: Floats, values: Values, effort: int
        ) -> Callable[[], list[int]]:
            spelled = {name: json.dumps(value) for name, value in values.items()}
            expression = MILVUS_FILTERS[case.kind.name].format(**spelled)
            search = (
                [query.tolist()],
                "vector",
                how | {"params": {"ef": effort}},
                case.k,
                expression,
            )
            return lambda: list(table.search(*search, output_fields=list(case.columns))[0].ids)

        yield Peer(request, lambda: cpu_of(server.server_proc.pid))


POSTGRES_FILTERS = {
    "none": "true",
    "tenant": "tenant = %(t)s",
    "stamp": "stamp > %(s)s",
    "tenant and stamp": "tenant = %(t)s and stamp > %(s)s",
    "readers": "readers && %(g)s::text[]",
    "not ids": "id <> all(%(ids)s::bigint[])",
    "JSON author and year": "meta->>'author' = %(a)s and (meta->>'year')::int >= %(y)s",
    "JSON source": "meta->>'source' = %(s)s",
}


@contextmanager
def postgres(folder: Path) -> Iterator[Any]:
    """A connection to a PostgreSQL that listens only on a socket in its folder."""
    import psycopg

    programs = Path(os.environ.get("PG_BIN") or sys.exit("set PG_BIN, or leave out pgvector"))
    # It refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    if user:
        shutil.chown(folder, user)

    def run(program: str, *words: str) -> None:
        line = [str(programs / program), "-D", str(folder / "data"), *words]
        subprocess.run(line, check=True, user=user, cwd=folder, stdout=subprocess.DEVNULL)

    run("initdb", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
    settings = "listen_addresses='' shared_buffers=4GB maintenance_work_mem=4GB jit=off"
    run("pg_ctl", "start", "-l", "log", "-o", f"-k {folder} -c " + " -c ".join(settings.split()))
    try:
        with psycopg.connect(host=str(folder), user="postgres", autocommit=True) as connection:
            yield connection
    finally:
        run("pg_ctl", "stop", "-m", "immediate")


@contextmanager
def pgvector(folder: Path, base: Floats, rows: Rows, metric: str) -> Iterator[Peer]:
    """Under a filter its graph searches on until it has enough rows."""
    with postgres(folder) as db:
        db.execute("create extension vector")
        columns = "id bigint primary key, tenant text, stamp bigint, readers text[], meta jsonb"
        db.execute(f"create unlogged table rows ({columns}, v vector({base.shape[1]}))")
        db.execute("alter table rows alter v set storage plain")
        with db.cursor().copy("copy rows from stdin") as copy:
            for some, of in batches(base, rows):
                of["meta"] = [json.dumps(it) for it in of["meta"]]
                for cells in zip(*of.values(), map(str, some.tolist()), strict=True):
                    copy.write_row(cells)
        paths = ["(meta->>'author')", "(meta->>'source')", "((meta->>'year')::int)"]
        indexes = [f"btree ({it})" for it in ["tenant", "stamp", *paths]]
        for index in [*indexes, "gin (readers)", f"hnsw (v vector_{metric}_ops)"]:
            db.execute(f"create index on rows using {index}")
        db.execute("analyze rows")
        db.execute(
            "set hnsw.iterative_scan = relaxed_order; set max_parallel_workers_per_gather = 0"
        )
        efforts = [0]

        def request(
            case: Case, query: Floats, values: Values, effort: int
        ) -> Callable[[], list[int]]:
            if effort != efforts[0]:
                db.execute(f"set hnsw.ef_search = {effort}")
                efforts[0] = effort
            order = f"v {'<->' if metric == 'l2' else '<=>'} %(v)b::real[]::vector"
            chosen = f"{', '.join(['id', *case.columns])} from rows"
            text = f"select {chosen} where {POSTGRES_FILTERS[case.kind.name]} order by {order} limit {case.k}"
            given = values | {"v": query.tolist()}
            return lambda: [cells[0] for cells in db.execute(text, given)]

        # The backend has one thread, whose time is known to the nanosecond.
        times = Path(f"/proc/{db.info.backend_pid}/schedstat")
        yield Peer(request, lambda: int(times.read_text().split()[0]) / 1e9)


REDIS_FILTERS = {
    "tenant": ".tenant == {t}",
    "stamp": ".stamp > {s}",
    "tenant and stamp": ".tenant == {t} and .stamp > {s}",
    "readers": ".first_reader in {g} or .second_reader in {g}",
    "not ids": "not (.id in {ids})",
    "JSON author and year": ".author == {a} and .year >= {y}",
    "JSON source": ".source == {s}",
}


@contextmanager
def redis_server(folder: Path) -> Iterator[tuple[Any, int]]:
    """A connection to a Redis that listens only on a socket in its folder, and its process."""
    import redis

    program, socket = os.environ.get("REDIS", "redis-server"), folder / "socket"
    if not shutil.which(program):
        sys.exit("set REDIS to the server of Redis 8, or leave out redis")
    line = [program, "--port", "0", "--unixsocket", str(socket), "--save", ""]
    with subprocess.Popen(line, cwd=folder, stdout=subprocess.DEVNULL) as server:
        try:
            while not socket.exists() and server.poll() is None:
                time.sleep(0.1)
            yield redis.Redis(unix_socket_path=str(socket), protocol=2), server.pid
        finally:
            server.kill()


@contextmanager
def vector_set(folder: Path, base: Floats, rows: Rows, metric: str) -> Iterator[Peer]:
    """A vector set of Redis: 8-bit codes by cosine, and flat attributes without an index."""
    assert metric == "cosine"
    with redis_server(folder) as (db, process):
        for some, of in batches(base, rows):
            adding = db.pipeline(transaction=False)
            for vector, id, tenant, stamp, readers, meta in zip(some, *of.values(), strict=True):
                own = {"id": id, "tenant": tenant, "stamp": stamp} | meta
                own |= {"first_reader": readers[0], "second_reader": readers[1]}
                words = ["SETATTR", json.dumps(own), "M", 16, "EF", 128]
                adding.execute_command("VADD", "rows", "FP32", vector.tobytes(), id, *words)
            adding.execute()

        def request(
            case: Case, query: Floats, values: Values, effort: int
        ) -> Callable[[], list[int]]:
            words = ["VSIM", "rows", "FP32", query.tobytes(), "COUNT", case.k, "EF", effort]
            words += ["NOTHREAD", *(["WITHATTRIBS"] if case.columns else [])]
            if values:
                spelled = {name: json.dumps(value) for name, value in values.items()}
                # By default it gives up after a hundred candidates for each result.
                words += ["FILTER-EF", len(base)]
                words += ["FILTER", REDIS_FILTERS[case.kind.name].format(**spelled)]
            return lambda: [int(id) for id in db.execute_command(*words)[:: 1 + bool(case.columns)]]

        times = Path(f"/proc/{process}/schedstat")
        yield Peer(request, lambda: int(times.read_text().split()[0]) / 1e9)


def measure(peer: Peer, files: Files, case: Case, goal: float) -> list[Point]:
    """Returns a point for each effort, until one has the recall `goal`."""
    queries = np.load(files.folder / "queries.npy")[:JUDGED_FILTERED]
    truth = np.load(files.truth(case.kind, "sealed"))[:, : case.k]
    values = files.values(case.kind, "queries").read_text().splitlines()
    points = list[Point]()
    for effort in [case.k, *(it for it in EFFORTS if it > case.k)]:
        pairs = zip(queries, values, strict=False)
        sends = [peer.request(case, query, json.loads(of), effort) for query, of in pairs]
        for send in sends[-10:]:
            send()
        began, end = peer.cpu_seconds(), time.monotonic() + SECONDS_MAX
        found = [send() for send in sends if time.monotonic() < end]
        cpu_us = (peer.cpu_seconds() - began) * 1e6 / len(found)
        wanted = [
            (set(true[true >= 0].tolist()), ids) for true, ids in zip(truth, found, strict=False)
        ]
        recall = float(np.mean([len(true & set(ids)) / len(true) for true, ids in wanted if true]))
        print(f"{case.name}: effort {effort}, recall {recall:.3f}, {cpu_us:,.0f} µs", flush=True)
        points.append(Point(cpu_us, recall))
        if recall >= goal:
            break
    return points


def main() -> None:
    name, files = sys.argv[1], Files(Path(sys.argv[2]))
    goals: dict[str, float] = json.loads(sys.argv[3])
    cases = [case for case in UNFILTERED + FILTERED if case.name in goals]
    base, growing = (np.load(files.folder / f"{state}.npy") for state in ("sealed", "growing"))
    start = {"qdrant": qdrant, "milvus": milvus, "pgvector": pgvector, "redis": vector_set}[name]
    rows = Rows(len(base) + len(growing))
    began = time.monotonic()
    with (
        tempfile.TemporaryDirectory() as folder,
        start(Path(folder), base, rows, files.metric) as peer,
    ):
        (files.folder / f"{name}.seconds").write_text(str(time.monotonic() - began))
        found = {case.name: measure(peer, files, case, goals[case.name]) for case in cases}
    (files.folder / f"{name}.json").write_text(json.dumps(found))


if __name__ == "__main__":
    main()

"""Writes the binary files in samples/: six made-up rows, as other programs save them.

The files are committed, so that the tests need no Python. After a change:

    pip install h5py numpy pyarrow && python3 crates/files/tests/samples.py
"""

import datetime
import gzip
import uuid
from decimal import Decimal
from pathlib import Path
from typing import Any

import h5py
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

OUT = Path(__file__).parent / "samples"
IDS = [101, 102, 104, 107, 111, 116]
TITLES = ["one", "two", "three", "four", "five", "six"]
# Whole numbers, so that every number type holds them.
VECTORS = np.arange(1, 25, dtype="f4").reshape(6, 4)
LISTS = VECTORS.tolist()


def table(**changes: Any) -> Any:
    """The clean table with some columns added, replaced, or removed by None."""
    columns = {"id": IDS, "title": TITLES, "embedding": list(VECTORS)} | changes
    return pa.table({name: values for name, values in columns.items() if values is not None})


def parquet(name: str, rows: Any, **options: Any) -> None:
    (OUT / name).parent.mkdir(exist_ok=True)
    pq.write_table(rows, OUT / name, store_schema=False, write_statistics=False, **options)


def with_fourth(vector: Any) -> list[Any]:
    return [*LISTS[:3], vector, *LISTS[4:]]


def vectors_in_parquet() -> None:
    forms = {
        "text-json": [str(vector) for vector in LISTS],
        "text-numpy": [str(vector) for vector in VECTORS],
        "blob": [vector.tobytes() for vector in VECTORS],
        "struct": [{"values": vector} for vector in LISTS],
        "null-vector": with_fourth(None),
        "nan-vector": with_fourth([1.0, float("nan"), 1.0, 1.0]),
        "short-vector": with_fourth([1.0]),
    } | {f"list-{kind}": list(VECTORS.astype(kind)) for kind in ["i1", "u1", "i8", "f2", "f8"]}
    for name, values in forms.items():
        parquet(f"{name}.parquet", table(embedding=values))
    parquet("wide.parquet", table(embedding=None, **{f"dim_{n}": VECTORS[:, n] for n in range(4)}))
    parquet("box.parquet", table(embedding=with_fourth(None), box=[[0.5, 1.5]] * 6))
    parquet("coordinates.parquet", table(location=[[0.0, 0.0]] + [[52.5, 13.5]] * 5))


def scalars_in_parquet() -> None:
    for name in ["_id", "pk", "doc_id", "__index_level_0__"]:
        parquet(f"id-{name.strip('_')}.parquet", table(id=None, **{name: IDS}))
    ids = {
        "decimal": pa.array([Decimal(number) for number in IDS], pa.decimal128(38, 0)),
        "float": [float(number) for number in IDS],
        "uuid": pa.array([uuid.UUID(int=number).bytes for number in IDS], pa.uuid()),
        "twice": [101, 102, 104, 102, 111, 116],
    }
    for name, values in ids.items():
        parquet(f"id-{name}.parquet", table(id=values))
    end = datetime.datetime(9999, 12, 31, tzinfo=datetime.UTC)
    columns = {
        "valid_to": [end] * 6,
        "ends": [[end]] * 6,
        "metadata": [{"page": 1, "tags": ["a"]}] * 6,
        "chunks": [[{"at": 0.5}]] * 6,
        "counts": pa.array([[("a", 1)]] * 6, pa.map_(pa.string(), pa.int8())),
        "price": [Decimal("19.99")] * 6,
        "huge": [Decimal(10**30 + 1)] * 6,
        "city": ["Köln".encode()] * 6,
        "score": [float("nan")] + [0.5] * 5,
        "unsigned": pa.array([2**32 - 1] * 6, pa.uint32()),
        "opens": [datetime.time(9, 30)] * 6,
        "Titel Größe": [True] * 6,
        "picture": [b"\xff\xd8"] * 6,
    }
    parquet("types.parquet", table(**columns), use_deprecated_int96_timestamps=True)
    beyond = {
        "count": pa.array([0, 2**64 - 1, 0, 0, 0, 0], pa.uint64()),
        "millis": pa.array([1, 0, 2**62, 0, 0, 0], pa.timestamp("ms")),
        "day": pa.array([1, 0, 0, 2**31 - 1, 0, 0], pa.date32()),
        "nanos": pa.array([-1] * 6, pa.timestamp("ns")),
    }
    parquet("beyond.parquet", table(**beyond))


def containers() -> None:
    for codec in ["none", "snappy", "gzip", "lz4", "zstd", "brotli"]:
        parquet(f"{codec}.parquet", table(), compression=codec)
    parquet("folder/part-2.PARQUET", table(id=None).slice(0, 3))
    parquet("folder/part-10.parquet", table(id=None).slice(3))
    (OUT / "folder/_SUCCESS").touch()
    (OUT / "packed.parquet.gz").write_bytes(gzip.compress((OUT / "none.parquet").read_bytes(), mtime=0))
    views = table(
        title=pa.array(TITLES, pa.string_view()),
        embedding=pa.array(LISTS, pa.large_list(pa.float32())),
    )
    fixed = table(
        title=pa.array(TITLES).dictionary_encode(),
        embedding=pa.array(LISTS, pa.list_(pa.float32(), 4)),
    )
    for name, rows, new, compression in [
        ("views.arrow", views, pa.ipc.new_file, None),
        ("lz4.feather", fixed, pa.ipc.new_file, "lz4"),
        ("stream.arrow", fixed, pa.ipc.new_stream, "zstd"),
    ]:
        options = pa.ipc.IpcWriteOptions(compression=compression)
        with new(str(OUT / name), rows.schema, options=options) as writer:
            writer.write_table(rows, max_chunksize=4)


def arrays() -> None:
    for kind in ["i1", "i2", "i4", "i8", "u1", "u2", "u4", "u8", "f2", "f4", "f8"]:
        np.save(OUT / f"{kind}.npy", VECTORS.astype(kind))
    np.save(OUT / "fortran-big-endian.npy", np.asfortranarray(VECTORS.astype(">f8")))
    np.save(OUT / "object.npy", np.array([None], dtype=object))
    np.save(OUT / "query.npy", VECTORS[0])
    np.savez(OUT / "stored.npz", ids=IDS, title=TITLES, embeddings=VECTORS)
    np.savez_compressed(OUT / "packed.npz", ids=IDS, title=TITLES, x=np.asfortranarray(VECTORS))
    with h5py.File(OUT / "ann.hdf5", "w") as file:
        file.attrs["distance"] = "angular"
        file["train"] = VECTORS
        file.create_dataset("test", data=VECTORS[:2].astype(">f2"), compression="gzip")
        file["neighbors"] = np.array([[0, 2**24 + 1], [1, 0]], "i8")
    for ending, kind in [("FVECS", "f4"), ("bvecs", "u1"), ("ivecs", "i4")]:
        rows = [np.int32(4).tobytes() + row.tobytes() for row in VECTORS.astype(kind)]
        (OUT / f"bare.{ending}").write_bytes(b"".join(rows))
    for ending, kind in [("fbin", "f4"), ("u8bin", "u1"), ("i8bin", "i1")]:
        header = np.array(VECTORS.shape, "u4").tobytes()
        (OUT / f"bare.{ending}").write_bytes(header + VECTORS.astype(kind).tobytes())


def unread() -> None:
    """Sound HDF5 files that are not read (the first needs HDF5 2.0), and checksums of pages."""
    with h5py.File(OUT / "latest.hdf5", "w", libver="latest") as file:
        file.create_dataset("train", data=VECTORS, compression="gzip")
    with h5py.File(OUT / "szip.hdf5", "w") as file:
        file.create_dataset("train", data=np.ones((64, 4), "f4"), compression="szip")
    with h5py.File(OUT / "virtual.hdf5", "w") as file:
        layout = h5py.VirtualLayout(VECTORS.shape, "f4")
        layout[:] = h5py.VirtualSource("ann.hdf5", "train", VECTORS.shape)
        file.create_virtual_dataset("train", layout)
    with h5py.File(OUT / "external.hdf5", "w") as file:
        file.create_dataset("train", VECTORS.shape, "f4", external=[("bare.fbin", 8, 96)])
    with h5py.File(OUT / "link.hdf5", "w") as file:
        file["train"] = VECTORS
        file["base"] = h5py.SoftLink("/train")
    parquet("checksums.parquet", table(), compression="none", write_page_checksum=True)


if __name__ == "__main__":
    vectors_in_parquet()
    scalars_in_parquet()
    containers()
    arrays()
    unread()

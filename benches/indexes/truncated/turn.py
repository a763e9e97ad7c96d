"""Turns vectors so that their first dimensions tell most. Run by benches/indexes/truncated.sh."""

import sys

import numpy as np

K = 10


def main(prefix: str, folder: str, rows: str) -> None:
    base = np.load(f"{prefix}.base.f16.npy")[: int(rows)].astype("f4")
    queries = np.load(f"{prefix}.query.f16.npy").astype("f4")
    base /= np.linalg.norm(base, axis=1, keepdims=True)
    truth = [np.argsort(-(base @ query))[:K] for query in queries]
    np.save(f"{folder}/truth.npy", np.array(truth, "i4"))
    # The mean stays, so this is a rotation, and all cosines stay too.
    axes = np.linalg.eigh(base.T @ base)[1][:, ::-1]
    for part, vectors in [("base", base), ("query", queries)]:
        np.save(f"{folder}/plain.{part}.npy", vectors)
        np.save(f"{folder}/turned.{part}.npy", vectors @ axes)


if __name__ == "__main__":
    main(*sys.argv[1:])

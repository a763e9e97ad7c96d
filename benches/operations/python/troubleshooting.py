"""Plays the case of docs/troubleshooting.md. Prints its commands' output, and draws its pictures."""

import os
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import matplotlib.pyplot as plt
import numpy as np
import vicinal

ROWS, RATE, STAGE_S = 500_000, 40, 15
RANDOM = np.random.default_rng(1)
VECTORS = RANDOM.standard_normal((ROWS, 8), np.float32)
CODES = [RANDOM.bytes(30).hex() for _ in range(ROWS)]
DECLARATION = """collection: products
vectors:
  - { name: vector, dimension: 8, metric: l2 }
columns:
  - { name: codes, type: string, index: INDEX }
"""


def shop(products: vicinal.Collection, filtering: threading.Event, closed: threading.Event) -> None:
    while not closed.wait(1 / RATE - time.monotonic() % (1 / RATE)):
        row = int(RANDOM.integers(ROWS))
        by_code = f"codes like '%{CODES[row][5:15]}%'" if filtering.is_set() else None
        products.search(VECTORS[row], filter=by_code)


def draw(windows: list[Any], events: dict[str, float], path: Path) -> None:
    plt.rcParams |= {"svg.fonttype": "none", "svg.hashsalt": "vicinal", "font.size": 10}
    figure, axes = plt.subplots(figsize=(8, 3), layout="constrained")
    start = windows[0]["start_unix_s"]
    searches = {
        window["start_unix_s"] - start + 0.5: of
        for window in windows
        for of in window["rpcs"]
        if of["rpc"] == "Search.Search"
    }
    for name, colour in [("p99", "#c44536"), ("p50", "#0b6e4f")]:
        times = [of[f"{name}_us"] / 1e3 for of in searches.values()]
        axes.plot(list(searches), times, color=colour, label=name)
    for event, moment in events.items():
        axes.axvline(moment - start, color="#888888", linestyle=":")
        axes.text(moment - start, 1.02, event, ha="center", transform=axes.get_xaxis_transform())
    axes.set(xlabel="seconds", ylabel="time of a search, ms", ylim=(0, None))
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False)
    figure.savefig(path, metadata={"Date": None, "Creator": None})


def play(db: vicinal.LocalDatabase, folder: Path) -> None:
    def run(command: str) -> None:
        print(f"\n$ vicinal {command}", flush=True)
        line = [os.environ["VICINAL_PROGRAM"], *command.split(), "--address", db.address]
        subprocess.run(line, cwd=folder, check=True)

    def declare(index: str) -> None:
        (folder / "collection.yaml").write_text(DECLARATION.replace("INDEX", index))
        run("apply -f collection.yaml --wait")

    declare("auto")
    db["products"].insert({"id": np.arange(ROWS), "vector": VECTORS, "codes": CODES})
    db["products"].flush(wait_indexed=True)
    filtering, closed, start = threading.Event(), threading.Event(), time.time()
    with ThreadPoolExecutor(1) as pool:
        shopping = pool.submit(shop, db["products"], filtering, closed)
        try:
            time.sleep(STAGE_S)
            filtering.set()
            events = {"the new filter": time.time()}
            run(f"profile cpu --seconds {STAGE_S} --top 5 --svg slow-flame.svg")
            for command in ["top --span 30s --step 5s", "top", "slow -n 1 --plans", "doctor"]:
                run(command)
            events["vicinal apply"] = time.time()
            declare("trigram")
            time.sleep(STAGE_S)
            run("top")
            run("doctor --span 10s")
        finally:
            closed.set()
        shopping.result()
    draw(db.windows(int(time.time() - start), step_s=1)["total"], events, folder / "slow.svg")


if __name__ == "__main__":
    with (
        tempfile.TemporaryDirectory() as data,
        vicinal.local(data, settings={"slow.threshold_ms": 5}) as server,
    ):
        play(server, Path(sys.argv[1]))

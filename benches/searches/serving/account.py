"""Divides the server's CPU time for a search into the index's and the rest."""

import json
import subprocess
from dataclasses import dataclass

import numpy as np
from files import JUDGED, PLAIN, Files
from server import CPU, Report, Server, system_seconds
from table import ASKED, Line, at_recall

EFFORTS = [4, 7, 10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320]
# A search of so few rows costs its request, and hardly more.
FEW_ROWS = 10


@dataclass(frozen=True)
class Account:
    """The CPU µs of one search, in one round."""

    server: float
    recall: float
    # The index alone, at the recall that was asked for and at the one that the server has found.
    index_as_asked: float
    index_as_found: float
    request: float
    # What the operating system takes beyond its part of that request. Fewer answers share a wake-up.
    system: float
    # All threads that answer no requests. At rest, most of their work is audits.
    upkeep: float

    def parts(self) -> dict[str, float]:
        named = {
            f"the index alone, at recall {ASKED}": self.index_as_asked,
            "the recall beyond that": self.index_as_found - self.index_as_asked,
            f"the request, as for {FEW_ROWS} rows": self.request,
            "further system time": self.system,
            "audits and other upkeep": self.upkeep,
        }
        return named | {"the rest": self.server - sum(named.values()), "all": self.server}


class Accountant:
    """Lets a server, the same index in process, and a collection of few rows take turns."""

    def __init__(self, server: Server, files: Files) -> None:
        self.server, self.files = server, files
        folder = files.folder
        np.save(folder / "few.npy", np.load(folder / "warm.npy")[:FEW_ROWS])
        words = ["import", "-c", "few", "--metric", files.metric, folder / "few.npy"]
        server.run(server.program, *words, "--wait-indexed")
        np.save(folder / "judged.npy", np.load(folder / "queries.npy")[:JUDGED])
        np.save(folder / "judged.truth.npy", np.load(files.truth(PLAIN.kind, "sealed"))[:JUDGED])
        (folder / "built").mkdir(exist_ok=True)

    def index_curve(self, recall: float) -> list[Line]:
        """The rates of the index on one thread, up to a recall. The first call builds it."""
        folder = self.files.folder
        options = {
            "base": folder / "sealed.npy",
            "query": folder / "judged.npy",
            "truth": folder / "judged.truth.npy",
            "metric": self.files.metric,
            "effort": ",".join(map(str, EFFORTS)),
            "until-recall": recall,
            "passes": 2,
            "save": folder / "built",
            "load": folder / "built",
        }
        flags = [f"--{flag}={value}" for flag, value in options.items()]
        line = [self.server.program, "bench", "ann", "--json", *flags]
        return list(map(json.loads, subprocess.check_output(line, text=True).splitlines()))

    def round(self, seconds: float) -> Account:
        server = self.server
        before = server.upkeep_seconds()
        system = [system_seconds(server.process.pid)]
        report = server.search(PLAIN, seconds, "queries", "sealed")
        upkeep = (server.upkeep_seconds() - before) * 1e6 / (report["qps"] * seconds)
        system.append(system_seconds(server.process.pid))
        words = ["bench", "load", "-c", "few", "--query", self.files.folder / "queries.npy"]
        few: Report = server.run(server.client, *words, "--seconds", seconds)
        system.append(system_seconds(server.process.pid))
        own_system, few_system = np.diff(system) * 1e6 / seconds / [report["qps"], few["qps"]]
        curve = self.index_curve(max(ASKED, report["recall"]))
        return Account(
            server=report[CPU],
            recall=report["recall"],
            index_as_asked=micros(curve, ASKED),
            index_as_found=micros(curve, report["recall"]),
            request=server.whole(PLAIN, few)[CPU],
            system=float(own_system - few_system),
            upkeep=upkeep,
        )


def micros(curve: list[Line], recall: float) -> float:
    rate = at_recall(curve, recall)
    if rate is None:
        raise SystemExit(f"the index does not reach recall {recall:.3f} at effort {EFFORTS[-1]}")
    return 1e6 / rate

"""What is measured for docs/benchmarks.md."""

from dataclasses import dataclass, field
from pathlib import Path

MODEL = "Xenova/all-MiniLM-L6-v2"


@dataclass(frozen=True)
class Part:
    """Some runs of the scripts in benches/, whose tables the page names."""

    commands: list[list[object]]
    # The files that the commands draw. They keep their names in docs/pictures.
    plots: list[Path] = field(default_factory=list)
    # Whether it also measures the program OLD, if that is set.
    compares: bool = False


def all_parts(folder: Path, datasets: Path) -> dict[str, Part]:
    sets = folder / "serving"
    scifact = datasets / "text/scifact"

    def churn(options: str) -> list[object]:
        return ["searches/churn.sh", sets, "--warm", 10, *options.split()]

    searches = "--sets xlmr250k --parts plain filters scattered curves writes qdrant --warm 20 --rounds 3"
    return {
        "searches": Part(
            [["searches/serving.sh", sets, *searches.split()]],
            plots=[sets / "xlmr250k/peers.svg", sets / "xlmr250k/curves.svg"],
            compares=True,
        ),
        "changes": Part([churn("--seconds 120 --qdrant")], plots=[sets / "xlmr250k/churn.svg"], compares=True),
        "fast-changes": Part([churn("--seconds 50 --rows 12000 --replaced 600")]),
        "model": Part(
            [
                ["text/inference.sh", "cost", MODEL, scifact],
                ["text/inference.sh", "waits", MODEL, scifact],
                ["text/inference.sh", "quality", MODEL, scifact, "english"],
            ]
        ),
        "folder": Part([["text/folder.sh"]]),
        "vectordbbench": Part([["clients/vectordbbench.sh"]]),
    }

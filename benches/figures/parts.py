"""What is measured for docs/benchmarks.md."""

from dataclasses import dataclass, field
from pathlib import Path

MODEL = "Xenova/all-MiniLM-L6-v2"
INDEX_SETS = ["wordnet384", "joined3072"]


@dataclass(frozen=True)
class Part:
    """Some runs of the scripts in benches/, whose tables the page names."""

    commands: list[list[object]]
    # The files that the commands draw. They keep their names in docs/pictures.
    plots: list[Path] = field(default_factory=list)
    # Results and indexes of another program, which a script would take as they are.
    stale: list[Path] = field(default_factory=list)
    # Whether it also measures the program OLD, if that is set.
    compares: bool = False


def all_parts(folder: Path, datasets: Path) -> dict[str, Part]:
    sets = folder / "serving"
    board = folder / "vectors"
    paragraphs = folder / "paragraphs"
    scifact = datasets / "text/scifact"

    def serving(name: str, options: str) -> list[object]:
        return ["searches/serving.sh", sets, "--sets", name, *options.split()]

    def churn(options: str) -> list[object]:
        return ["searches/churn.sh", sets, "--warm", 10, *options.split()]

    columns = ["AUTO", "SymphonyQG", "SymphonyQG-L2"]
    return {
        "searches": Part(
            [serving("xlmr250k", "--parts plain filters scattered curves writes qdrant --warm 20 --rounds 3")],
            plots=[sets / "xlmr250k/peers.svg", sets / "xlmr250k/curves.svg"],
            compares=True,
        ),
        "long": Part([serving("joined1536", "--parts plain qdrant --warm 20 --pairs 7")], compares=True),
        "account": Part([serving("sift1m", "--parts account --warm 15 --pairs 7")], stale=[sets / "sift1m/built"]),
        "indexes": Part(
            [["indexes/vectors.sh", board, "--sets", *INDEX_SETS, "--only", *columns, "--rounds", 7]],
            stale=[board / name / it for name in INDEX_SETS for it in ("AUTO.jsonl", "turns.jsonl", "built")],
        ),
        "changes": Part([churn("--seconds 120 --qdrant")], plots=[sets / "xlmr250k/churn.svg"], compares=True),
        "fast-changes": Part([churn("--seconds 50 --rows 12000 --replaced 600")]),
        "words": Part([["text/words.sh", "paragraphs", paragraphs], ["text/words.sh", "speed", paragraphs]]),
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

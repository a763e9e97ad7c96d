"""Rates at one recall, measured in turns. A rented machine changes its speed within seconds."""

import statistics
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from table import ASKED, Line, at_recall, markdown, read

KS = (10, 100)

# Takes k and ascending efforts. It measures them as they are asked for, or until one is enough.
Side = Callable[[int, list[int]], Iterable[Line]]


def around(side: Side, k: int, efforts: list[int]) -> list[int]:
    """The first effort that reaches the recall, and the one before it. Empty if none does."""
    scaled = [effort * k // KS[0] for effort in efforts]
    for at, line in enumerate(side(k, scaled)):
        if line["recall"] >= ASKED:
            return scaled[max(at - 1, 0) : at + 1]
    return []


def measure(sides: dict[str, Side], efforts: list[int], rounds: int) -> Iterator[Line]:
    """Each line has the rates of one round."""
    for k in KS:
        near = {name: around(side, k, efforts) for name, side in sides.items()}
        for _ in range(rounds):
            rates = {
                name: at_recall(list(sides[name](k, of)), ASKED) for name, of in near.items() if of
            }
            yield {"k": k, "rates": rates}


def show(board: Path, names: list[str]) -> None:
    rows = [["in turns", "k", "AUTO", "beside", "its rate", "AUTO / it, median", "quartiles"]]
    for name in names:
        for k in KS:
            rounds = [line["rates"] for line in read(board, name, "turns") if line["k"] == k]
            rounds = [rates for rates in rounds if "AUTO" in rates]
            for other in [side for rates in rounds[:1] for side in rates if side != "AUTO"]:
                ratios = sorted(rates["AUTO"] / rates[other] for rates in rounds)
                ours, theirs = (
                    statistics.median(of[side] for of in rounds) for side in ("AUTO", other)
                )
                low, high = ratios[len(ratios) // 4], ratios[-1 - len(ratios) // 4]
                figures = [
                    f"{theirs:,.0f}",
                    f"{statistics.median(ratios):.2f}",
                    f"{low:.2f} to {high:.2f}",
                ]
                rows.append([name, str(k), f"{ours:,.0f}", other, *figures])
    markdown(rows)

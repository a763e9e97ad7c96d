"""Draws useful answers against offered load as SVG, with a panel for each kind of request."""

import math
from dataclasses import dataclass

COLOURS = ["#0072b2", "#e69f00", "#009e73", "#cc79a7"]
TITLES = {"cheap": "Cheap searches", "costly": "Costly searches", "writes": "Writes"}
WIDTH, HEIGHT, LEFT, TOP, GAP = 230, 180, 60, 34, 34


@dataclass
class Line:
    """The points are offered load and answers in time, both as multiples of the capacity."""

    kind: str
    label: str
    points: list[tuple[float, float]]


def text(x: float, y: float, words: str, anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{words}</text>'


def panel(lines: list[Line], left: int, top_share: float) -> list[str]:
    loads = sorted({load for line in lines for load, _ in line.points})
    span = math.log(loads[-1] / loads[0]) or 1.0

    def x(load: float) -> float:
        return left + WIDTH * math.log(load / loads[0]) / span

    def y(share: float) -> float:
        return TOP + HEIGHT * (1 - share / top_share)

    parts = [text(left + WIDTH / 2, TOP - 14, TITLES[lines[0].kind])]
    parts += [text(x(load), TOP + HEIGHT + 18, f"{load:g}") for load in loads]
    for half in range(int(2 * top_share) + 1):
        parts.append(f'<path d="M{left} {y(half / 2):.0f}h{WIDTH}" stroke="#ddd"/>')
        if left == LEFT:
            parts.append(text(left - 8, y(half / 2) + 4, f"{50 * half} %", "end"))
    for at, line in enumerate(lines):
        points = " ".join(f"{x(load):.0f},{y(share):.0f}" for load, share in line.points)
        colour = COLOURS[at % len(COLOURS)]
        parts.append(f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2"/>')
    return parts


def draw(lines: list[Line]) -> str:
    kinds = list(dict.fromkeys(line.kind for line in lines))
    top_share = max(1.0, math.ceil(2 * max(share for of in lines for _, share in of.points)) / 2)
    width, height = max(LEFT + len(kinds) * (WIDTH + GAP), 800), TOP + HEIGHT + 76
    parts = [f'<rect width="{width}" height="{height}" fill="white"/>']
    for at, kind in enumerate(kinds):
        parts += panel([of for of in lines if of.kind == kind], LEFT + at * (WIDTH + GAP), top_share)
    axes = "Answers in time, as a share of the capacity, against the offered load in capacities"
    parts.append(text(width / 2, height - 36, axes))
    for at, label in enumerate(dict.fromkeys(line.label for line in lines)):
        left, colour = LEFT + 190 * at, COLOURS[at % len(COLOURS)]
        parts.append(f'<path d="M{left} {height - 16}h18" stroke="{colour}" stroke-width="2"/>')
        parts.append(text(left + 24, height - 12, label, "start"))
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}"'
    return "\n".join([f'{head} font-family="sans-serif" font-size="13">', *parts, "</svg>\n"])

"""The vertices that AUTO expands for recall 0.95. No noise changes them, so they show a worse graph."""

import json
from pathlib import Path

from table import ASKED, at_recall, markdown, read

KEPT = Path(__file__).with_name("vertices.json")
RISE_MAX = 1.1


def check(board: Path, names: list[str], is_new: bool) -> bool:
    """Returns whether no set needs a tenth more than is kept. With `is_new`, today's are kept."""
    kept: dict[str, float] = json.loads(KEPT.read_text())
    curves = {name: lines for name in names if (lines := read(board, name, "AUTO"))}
    needed = {name: at_recall(lines, ASKED, "expanded") for name, lines in curves.items()}
    if is_new:
        kept |= {name: round(count, 1) for name, count in needed.items() if count}
        KEPT.write_text(json.dumps(kept, indent=2, sort_keys=True) + "\n")
    worse = [
        name
        for name, count in needed.items()
        if name in kept and (count or float("inf")) > RISE_MAX * kept[name]
    ]
    rows = [["set", "vertices", "kept", "verdict"]]
    for name, count in needed.items():
        figures = [f"{of:.1f}" if of else "none" for of in (count, kept.get(name))]
        rows.append([name, *figures, "too many" if name in worse else ""])
    markdown(rows)
    return not worse

"""Measures the parts that a program still lacks, and writes the page. See benches/figures.sh."""

import argparse
import hashlib
import os
import re
import shutil
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

import page
from parts import Part, all_parts

BENCHES = Path(__file__).resolve().parents[1]
DOCS = BENCHES.parent / "docs"


def say(text: str) -> None:
    print(f"figures: {text}", file=sys.stderr, flush=True)


def machine() -> str:
    """A table of when and where the measurements run."""
    described = Path("/proc/cpuinfo").read_text()
    cpu = dict(re.findall(r"(?m)^(model name|cpu family|model|flags)\s*: (.*)", described))
    widest = next((name for flag, name in [("avx512f", "AVX-512"), ("avx2", "AVX2")] if flag in described), "")
    name = f"{cpu['model name']}, family {cpu['cpu family']}, model {cpu['model']}" if "cpu family" in cpu else "unknown"
    facts = {
        "day": datetime.now(UTC).date(),
        "CPU": name + (f", with {widest}" if widest else ""),
        "cores": len(os.sched_getaffinity(0)),
        "memory": f"{os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE') / 2**30:.0f} GiB",
    }
    return "| the run | |\n|---|---|\n" + "".join(f"| {key} | {value} |\n" for key, value in facts.items())


def measure(part: Part, program: Path, result: Path) -> bool:
    """Writes the result only if all commands succeed. Its plots go beside it."""
    for path in filter(Path.exists, part.stale):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    environment = os.environ | {"VICINAL": str(program)}
    if not part.compares:
        environment.pop("OLD", None)
    unfinished = result.with_suffix(".unfinished")
    with unfinished.open("w") as out:
        for script, *words in part.commands:
            line = [str(BENCHES / str(script)), *map(str, words)]
            if status := subprocess.run(line, env=environment, stdout=out, check=False).returncode:
                say(f"{' '.join(line)} failed with status {status}; {unfinished} has what it printed")
                return False
            print(file=out, flush=True)
    for plot in part.plots:
        shutil.copy(plot, result.parent)
    unfinished.rename(result)
    return True


def write_page(parts: dict[str, Part], results: Path) -> None:
    path = DOCS / "benchmarks.md"
    printed = {it.stem: it.read_text() for it in results.glob("*.md")}
    path.write_text(page.filled(path.read_text(), printed))
    for part in parts.values():
        for plot in part.plots:
            shutil.copy(results / plot.name, DOCS / "pictures")
    say(f"wrote {path} and its plots. Check that its sentences, and those of README.md, still fit the figures")


def main() -> int:
    names = list(all_parts(Path(), Path()))
    parser = argparse.ArgumentParser(prog="benches/figures.sh")
    parser.add_argument("program", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("folder", type=Path, metavar="DIR")
    parser.add_argument("--parts", nargs="+", choices=names, default=names, help="measure only these now")
    options = parser.parse_args()
    datasets = Path(os.environ.get("VICINAL_DATASETS", "")).resolve()
    if not (datasets / "wordnet384.base.f16.npy").exists():
        parser.error("set VICINAL_DATASETS to the folder with sift1m, wordnet384 and SciFact")
    program = options.program.resolve()
    parts = all_parts(options.folder.resolve(), datasets)
    with program.open("rb") as file:
        results = options.folder / "results" / hashlib.file_digest(file, "sha256").hexdigest()[:12]
    results.mkdir(parents=True, exist_ok=True)
    is_whole = True
    for name in options.parts:
        if (result := results / f"{name}.md").exists():
            continue
        say(f"measuring {name}")
        began = time.monotonic()
        (results / "run.md").write_text(machine())
        is_whole &= measure(parts[name], program, result)
        say(f"{name} took {(time.monotonic() - began) / 60:.1f} minutes")
    if missing := [name for name in names if not (results / f"{name}.md").exists()]:
        say(f"the page is not written, since {results} lacks {', '.join(missing)}")
    else:
        write_page(parts, results)
    return 0 if is_whole else 1


if __name__ == "__main__":
    sys.exit(main())

"""Acts as a careless operator of two real servers, and checks what the commands claim.

A seed decides the steps. It does not decide how far a killed process has come.
"""

import argparse
import sys
import tempfile
from collections import Counter
from pathlib import Path

from sites import Fault
from steps import WEIGHTS, write
from world import World


def play(world: World, step_count: int) -> None:
    try:
        world.primary.start()
        world.standby.start()
        world.connect()
        for step in [write, *world.random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=step_count)]:
            world.transcript.append(f"-- {step.__name__}")
            step(world)
            world.check()
    finally:
        world.primary.kill()
        world.standby.kill()


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("it must be at least 1")
    return int(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program vicinal")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=positive, default=200, help="how many seeds to play")
    parser.add_argument("--steps", type=positive, default=25, help="the steps of each seed")
    options = parser.parse_args()
    checked: Counter[str] = Counter()
    failures = 0
    for seed in range(options.seed, options.seed + options.seeds):
        with tempfile.TemporaryDirectory(prefix="vicinal-drill.") as folder:
            world = World(options.program.resolve(), Path(folder), seed)
            try:
                play(world, options.steps)
                print(f"seed {seed}: ok", flush=True)
            except Fault as fault:
                failures += 1
                print(*world.transcript, f"FAILED seed {seed}: {fault}", sep="\n", flush=True)
            checked += world.checked
    print("\n checks  claim")
    for claim, count in checked.most_common():
        print(f"{count:7}  {claim}")
    print(f"\n{failures} of {options.seeds} seeds have failed")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())

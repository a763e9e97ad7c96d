"""Prints a result of VectorDBBench as a table: result.py FILE."""

import json
import sys
from pathlib import Path


def main() -> None:
    [case] = json.loads(Path(sys.argv[1]).read_text())["results"]
    # A case that has failed does not change the harness's exit status.
    if case["label"] != ":)":
        sys.exit("vectordbbench: the case did not succeed")
    figures = case["metrics"]
    print("| reported by VectorDBBench | value |\n|---|--:|")
    print(f"| the load, until the index stands | {figures['load_duration']:.1f} s |")
    print(f"| searches a second, at the best number of clients | {figures['qps']:,.0f} |")
    print(f"| p99 of one client | {figures['serial_latency_p99'] * 1e3:.1f} ms |")
    print(f"| recall of 100 hits | {figures['recall']:.3f} |")


if __name__ == "__main__":
    main()

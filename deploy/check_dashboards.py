"""Sends every query of the dashboard and the alerts to a Prometheus that scrapes a real server.

deploy/check-dashboards.sh runs it, with the program as its argument.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

TREE = Path(__file__).resolve().parent.parent
DEPLOY = TREE / "deploy"
PATIENCE_S = 30

# A healthy single server may lack these. They need a cluster, a store, TLS, a collector, a
# control group, a schedule, an index or a failure.
RARE = re.compile(
    r"vicinal_(cluster_|node_away|shards_|replica_|leader_|(reads|writes)_forwarded|searches_hedged|tier_|store_"
    r"|backup_|tls_|traces_|cpu_throttled|recall_drift|index_bytes|audit_dropped|findings|slow_requests)"
)
VARIABLES = {"$job": "vicinal", "$instance": ".*", "$__rate_interval": "1m"}
LABELS_OF_PROMETHEUS = {"job", "instance", "le"}
# No proxy of the environment is asked for loopback.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("VICINAL_")}


def table() -> dict[str, set[str]]:
    """Returns the labels of every series that a server can have."""
    source = TREE / "crates/observe/src"
    text = "".join(path.read_text() for path in [source / "table.rs", *source.glob("table/*.rs")])
    constants = dict(re.findall(r'const (\w+): &str =\s*("\w+");', text))
    series = {}
    for kind, name, labels in re.findall(r'(counter|gauge|histogram)\(\s*("?\w+"?),\s*"(.*?)"', text):
        for ending in ["_bucket", "_sum", "_count"] if kind == "histogram" else [""]:
            series[constants.get(name, name).strip('"') + ending] = set(labels.split())
    return series


def metrics_of(query: str) -> set[str]:
    return set(re.findall(r"\bvicinal_\w+", query))


def unknown_names(query: str, legend: str, known: dict[str, set[str]]) -> set[str]:
    """Returns the metrics that the table lacks, or else the labels that none of them has."""
    metrics = metrics_of(query)
    if missing := metrics - known.keys():
        return missing
    labels = set(re.findall(r'(\w+)(?:=~|!~|!=|=)"', query))
    labels |= set(re.findall(r"\{\{ ?(?:\$labels\.)?(\w+) ?\}\}", legend))
    for group in re.findall(r"\bby \((.*?)\)", query):
        labels |= set(group.split(", "))
    return labels.difference(LABELS_OF_PROMETHEUS, *(known[metric] for metric in metrics))


def panel_queries() -> list[tuple[str, str, str]]:
    """Returns the title, query and legend of every line in the dashboard."""
    panels = json.loads((DEPLOY / "grafana/vicinal.json").read_text())["panels"]
    if len({panel["id"] for panel in panels}) < len(panels):
        sys.exit("two panels have the same id")
    queries = []
    for panel in panels:
        for target in panel.get("targets", []):
            query = re.sub(r"\$\w+", lambda name: VARIABLES[name[0]], target["expr"])
            queries.append((panel["title"], query, target["legendFormat"]))
    return queries


def within_patience(is_done: Callable[[], object]) -> bool:
    end = time.monotonic() + PATIENCE_S
    while not is_done():
        if time.monotonic() > end:
            return False
        time.sleep(0.1)
    return True


@contextmanager
def started(command: list[str], env: dict[str, str], log: Path, ready: str) -> Iterator[re.Match[str]]:
    """Runs a server, and gives the match of `ready` in its log."""
    with log.open("w") as file:
        process = subprocess.Popen(command, env=env, stdout=file, stderr=file)
    try:
        within_patience(lambda: process.poll() is not None or re.search(ready, log.read_text()))
        found = re.search(ready, log.read_text())
        if not found:
            sys.exit(f"{command[0]} did not start:\n{log.read_text()}")
        yield found
    finally:
        process.kill()
        process.wait()


def ask(prometheus: str, path: str, **parameters: str) -> Any:
    url = f"http://{prometheus}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
    try:
        with HTTP.open(url, timeout=PATIENCE_S) as answer:
            return json.load(answer)["data"]
    except urllib.error.HTTPError as error:
        sys.exit(f"Prometheus refused {path} {parameters}: {error.read().decode()}")


def configure(folder: Path, target: str) -> Path:
    """Writes the shipped configuration with this machine's addresses and paths, and less waiting."""
    text = (DEPLOY / "prometheus/prometheus.yaml").read_text()
    for old, new in [
        ("node-1:7879, node-2:7879, node-3:7879", f'"{target}"'),
        ("/run/secrets/metrics", str(folder / "metrics.key")),
        ("alerts.yaml", json.dumps(str(DEPLOY / "prometheus/alerts.yaml"))),
        ("15s", "500ms"),
    ]:
        if old not in text:
            sys.exit(f"prometheus.yaml no longer has {old}")
        text = text.replace(old, new)
    path = folder / "prometheus.yaml"
    path.write_text(text)
    subprocess.run(["promtool", "check", "config", path], check=True)
    return path


def alert_problems(rule: Any) -> Iterator[str]:
    name, tests = rule["name"], (DEPLOY / "prometheus/alerts.test.yaml").read_text()
    # Other programs write to the same disk, and a few seconds of that make a steep forecast.
    calm = ["inactive", "pending"] if name == "VicinalDiskFillsUp" else ["inactive"]
    if rule["health"] != "ok" or rule["state"] not in calm:
        yield f"{name} is {rule['health']} and {rule['state']} on a healthy server"
    if f"- alertname: {name}\n" not in tests or f"{{alertname: {name}, " not in tests:
        yield f"{name} needs a test in which it fires, and one in which it is silent"
    if f"`{name}`" not in (TREE / "docs/monitoring.md").read_text():
        yield f"{name} is not in docs/monitoring.md"


def problems(prometheus: str, work: Callable[[], None]) -> list[str]:
    known, panels = table(), panel_queries()

    def is_empty(query: str) -> bool:
        return not ask(prometheus, "query", query=query)["result"]

    def empty_panels() -> list[str]:
        work()
        empty = [(title, query) for title, query, _ in panels if is_empty(query)]
        common = [it for it in empty if not RARE.search(it[1]) and metrics_of(it[1]) <= known.keys()]
        return [f"{title}: no data for {query}" for title, query in common]

    found = [] if within_patience(lambda: not empty_panels()) else empty_panels()
    rules = [rule for group in ask(prometheus, "rules")["groups"] for rule in group["rules"]]
    alerts = [(rule["name"], rule["query"], rule["annotations"]["summary"]) for rule in rules]
    scraped = set(ask(prometheus, "label/__name__/values"))
    for title, query, legend in panels + alerts:
        found += [f"{title}: {name} is not in the table of metrics" for name in unknown_names(query, legend, known)]
        absent = (metrics_of(query) & known.keys()) - scraped
        found += [f"{title}: {name} is not in /metrics" for name in absent if not RARE.match(name)]
    found += [problem for rule in rules for problem in alert_problems(rule)]
    print(f"sent {len(panels)} queries of the dashboard, and evaluated {len(rules)} alerts")
    return sorted(set(found))


def check(program: str, folder: Path) -> list[str]:
    settings = ENVIRONMENT | {
        "VICINAL_STORAGE__DIRECTORY": str(folder / "data"),
        "VICINAL_STORAGE__DISK_RESERVE_BYTES": "1048576",
        "VICINAL_STORAGE__LOG_FILE_BYTES": "1048576",
        "VICINAL_SERVER__ADDRESS": "127.0.0.1:0",
        "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
        "VICINAL_SEARCH__PROFILE_MACHINE": "false",
        "VICINAL_CACHE__RESULT_BYTES": "1048576",
        # As in a cluster, /metrics then needs a key.
        "VICINAL_AUTH__REQUIRED": "always",
    }
    ready = r"serves (\S+) \(gRPC\) and (\S+) \(HTTP\)"
    with started([program, "serve"], settings, folder / "server.log", ready) as server:
        key = (folder / "data/admin.key").read_text().strip()
        client = ENVIRONMENT | {"VICINAL_ADDRESS": server[1], "VICINAL_KEY": key}
        ids = iter(range(1, 10_000))

        def run(*arguments: str, code: int = 0) -> None:
            done = subprocess.run([program, *arguments], env=client, capture_output=True, text=True, check=False)
            if done.returncode != code:
                sys.exit(f"vicinal {' '.join(arguments)}: {done.stdout}{done.stderr}")

        def work() -> None:
            run("search", "-c", "words", "--id", str(next(ids)), "--filter", "relations >= 2")
            run("search", "-c", "none", "--id", "1", code=1)

        run("keys", "create", "prometheus", "--role", "reader", "--out", str(folder / "metrics.key"))
        run("import", "-c", "words", str(TREE / "tests/data/wordnet10k.parquet"))
        command = [
            "prometheus",
            f"--config.file={configure(folder, server[2])}",
            f"--storage.tsdb.path={folder / 'series'}",
            "--web.listen-address=127.0.0.1:0",
        ]
        ready = r'(?s)(?=.*ready to receive web requests).*?msg="Listening on".*?address=(\S+)'
        with started(command, ENVIRONMENT, folder / "prometheus.log", ready) as prometheus:
            return problems(prometheus[1], work)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        wrong = check(sys.argv[1], Path(temporary))
    sys.exit("\n".join(wrong) if wrong else 0)

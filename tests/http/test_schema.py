"""Schemathesis makes requests from /openapi.json, valid and not, and none gets a 5xx.

Without `SCHEMA_SECONDS`, each operation gets a few requests, the same in every run.
"""

import os
import random
import subprocess
import sys
from pathlib import Path

from servers import ENVIRONMENT, FOLDER, PATIENCE_S, Server, serving

SECONDS = int(os.environ.get("SCHEMA_SECONDS", "0"))
DECLARATION = {
    "vectors": [{"name": "vector", "dimension": 2, "metric": "l2"}],
    "columns": [
        {"name": "word", "type": "string"},
        {"name": "price", "type": "float64", "nullable": True},
        {"name": "made", "type": "timestamp", "nullable": True},
        {"name": "tags", "type": "array<string>", "nullable": True},
        {"name": "extra", "type": "json", "nullable": True},
    ],
    "texts": [{"name": "text", "columns": ["word"]}],
}


def fill(server: Server, key: str, name: str) -> None:
    """Leaves a sealed segment and a growing one."""
    path = f"/v1/collections/{name}"
    row = {"word": "red fox", "made": "2027-01-05", "tags": ["a"], "extra": {"a": 1}}
    rows = [{**row, "id": at, "vector": [at, 1], "price": at or None} for at in range(60)]
    server.send(path, DECLARATION, key, "PUT")
    server.send(f"{path}/insert", {"rows": rows[:40]}, key)
    server.send(f"{path}/flush", {"wait_indexed": True}, key)
    server.send(f"{path}/insert", {"rows": rows[40:]}, key)


def test_no_request_gets_a_server_error() -> None:
    # So that no request can make the server read or write outside its own directory.
    with serving({"snapshots.other_stores": "false"}) as server:
        admin = {"name": "the-fuzzer", "roles": ["admin"]}
        key = server.send("/vicinal.v1.Access/CreateKey", admin)["secret"]
        for name in ("filled", "spare"):
            fill(server, key, name)
        seed = random.randrange(2**32) if SECONDS else 1
        effort = f"--phases=fuzzing --max-time={SECONDS}" if SECONDS else "--phases=fuzzing -n 3"
        command = [
            str(Path(sys.executable).with_name("schemathesis")),
            *f"run http://{server.http}/openapi.json --seed={seed} {effort}".split(),
            f"--url=http://{server.http}",
            *["--checks=not_a_server_error", "--mode=all", "--no-shrink", "--no-color"],
            *["--generation-database=none", "--suppress-health-check=all", "--max-redirects=0"],
            *["--generation-with-security-parameters=false", f"--request-timeout={PATIENCE_S}"],
            *["--warnings=off", f"--header=authorization: Bearer {key}"],
        ]
        hooks = {"SCHEMATHESIS_HOOKS": str(FOLDER / "steering.py")}
        done = subprocess.run(command, cwd=server.folder, env=ENVIRONMENT | hooks, check=False)
        assert done.returncode == 0, server.log()[-4000:]
        assert "panicked" not in server.log()
        # The key and the collection lasted, so the requests got past the door.
        server.send("/v1/collections/filled/count", {}, key)

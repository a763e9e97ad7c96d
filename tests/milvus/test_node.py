"""Runs the tests in `node`, which `check.sh` has compiled."""

import subprocess
from pathlib import Path

from servers import ENVIRONMENT, Server


def test_node_sdk_and_langchain(server: Server) -> None:
    program = Path(__file__).parent / "node/node_modules/.built/clients.mjs"
    given = {"ADDRESS": server.grpc, "TOKEN": server.key}
    subprocess.run(
        ["node", "--test-reporter=spec", program], env=ENVIRONMENT | given, check=True
    )

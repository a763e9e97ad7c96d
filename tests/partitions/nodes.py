"""Servers in network namespaces of their own, on one bridge."""

import http.client
import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

NUMBERS = (1, 2, 3)

# How long anything may take on a busy machine.
PATIENCE_S = 90


class Refused(Exception):
    """A request got an error, or no answer."""


def until(claim: str, holds: Callable[[], bool]) -> None:
    """Waits for a condition. A refusal counts as not yet."""
    end, last = time.monotonic() + PATIENCE_S, ""
    while time.monotonic() < end:
        try:
            if holds():
                return
        except Refused as refusal:
            last = f"; the last refusal: {refusal}"
        time.sleep(0.1)
    raise AssertionError(f"it never holds that {claim}{last}")


def shell(script: str) -> None:
    """Runs commands in the namespace of the bridge."""
    subprocess.run(["sh", "-ec", script], check=True)


def make_bridge() -> None:
    """Gives this namespace the bridge, and the address of the clients."""
    shell("ip link set lo up; ip link add hub type bridge")
    shell("ip address add 10.77.0.254/24 dev hub; ip link set hub up")


class Node:
    """A server, and the process that keeps its namespace."""

    def __init__(self, program: str, folder: Path, number: int, flags: list[str]) -> None:
        self.program, self.number, self.host = program, number, f"10.77.0.{number}"
        self.log = folder / f"node{number}.log"
        self.keeper = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        own, its = "/proc/self/ns/net", f"/proc/{self.keeper.pid}/ns/net"
        until("it has a namespace", lambda: os.readlink(its) != os.readlink(own))
        self.inside = ["nsenter", f"--net={its}"]
        shell(f"ip link add to{number} type veth peer name wire netns {self.keeper.pid}")
        shell(f"ip link set to{number} master hub up")
        self.run(f"ip link set lo up; ip address add {self.host}/24 dev wire; ip link set wire up")
        self.run("nft add table ip faults")
        self.run("nft 'add chain ip faults arriving { type filter hook input priority 0; }'")
        settings = {
            "VICINAL_STORAGE__DIRECTORY": str(folder / f"node{number}"),
            "VICINAL_SERVER__ADDRESS": f"{self.host}:7878",
            "VICINAL_HTTP__ADDRESS": f"{self.host}:7879",
            "VICINAL_SERVER__INSECURE": "true",
        }
        serve = [program, "serve", "--cluster-address", f"{self.host}:7880", *flags]
        with self.log.open("w") as log:
            self.server = subprocess.Popen(
                self.inside + serve, env=os.environ | settings, stderr=log
            )

    def run(self, script: str) -> None:
        """Runs commands in its namespace."""
        subprocess.run([*self.inside, "sh", "-ec", script], check=True)

    def drop(self, sender: "Node", which: str = "") -> None:
        """Loses the packets that come from another node, or some of them."""
        self.run(f"nft 'add rule ip faults arriving ip saddr {sender.host} {which} drop'")

    def heal(self) -> None:
        """Takes all packets again."""
        self.run("nft flush chain ip faults arriving")

    def send(self, method: str, path: str, body: object = None) -> str:
        """Makes one request, as a client behind a load balancer would."""
        connection = http.client.HTTPConnection(self.host, 7879, timeout=10)
        headers = {"content-type": "application/json", "connect-timeout-ms": "1000"}
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise Refused(f"node {self.number}: {error}") from error
        finally:
            connection.close()
        assert response.status in (200, 201, 429, 503, 504), f"node {self.number}, {path}: {text}"
        if response.status > 201:
            raise Refused(f"node {self.number}: {text}")
        return text

    def ask(self, verb: str, body: object) -> Any:
        """Asks a short path of the collection."""
        return json.loads(self.send("POST", f"/v1/collections/rows/{verb}", body))

    def passes(self, path: str) -> bool:
        """Whether a probe succeeds."""
        try:
            self.send("GET", path)
        except Refused:
            return False
        return True

    def command(self, *words: str) -> "subprocess.CompletedProcess[str]":
        """Runs a command against this node alone."""
        environment = os.environ | {"VICINAL_ADDRESS": f"{self.host}:7878"}
        return subprocess.run(
            [self.program, *words], env=environment, capture_output=True, text=True, check=False
        )

    def status(self) -> Any:
        """The cluster as this node sees it."""
        done = self.command("cluster", "status", "--json")
        if done.returncode != 0:
            raise Refused(done.stderr)
        return json.loads(done.stdout)

    def stop(self) -> None:
        """Ends the server and its namespace."""
        for process in (self.server, self.keeper):
            process.kill()
            process.wait()

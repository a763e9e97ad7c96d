"""Breaks the network of a cluster that writes and splits. Run it by check.sh."""

import argparse
import random
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from nodes import NUMBERS, Node, make_bridge, until
from writers import Client

SHARDS_MAX = 9

# A fault is given the node that it strikes first. It returns the nodes that must go on writing.
Fault = Callable[[Node, Node, Node], list[Node]]


def cut_link(one: Node, other: Node, third: Node) -> list[Node]:
    """One link is cut."""
    one.drop(other)
    other.drop(one)
    return [one, other, third]


def cut_one_way(one: Node, other: Node, third: Node) -> list[Node]:
    """One link is cut one way."""
    other.drop(one)
    return [one, other, third]


def lose_large_packets(one: Node, other: Node, third: Node) -> list[Node]:
    """A leader's large packets are lost."""
    for node in (other, third):
        node.drop(one, "meta length > 1400")
    return [other, third]


def cut_off(one: Node, other: Node, third: Node) -> list[Node]:
    """A leader is alone."""
    cut_link(one, other, third)
    cut_link(one, third, other)
    return [other, third]


FAULTS: list[Fault] = [lose_large_packets, cut_link, cut_off, cut_one_way]


def declare(node: Node, shards: int) -> bool:
    """Makes the collection, or gives it more shards."""
    declaration = {
        "vectors": [{"name": "vector", "dimension": 2, "metric": "l2"}],
        "columns": [{"name": "count", "type": "int64"}, {"name": "text", "type": "string"}],
        "shards": shards,
    }
    return bool(node.send("PUT", "/v1/collections/rows", declaration))


def start(program: str, folder: Path, stack: ExitStack) -> list[Node]:
    """Three nodes of one cluster."""
    make_bridge()
    nodes: list[Node] = []
    for number in NUMBERS:
        flags = []
        if nodes:
            token = folder / f"token{number}"
            token.touch(0o600)
            token.write_text(nodes[0].command("cluster", "invite").stdout)
            flags = ["--join", f"{nodes[0].host}:7878", "--token-file", str(token)]
        nodes.append(Node(program, folder, number, flags))
        stack.callback(nodes[-1].stop)
        until(f"node {number} is ready", lambda: nodes[-1].passes("/readyz?writes"))
    return nodes


def wait_whole(nodes: list[Node]) -> None:
    """Waits until every node says so."""
    until("the cluster is whole", lambda: all(node.status()["is_whole"] for node in nodes))


def check_signs(one: Node, other: Node, third: Node, writing: list[Node]) -> None:
    """The probes tell who can write, and the third node knows that it must stay."""
    for node in (one, other, third):
        wait_for_probe(node, node in writing)
    until("the status tells", lambda: not third.status()["is_whole"])
    assert third.command("cluster", "restart-check").returncode != 0, "the third node may stop"
    if one in writing:
        link = f"node {one.number} does not reach node {other.number}"
        until("the status names it", lambda: link in third.command("cluster", "status").stdout)
        until("the doctor names it", lambda: link in third.command("doctor", "--json").stdout)


def wait_for_probe(node: Node, passes: bool) -> None:
    """Waits until the probe of a load balancer passes, or fails."""
    claim = f"the probe of node {node.number} {'passes' if passes else 'fails'}"
    until(claim, lambda: node.passes("/readyz?writes") == passes)


def suffer(fault: Fault, nodes: list[Node], clients: list[Client]) -> float:
    """Returns the seconds until the last client that should write has done so."""
    writing, began = fault(*nodes), time.monotonic()
    waiting = [client for client in clients if client.node in writing]
    until("writes go on", lambda: all(it.began_at > began or it.finding for it in waiting))
    took = time.monotonic() - began
    check_signs(nodes[0], nodes[1], nodes[2], writing)
    for node in nodes:
        node.heal()
    return took


def play(nodes: list[Node], rounds: int, seed: int) -> None:
    """Each second round begins with a split."""
    draw, shards = random.Random(seed), 1
    wait_whole(nodes)
    until("the collection is made", lambda: declare(nodes[0], shards))
    clients: list[Client] = []
    clients.extend(Client(node, clients, seed + node.number) for node in nodes)
    for client in clients:
        client.start()
    print(f"{'fault':<36}{'node':>5}{'shards':>8}{'writes again after, s':>24}")
    for turn in range(rounds):
        wait_whole(nodes)
        fault = FAULTS[turn % len(FAULTS)] if turn < len(FAULTS) else draw.choice(FAULTS)
        leader = draw.choice(nodes[0].status()["shards"][1:])["leader"]
        order = sorted(draw.sample(nodes, len(nodes)), key=lambda it: it.number != leader)
        shards = min(shards + 2 * (turn % 2), SHARDS_MAX)
        until("more shards are declared", lambda: declare(nodes[0], shards))  # noqa: B023
        took = suffer(fault, order, clients)
        print(f"{fault.__doc__:<36}{order[0].number:>5}{shards:>8}{took:>24.1f}", flush=True)
    wait_whole(nodes)
    for client in clients:
        client.is_stopped = True
        client.join()
        if client.finding:
            raise client.finding

    def has_all_rows() -> bool:
        for node in nodes:
            for client in clients:
                client.check_rows(node)
        return True

    until("all rows are read", has_all_rows)
    print(f"{sum(client.acknowledged for client in clients)} writes, none lost, no stale read")


def main() -> None:
    """Prints a line for each fault, and the ends of the logs after a finding."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--rounds", type=int, default=12)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        try:
            play(start(arguments.program, Path(folder), stack), arguments.rounds, arguments.seed)
        except AssertionError:
            for log in sorted(Path(folder).glob("*.log")):
                print(f"\n{log.name}", *log.read_text().splitlines()[-25:], sep="\n")
            raise


if __name__ == "__main__":
    main()

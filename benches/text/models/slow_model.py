"""Searches by text through a model that takes 250 ms. Run by benches/text/slow-model.sh."""

import asyncio
import json
import random
import re
import sys
import tempfile
import time
from pathlib import Path

MODEL_S = 0.25
DIMENSION = 384
ROWS = 2_000
SECONDS = 20

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def read_message(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    """Returns the head and the body of a request or an answer of HTTP."""
    head = await reader.readuntil(b"\r\n\r\n")
    length = re.search(rb"(?i)content-length: (\d+)", head)
    return head, await reader.readexactly(int(length[1]) if length else 0)


def message(first_line: str, body: str) -> bytes:
    head = f"{first_line}\r\nhost: 127.0.0.1\r\ncontent-type: application/json"
    return f"{head}\r\ncontent-length: {len(body)}\r\n\r\n{body}".encode()


class Model:
    """Gives the text "text N" the vector of row N, modulo the rows."""

    def __init__(self) -> None:
        rows = ([round(random.gauss(0, 1), 5) for _ in range(DIMENSION)] for _ in range(ROWS))
        self.vectors = [json.dumps(row) for row in rows]
        self.calls = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                texts = json.loads((await read_message(reader))[1])["input"]
                self.calls += 1
                numbers = [int(re.sub(r"\D", "", text) or 0) % ROWS for text in texts]
                items = [f'{{"embedding": {self.vectors[number]}}}' for number in numbers]
                await asyncio.sleep(MODEL_S)
                writer.write(message("HTTP/1.1 200 OK", f'{{"data": [{",".join(items)}]}}'))
        except (asyncio.IncompleteReadError, ConnectionError):
            writer.close()


class Client:
    """Opens a connection whenever none is free, so that no request waits for another."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.free: list[Connection] = []

    async def post(self, path: str, body: object) -> tuple[bool, bytes]:
        opening = asyncio.open_connection
        reader, writer = self.free.pop() if self.free else await opening("127.0.0.1", self.port)
        writer.write(message(f"POST /v1/collections{path} HTTP/1.1", json.dumps(body)))
        head, answer = await read_message(reader)
        self.free.append((reader, writer))
        return head.startswith(b"HTTP/1.1 2"), answer

    async def search(self, number: int, due: float) -> float | None:
        """Returns the seconds from when it was due, or None if it fails or misses its row."""
        await asyncio.sleep(due - time.monotonic())
        is_ok, answer = await self.post("/docs/search", {"about": f"text {number}", "k": 10})
        is_right = is_ok and int(json.loads(answer)["hits"][0]["id"]) == number % ROWS
        return time.monotonic() - due if is_right else None


async def measure(client: Client, model: Model, rates: list[int]) -> None:
    vector = {"name": "vector", "metric": "cosine", "embed": {"model": "slow", "from": "body"}}
    columns = [{"name": "body", "type": "string"}]
    declaration = {"collection": "docs", "columns": columns, "vectors": [vector]}
    rows = [{"id": number, "body": f"text {number}"} for number in range(ROWS)]
    for path, body in [("", declaration), ("/docs/insert", {"rows": rows})]:
        is_ok, answer = await client.post(path, body)
        if not is_ok:
            sys.exit(answer.decode())
    print("| offered a second | answered | p50, ms | p99, ms | calls of the model a second |")
    print("|--:|--:|--:|--:|--:|")
    first = ROWS
    for rate in rates:
        count, began, calls = rate * SECONDS, time.monotonic() + 0.5, model.calls
        searches = [client.search(first + at, began + at / rate) for at in range(count)]
        times = sorted(1e3 * took for took in await asyncio.gather(*searches) if took is not None)
        p50, p99 = (times[int(len(times) * share)] for share in [0.5, 0.99])
        figures = f"{p50:.0f} | {p99:.0f} | {(model.calls - calls) / SECONDS:.0f}"
        print(f"| {rate} | {len(times):,} of {count:,} | {figures} |", flush=True)
        first += count


async def main(program: str, rates: list[int], folder: Path) -> None:
    model = Model()
    endpoint = await asyncio.start_server(model.serve, "127.0.0.1", 0)
    url = f"http://127.0.0.1:{endpoint.sockets[0].getsockname()[1]}/v1"
    settings = {
        "server": {"address": "127.0.0.1:0"},
        "http": {"address": "127.0.0.1:0"},
        "storage": {"directory": str(folder / "data")},
        "models": {"slow": {"url": url, "model": "slow"}},
    }
    (folder / "vicinal.yaml").write_text(json.dumps(settings))
    log = folder / "log"
    with log.open("w") as lines:
        serve = [program, "serve", "-c", str(folder / "vicinal.yaml")]
        server = await asyncio.create_subprocess_exec(*serve, stderr=lines, env={})
    try:
        while not (up := re.search(r":(\d+) \(HTTP", log.read_text())):
            if server.returncode is not None:
                sys.exit(log.read_text())
            await asyncio.sleep(0.05)
        await measure(Client(int(up[1])), model, rates)
    finally:
        server.kill()
        await server.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        asyncio.run(main(sys.argv[1], [int(rate) for rate in sys.argv[2:]] or [400], Path(name)))

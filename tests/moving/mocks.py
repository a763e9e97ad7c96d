"""Qdrant's server, an embedding model, and a network that stops."""

import json
import os
import select
import socket
import threading
import time
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import unquote, urlsplit
from urllib.request import Request, urlopen

from qdrant_client import QdrantClient
from qdrant_client.http import models


class Mock:
    def __init__(self) -> None:
        answer = self.answer

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["content-length"] or 0)) or "{}")
                status, value = answer(
                    f"{self.command} {urlsplit(self.path).path}", body, self.headers["api-key"]
                )
                self.send_response_only(status)
                self.send_header("content-type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(value).encode())

            do_GET = do_POST

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.host = f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def answer(self, route: str, body: Any, key: str | None) -> tuple[int, object]:
        raise NotImplementedError


class ChromaCloud(Mock):
    """A real Chroma behind a quota: a get without a limit has that of the quota."""

    def __init__(self, behind: str, quota: int) -> None:
        super().__init__()
        self.behind, self.quota = behind, quota

    def answer(self, route: str, body: Any, key: str | None) -> tuple[int, object]:
        method, path = route.split()
        if body.setdefault("limit", self.quota) > self.quota:
            return 422, {"message": "Quota exceeded"}
        sent = json.dumps(body).encode() if method == "POST" else None
        request = Request(f"http://{self.behind}{path}", sent, {"content-type": "application/json"})
        with urlopen(request) as answer:
            return 200, json.load(answer)


class Qdrant(Mock):
    """Three operations of its OpenAPI description. The classes that are generated from that check each
    request and write each answer. The points are in the client's local mode."""

    def __init__(self) -> None:
        super().__init__()
        self.local, self.limit, self.outages, self.uncounted = QdrantClient(":memory:"), 10**6, 0, 0
        self.key: str | None = None
        self.allows_exact = True

    def answer(self, route: str, body: Any, key: str | None) -> tuple[int, object]:
        method, first, name, *rest = map(unquote, route.split("/"))
        if key != self.key:
            return 401, {"status": {"error": f"Invalid API key {key}"}}
        if first != "collections" or not self.local.collection_exists(name):
            return 404, {"status": {"error": f"Not found: Collection `{name}` doesn't exist!"}}
        match method, *rest:
            case ["GET "]:
                result = self.local.get_collection(name)
            case ["POST ", "points", "count"] if models.CountRequest(**body).exact:
                if not self.allows_exact:
                    return 400, {"status": {"error": "Bad request: Exact search disabled!"}}
                result = models.CountResult(count=self.local.count(name).count + self.uncounted)
            case ["POST ", "points", "scroll"]:
                asked, self.outages = models.ScrollRequest(**body), self.outages - 1
                if self.outages >= 0:
                    return 503, {}
                if asked.limit > self.limit:
                    return 400, {
                        "status": {
                            "error": f'Bad request: Limit exceeded {asked.limit} > {self.limit} for "limit".'
                        }
                    }
                points, offset = self.local.scroll(
                    name,
                    limit=asked.limit,
                    offset=asked.offset,
                    with_payload=asked.with_payload,
                    with_vectors=asked.with_vector,
                )
                result = models.ScrollResult(points=points, next_page_offset=offset)
            case _:
                return 404, {}
        return 200, {"result": result.model_dump(mode="json"), "status": "ok", "time": 0}


class Model(Mock):
    """It notes the texts of rows, refuses `poison`, and fails at `fatal`."""

    def __init__(self) -> None:
        super().__init__()
        self.reset()

    def reset(self) -> None:
        self.texts: list[str] = []
        self.is_down = False
        self.delay_s = 0.0
        # Calls with this text wait until it is another.
        self.held: str | None = None
        self.is_holding = False
        self.fatal_count = 0

    def answer(self, route: str, body: Any, key: str | None) -> tuple[int, object]:
        texts = body["input"]
        time.sleep(self.delay_s)
        while self.held in texts:
            self.is_holding = True
            time.sleep(0.02)
        if "fatal" in texts:
            self.fatal_count += 1
            return 500, {}
        if self.is_down or "poison" in texts:
            return 503 if self.is_down else 400, {"error": {"message": "no"}}
        self.texts += [text for text in texts if text.startswith("text")]
        vectors = [[byte + 1 for byte in zlib.crc32(text.encode()).to_bytes(4)] for text in texts]
        return 200, {"data": [{"index": at, "embedding": vector} for at, vector in enumerate(vectors)]}


def choked(room: int) -> tuple[str, threading.Thread]:
    """An address of our server that passes on so many bytes of requests. Then the thread ends."""
    listener = socket.create_server(("127.0.0.1", 0))
    port = int(os.environ["VICINAL_ADDRESS"].split(":")[1])

    def relay(room: int) -> None:
        ends: dict[socket.socket, socket.socket] = {}
        while room > 0:
            ready = select.select([listener, *ends], [], [])[0][0]
            if ready is listener:
                near, far = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                ends |= {near: far, far: near}
            elif data := ready.recv(4096):
                ends[ready].sendall(data)
                room -= len(data) * (ready.getpeername()[1] != port)
            else:
                del ends[ends.pop(ready)]

    thread = threading.Thread(target=relay, args=(room,), daemon=True)
    thread.start()
    return f"127.0.0.1:{listener.getsockname()[1]}", thread

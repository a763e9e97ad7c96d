"""A bucket in memory that speaks enough of S3, with the delays of a real one."""

import random
import re
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, unquote, urlsplit

WAIT_S = 0.060
BYTES_PER_S = 100e6
HELD_S = 60


class SlowStore(ThreadingHTTPServer):
    """Every request waits 60 ms, and gets 100 MB/s. It listens on loopback."""

    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.parts: dict[str, dict[int, bytes]] = {}
        self.creating = threading.Lock()
        self.requests = 0
        self.held_share = 0.0
        """This share of the requests is held for a minute."""
        self.answers = threading.Event()
        """While this is cleared, the store hangs."""
        self.answers.set()
        self.is_uploading = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def settings(self) -> dict[str, str]:
        return {
            "VICINAL_TIERING__STORE": "s3://bucket/far",
            "AWS_ENDPOINT": f"http://127.0.0.1:{self.server_address[1]}",
            "AWS_ALLOW_HTTP": "true",
            "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": "testtest",
        }

    def packs(self) -> int:
        return sum(name.endswith(".pack") for name in list(self.objects))

    def handle_error(self, request: object, client_address: object) -> None:
        """Servers that are killed leave broken connections."""


class Handler(BaseHTTPRequestHandler):
    server: SlowStore
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, format: str, *args: object) -> None:
        pass

    def begin(self) -> tuple[str, dict[str, list[str]], bytes]:
        """Returns the name, the query and the body of the request."""
        self.began = time.monotonic()
        self.server.requests += 1
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.answers.wait()
        if random.random() < self.server.held_share:
            time.sleep(HELD_S)
        url = urlsplit(self.path)
        name = unquote(url.path).removeprefix("/bucket").lstrip("/")
        return name, parse_qs(url.query, keep_blank_values=True), body

    def send(self, status: int, body: bytes | memoryview = b"", **headers: str) -> None:
        time.sleep(max(0, self.began + WAIT_S + len(body) / BYTES_PER_S - time.monotonic()))
        self.send_response(status)
        usual = {"ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
        for key, value in ({"Content-Length": str(len(body))} | usual | headers).items():
            self.send_header(key, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_GET(self) -> None:
        name, query, _ = self.begin()
        objects = self.server.objects
        if "list-type" in query:
            entries = (
                f"<Contents><Key>{key}</Key><Size>{len(value)}</Size>"
                "<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
                for key, value in sorted(objects.items())
                if key.startswith(query.get("prefix", [""])[0])
            )
            self.send(200, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode())
        elif name not in objects:
            self.send(404)
        elif asked := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", "")):
            first, whole = int(asked[1]), memoryview(objects[name])
            part = whole[first : int(asked[2]) + 1]
            place = f"bytes {first}-{first + len(part) - 1}/{len(whole)}"
            self.send(206, part, **{"Content-Range": place})
        else:
            self.send(200, objects[name])

    do_HEAD = do_GET

    def do_PUT(self) -> None:
        name, query, body = self.begin()
        if name.endswith(".pack"):
            self.server.is_uploading.set()
        if "partNumber" in query:
            self.server.parts[name][int(query["partNumber"][0])] = body
        elif self.headers.get("If-None-Match") == "*":
            with self.server.creating:
                exists = name in self.server.objects
                self.server.objects.setdefault(name, body)
            return self.send(412 if exists else 200)
        else:
            self.server.objects[name] = body
        return self.send(200)

    def do_POST(self) -> None:
        name, query, body = self.begin()
        if "uploads" in query:
            self.server.parts[name] = {}
            answer = "<R><UploadId>1</UploadId></R>"
        elif "delete" in query:
            keys = re.findall(r"<Key>(.*?)</Key>", body.decode())
            for key in keys:
                self.server.objects.pop(key, None)
            answer = f"<R>{''.join(f'<Deleted><Key>{key}</Key></Deleted>' for key in keys)}</R>"
        else:
            parts = sorted(self.server.parts.pop(name).items())
            self.server.objects[name] = b"".join(part for _, part in parts)
            answer = '<R><ETag>"1"</ETag></R>'
        self.send(200, answer.encode())

    def do_DELETE(self) -> None:
        name, query, _ = self.begin()
        (self.server.parts if "uploadId" in query else self.server.objects).pop(name, None)
        self.send(204)

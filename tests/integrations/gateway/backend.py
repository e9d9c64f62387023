"""The service behind a gateway. The last segment of a request's path chooses how it responds."""

import contextlib
import gzip
import http.server
import threading
import time

from harness import Defer

DATA = b"data\n"
LARGE = 400_000 * DATA
# What only a gateway may tell a consumer.
FORGED = {"X-Request-Id": 32 * "b", "Muniment-Check": "decision=deny&reason=A01", "Muniment-Consumer": "user:ungranted"}
# The status, headers and body of the responses that are written in one piece.
RESPONSES = {
    "compressed": (200, {"Content-Encoding": "gzip"}, gzip.compress(1000 * DATA)),
    "range": (206, {"Content-Range": "bytes 1-2/5"}, DATA[1:3]),
    "large": (200, {}, LARGE),
    "own-id": (200, FORGED, DATA),
    "elsewhere": (200, {"X-Accel-Redirect": "/lawyers/plain"}, DATA),
    "moved": (302, {"Location": "plain"}, b""),
    "unauthorised": (401, {}, b"no\n"),
    "error": (500, {}, b"error\n"),
    "busy": (503, {"Retry-After": "0"}, b"busy\n"),
}


class Backend(http.server.ThreadingHTTPServer):
    """It keeps each request's path and X-User in `served`, and the consumer's part of its ID in `ids`.

    `logins` has the values of Authorization, and `bodies` the length of each POST.
    """

    request_queue_size = 64

    def __init__(self, defer: Defer) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.served: list[tuple[str, str]] = []
        self.ids: set[str] = set()
        self.logins: set[str] = set()
        self.bodies: list[int] = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        defer(self.server_close)
        defer(self.shutdown)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Backend

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self) -> None:
        self.server.served.append((self.path, ",".join(self.headers.get_all("X-User", []))))
        self.server.ids.update(self.headers.get_all("Muniment-Request-Id", []))
        self.server.logins.update(self.headers.get_all("Authorization", []))
        kind = self.path.rsplit("/", 1)[-1]
        status, headers, body = RESPONSES.get(kind, (200, {}, DATA))
        length = {"Content-Length": str(len(body))}
        if kind == "crash":
            self.close_connection = True
            return
        if kind == "slow":
            time.sleep(0.1)
        elif kind == "chunked":
            length, body = {"Transfer-Encoding": "chunked"}, 3 * (b"5\r\n" + DATA + b"\r\n") + b"0\r\n\r\n"
        elif kind == "truncated":
            length, body, self.close_connection = {"Content-Length": str(len(LARGE))}, LARGE[:100_000], True
        self.send_response(status)
        for name, value in (headers | length).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_HEAD = do_GET

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.bodies.append(len(body))
        self.do_GET()

    def log_message(self, format: str, *arguments: object) -> None:
        pass

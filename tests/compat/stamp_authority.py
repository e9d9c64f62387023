"""The time-stamp authority of `fixture.create_authority`, as an RFC 3161 server on loopback."""

import http.server
import threading
from pathlib import Path

import fixture
from cluster import Defer


def serve(defer: Defer, home: Path) -> str:
    """Serves the authority in `home`, and returns its URL. `defer` gets the calls that stop it."""

    class Authority(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            (home / "request").write_bytes(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write((home / fixture.reply(home)).read_bytes())

    server = http.server.HTTPServer(("127.0.0.1", 0), Authority)
    defer(server.server_close)
    threading.Thread(target=server.serve_forever, args=[0.02]).start()
    defer(server.shutdown)
    return f"http://127.0.0.1:{server.server_port}/"

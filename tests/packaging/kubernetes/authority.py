"""Serves a time-stamp authority of `tests/support/evidence/authority.sh`: authority.py ADDRESS PORT CONFIGURATION"""

import subprocess
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Authority(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        query = self.rfile.read(int(self.headers["Content-Length"]))
        command = ["openssl", "ts", "-reply", "-config", sys.argv[3], "-queryfile", "/dev/stdin"]
        reply = subprocess.run(command, input=query, capture_output=True, check=True).stdout
        self.send_response(200)
        self.end_headers()
        self.wfile.write(reply)


HTTPServer((sys.argv[1], int(sys.argv[2])), Authority).serve_forever()

"""HAProxy in front of a ledger: it passes TCP through, and chooses the member by the TLS server name alone."""

import socket
import subprocess
import unittest

from cluster import BUREAUS, run
from driver import Driver
from ledger import Ledger

HAPROXY = "/usr/sbin/haproxy"
NAMESPACE = ["unshare", "--map-root-user", "--mount"]
FRONTEND = """
global
  maxconn 100
defaults
  mode tcp
  timeout connect 90s
  timeout client 90s
  timeout server 90s
frontend members
  bind {address}
  tcp-request inspect-delay 90s
  tcp-request content accept if {{ req.ssl_hello_type 1 }}
  use_backend %[req.ssl_sni,lower]
"""


def host(bureau: str) -> str:
    return f"{bureau}.ledger.test"


class Proxy:
    """The proxy, and a second driver of a library. That one has its own hosts file, in which the names are loopback."""

    def __init__(self, ledger: Ledger, like: Driver) -> None:
        if run([*NAMESPACE, "true"], code=None).returncode != 0:
            raise unittest.SkipTest("this user may not create a mount namespace")
        address, files = ledger.free_address(), ledger.home / f"proxy-{like.library}"
        self._port = int(address.split(":")[1])
        config, hosts = files.with_suffix(".cfg"), files.with_suffix(".hosts")
        backends = (f"backend {host(name)}\n  server node {ledger.addresses[name]['client']}\n" for name in BUREAUS)
        config.write_text(FRONTEND.format(address=address) + "".join(backends))
        hosts.write_text(f"127.0.0.1 localhost {socket.gethostname()} {' '.join(map(host, BUREAUS))}\n")
        self._process = subprocess.Popen([HAPROXY, "-db", "-f", config])
        wrapper = [*NAMESPACE, "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(hosts)]
        self.driver = Driver(like.library, like.programs, files.with_suffix(".log"), wrapper)

    def __enter__(self) -> Proxy:
        return self

    def __exit__(self, *_: object) -> None:
        self.driver.close()
        self._process.kill()
        self._process.wait()

    def endpoint(self, bureau: str) -> str:
        return f"{host(bureau)}:{self._port}"

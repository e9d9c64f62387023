"""A Spark master and two workers on loopback, with a driver that answers queries."""

import os
import pickle
import signal
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any

from engines import opening

from cluster import Defer, free_ports, wait_until

WORKERS = 2
# It runs in its own process. Statements and rows are pickled.
DRIVER = """
import os, pickle, sys
from pyspark.sql import SparkSession

results = os.fdopen(os.dup(1), "wb")
os.dup2(2, 1)
spark = SparkSession.builder.getOrCreate()
while True:
    pickle.dump([tuple(row) for row in spark.sql(pickle.load(sys.stdin.buffer)).collect()], results)
    results.flush()
"""


class Spark:
    def __init__(self, home: Path, export: Path, defer: Defer) -> None:
        self._home = home
        self._defer = defer
        self._ports = free_ports()

        spark_home = Path(sysconfig.get_path("purelib"), "pyspark")
        port = next(self._ports)
        master = f"spark://127.0.0.1:{port}"
        settings = {
            "master": master,
            "master.rest.enabled": "false",
            "driver.host": "127.0.0.1",
            "executor.memory": "1g",
            "ui.enabled": "false",
            "sql.shuffle.partitions": 2 * WORKERS,
            "cores.max": WORKERS,
            "scheduler.minRegisteredResourcesRatio": 1,
        }
        (home / "spark-defaults.conf").write_text("".join(f"spark.{key} {value}\n" for key, value in settings.items()))
        self._environment = os.environ | {
            "SPARK_HOME": str(spark_home),
            "SPARK_CONF_DIR": str(home),
            "SPARK_LOCAL_DIRS": str(home),
            "SPARK_LOCAL_IP": "127.0.0.1",
        }

        launcher = spark_home / "bin/spark-class"
        local = ["--host", "127.0.0.1", "--webui-port", "0"]
        self._start("master", launcher, "org.apache.spark.deploy.master.Master", *local, "--port", str(port))
        wait_until("the master leads", lambda: "ALIVE" in self.log("master"))

        for name in (f"worker-{number}" for number in range(WORKERS)):
            resources = ["--cores", "1", "--memory", "1g", "--work-dir", str(home / name)]
            self._start(name, launcher, "org.apache.spark.deploy.worker.Worker", *local, *resources, master)
        wait_until("the workers have joined", lambda: self.log("master").count("Registering worker") >= WORKERS)

        self._driver = self._start("driver", sys.executable, "-c", DRIVER)
        for statement in opening("spark", export):
            self.rows(statement)

    def _start(self, name: str, *command: str | Path) -> subprocess.Popen[bytes]:
        with (self._home / f"{name}.log").open("w") as log:
            process = subprocess.Popen(
                command,
                cwd=self._home,
                env=self._environment,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                start_new_session=True,
            )

        self._defer(process.communicate)
        self._defer(lambda: os.killpg(process.pid, signal.SIGKILL))
        return process

    def log(self, name: str) -> str:
        return (self._home / f"{name}.log").read_text()

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        assert self._driver.stdin and self._driver.stdout
        pickle.dump(query, self._driver.stdin)
        self._driver.stdin.flush()

        try:
            return list(pickle.load(self._driver.stdout))
        except EOFError:
            raise AssertionError(self.log("driver")) from None

    def busy_workers(self) -> int:
        return sum("Finished task" in log.read_text() for log in self._home.glob("worker-*/*/*/stderr"))

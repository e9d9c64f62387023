"""Each release's Go and Java programs, built with the current libraries and run against the release's ledger."""

import os

import fixture
from cluster import ENVIRONMENT, directory, run, scratch

PROGRAMS, JAVA = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_JAVA_MODULE")


class Libraries:
    def check(self, *program):
        cluster, answers = fixture.open_ledger(self, self.release, PROGRAMS)
        cluster.start_all()
        arguments = [cluster.home, str(answers["history"]["records"])]
        run([*program, *arguments], environment=ENVIRONMENT | {"MUNIMENTD": str(PROGRAMS / "munimentd")})

    def test_go(self):
        program = scratch(self) / "client"
        run(["go", "build", "-buildvcs=false", "-o", program, "."], self.release)
        self.check(program)

    def test_java(self):
        classes = scratch(self)
        path = os.pathsep.join([str(classes), str(JAVA / "target/classes"), (JAVA / "target/classpath").read_text()])
        run(["javac", "--release", "17", "-proc:none", "-cp", path, "-d", classes, self.release / "Client.java"])
        self.check("java", "-XX:TieredStopAtLevel=1", "-cp", path, "Client")


globals().update(fixture.for_each(fixture.LATER, Libraries))

"""The packaged Java libraries in the Spring Boot example, beside other versions of their dependencies."""

import json
import os
import re
import shutil
import subprocess
import unittest
import zipfile
from pathlib import Path

from cluster import ENVIRONMENT, directory, run, scratch, wait_until

# It has the layout of the archive.
PACKAGE = directory("MUNIMENT_PACKAGE")
REPOSITORY = PACKAGE / "clients/java/repository"
MUNIMENTD = directory("MUNIMENT_PROGRAMS") / "munimentd"
JAVA_11_CLASS_VERSION = 55
QUICK_JVM = "-XX:TieredStopAtLevel=1"

JUNIT = "<artifactId>muniment-junit</artifactId>"
WITHOUT_CLIENT = (
    "<exclusions><exclusion><groupId>example.muniment</groupId>"
    "<artifactId>muniment-client</artifactId></exclusion></exclusions>"
)
BOUNCY_CASTLE_1_70 = "org.bouncycastle:bcprov-jdk15on:1.70"
PROTOBUF_3_25 = "com.google.protobuf:protobuf-java:3.25.5"
SPRING_GRPC = {
    "boot": "3.5.16",
    "bom": "org.springframework.grpc:spring-grpc-dependencies:0.11.0",
    "first": ["org.springframework.grpc:spring-grpc-core:0.11.0"],
}


def dependency(coordinates, more=""):
    group, name, version = coordinates.split(":")
    return (
        f"<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId>"
        f"<version>{version}</version>{more}</dependency>"
    )


def replace(file, pattern, replacement):
    text, count = re.subn(pattern, replacement, file.read_text())
    assert count, f"{file} has no {pattern}"
    file.write_text(text)


def published(name):
    (jar,) = (path for path in REPOSITORY.glob(f"example/muniment/{name}/*/*.jar") if "sources" not in path.name)
    return zipfile.ZipFile(jar)


class Application(unittest.TestCase):
    def check(self, boot=None, bom=None, first=(), shaded=False, java_11=False):
        """Builds and tests the example with these changes, and runs its jar. Returns the names of the jars in that."""
        project = scratch(self) / "example"
        shutil.copytree(PACKAGE / "examples/spring-boot", project)
        probe = Path(shutil.copy(Path(__file__).with_name("Probe.java"), project / "src/main/java/example"))
        pom = project / "pom.xml"
        if boot:
            replace(pom, r"(starter-parent</artifactId>\s*<version>)[^<]+", rf"\g<1>{boot}")
        if java_11:
            replace(pom, "<properties>", r"\g<0><maven.compiler.release>11</maven.compiler.release>")
        replace(pom, "<dependencies>", r"\g<0>" + "".join(map(dependency, first)))
        if bom:
            imported = dependency(bom, "<type>pom</type><scope>import</scope>")
            managed = f"<dependencyManagement><dependencies>{imported}</dependencies></dependencyManagement>"
            replace(pom, "<build>", managed + r"\g<0>")
        if shaded:
            replace(pom, "muniment-client<", "muniment-client-shaded<")
            replace(pom, JUNIT, JUNIT + WITHOUT_CLIENT)
            replace(probe, "import io.grpc", "import muniment.shaded.io.grpc")
        self.build(project)
        self.start(project, os.environ.get("MUNIMENT_JAVA_11", "java") if java_11 else "java")
        with zipfile.ZipFile(project / "target/catalogue.jar") as jar:
            jars = {Path(name).stem for name in jar.namelist() if name.endswith(".jar")}
        self.assertLessEqual({"-".join(each.split(":")[1:]) for each in first}, jars)
        return jars

    def build(self, project):
        # Maven never fetches a version twice, so an earlier build's copies must go.
        purge = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:purge-local-repository"
        command = ["mvn", "--batch-mode", "--no-transfer-progress", purge, "package"]
        command += ["-DmanualInclude=example.muniment", "-DreResolve=false"]
        command += [f"-Dmuniment.repository={REPOSITORY}", f"-DargLine={QUICK_JVM}"]
        environment = {"MAVEN_OPTS": QUICK_JVM} | ENVIRONMENT | {"MUNIMENTD": str(MUNIMENTD)}
        built = run(command, project, environment=environment)
        self.assertIn("Tests run: 1, Failures: 0, Errors: 0, Skipped: 0", built.stdout)

    def start(self, project, java):
        log = project / "ledger.log"
        with log.open("w") as out:
            command = [MUNIMENTD, "dev", "--data", project / "ledger"]
            ledger = subprocess.Popen(command, stdout=out, stderr=out, env=ENVIRONMENT)
        self.addCleanup(ledger.wait)
        self.addCleanup(ledger.kill)
        wait_until("the ledger is up", lambda: "members is up" in log.read_text())
        arguments = ["--muniment.contexts=ledger/contexts.toml", "dataset:lawyers"]
        done = run([java, QUICK_JVM, "-jar", "target/catalogue.jar", *arguments], project)
        self.assertIn("\nreceipt verified", done.stdout)
        print(re.search(r"probe passed on Java \d+", done.stdout)[0], flush=True)
        self.assertNotRegex(done.stdout + done.stderr, r" WARN | ERROR |SLF4J")


class Usual(Application):
    """The example as it is shipped, and each artifact in the oldest surroundings that it supports."""

    def test_the_example_under_the_newest_boot(self):
        self.check()

    def test_boot_2_7_and_protobuf_3_25_on_java_11(self):
        jars = self.check(boot="2.7.18", first=[PROTOBUF_3_25], java_11=True)
        self.assertLessEqual({"jackson-databind-2.13.5", "slf4j-api-1.7.36"}, jars)

    def test_shaded_beside_old_bouncy_castle_grpc_and_protobuf_on_java_11(self):
        old = [BOUNCY_CASTLE_1_70, "io.grpc:grpc-netty-shaded:1.51.0", "com.google.protobuf:protobuf-java:3.21.12"]
        jars = self.check(boot="2.7.18", first=old, shaded=True, java_11=True)
        self.assertFalse([name for name in jars if re.search("jdk18on|jackson|muniment-(proto|verifier)", name)])


class Others(Application):
    def test_boot_3_2(self):
        self.check(boot="3.2.12")

    def test_spring_grpc_0_11(self):
        self.assertIn("grpc-netty-shaded-1.74.0", self.check(**SPRING_GRPC))

    def test_shaded_beside_spring_grpc_0_11(self):
        self.check(**SPRING_GRPC, shaded=True)

    def test_shaded_under_the_newest_boot(self):
        self.check(first=[BOUNCY_CASTLE_1_70, PROTOBUF_3_25], shaded=True)


class Jars(unittest.TestCase):
    def test_java_11_can_load_every_class(self):
        for artifact in ("proto", "verifier", "client", "client-shaded", "junit"):
            with published(f"muniment-{artifact}") as jar:
                classes = [name for name in jar.namelist() if re.fullmatch(r"(?!META-INF/).*\.class", name)]
                newest = max(int.from_bytes(jar.read(name)[6:8], "big") for name in classes)
                self.assertEqual(newest, JAVA_11_CLASS_VERSION, artifact)

    def test_nothing_in_the_shaded_jar_can_collide(self):
        own = r"(META-INF/versions/\d+/)?muniment/|META-INF/(MANIFEST\.MF|licenses/|sbom/|services/muniment\.)|.*/$"
        with published("muniment-client-shaded") as jar:
            self.assertEqual([name for name in jar.namelist() if not re.match(own, name)], [])

    def test_the_shaded_jar_names_what_it_includes(self):
        with published("muniment-client-shaded") as jar:
            notices = jar.read("META-INF/licenses/THIRD-PARTY-NOTICES.txt").decode()
            self.assertIn(b"Apache License", jar.read("META-INF/licenses/LICENSE"))
            self.assertRegex("\n".join(jar.namelist()), r"META-INF/licenses/bcprov-.*/LICENSE")
            groups = {each["group"] for each in json.loads(jar.read("META-INF/sbom/bom.json"))["components"]}
        pom = next(REPOSITORY.glob("example/muniment/muniment-client-shaded/*/*.pom")).read_text()
        included = groups - {"example.muniment", *re.findall(r"<exclude>(.*):\*", pom)}
        self.assertIn("io.grpc", included)
        named = tuple(re.findall(r"  ((?:com|io|org)\.[\w.]+) ", notices))
        self.assertEqual([group for group in included if not group.startswith(named)], [])

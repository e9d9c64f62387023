"""The packaged Java libraries in the Spring Boot example, beside other versions of their dependencies."""

import contextlib
import http.client
import itertools
import json
import re
import shutil
import subprocess
import unittest
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import postgres

from cluster import ENVIRONMENT, PATIENCE_S, directory, run, scratch, wait_until

# It has the layout of the archive.
PACKAGE = directory("MUNIMENT_PACKAGE")
REPOSITORY = PACKAGE / "clients/java/repository"
MUNIMENTD = directory("MUNIMENT_PROGRAMS") / "munimentd"
JAVA_25_CLASS_VERSION = 69
QUICK_JVM = "-XX:TieredStopAtLevel=1"
QUEUED = 300
LOAD_THREADS = 8

STARTER = "<artifactId>muniment-spring-boot-starter</artifactId>"
# For the outbox, the health indicator and the metrics. Boot chooses their versions.
FOR_PROBE = (
    "org.springframework.boot:spring-boot-starter-actuator:",
    "org.springframework.boot:spring-boot-starter-jdbc:",
    "org.postgresql:postgresql:",
)
WITHOUT_CLIENT = (
    "<exclusions><exclusion><groupId>example.muniment</groupId>"
    "<artifactId>muniment-client</artifactId></exclusion></exclusions>"
)
BOUNCY_CASTLE_1_70 = "org.bouncycastle:bcprov-jdk15on:1.70"
PROTOBUF_3_25 = "com.google.protobuf:protobuf-java:3.25.5"
# Java warns when an older protobuf-java uses sun.misc.Unsafe.
ALLOW_UNSAFE = ["--sun-misc-unsafe-memory-access=allow"]
OLDEST_BOOT = "3.5.16"
SPRING_GRPC = {
    "boot": OLDEST_BOOT,
    "bom": "org.springframework.grpc:spring-grpc-dependencies:0.11.0",
    "first": ["org.springframework.grpc:spring-grpc-core:0.11.0"],
}


def dependency(coordinates, more=""):
    group, name, version = coordinates.split(":")
    version = version and f"<version>{version}</version>"
    return f"<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId>{version}{more}</dependency>"


def replace(file, pattern, replacement):
    text, count = re.subn(pattern, replacement, file.read_text())
    assert count, f"{file} has no {pattern}"
    file.write_text(text)


def request(port, method, path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def publish_until_stopped(port, name, answers):
    """Returns the data set of the one request that got no answer."""
    for number in itertools.count():
        data_set = f"dataset:load-{name}-{number}"
        try:
            answers.append(request(port, "POST", f"/data-sets/{data_set}"))
        except ConnectionError:
            break
    return data_set


def published(name):
    (jar,) = (path for path in REPOSITORY.glob(f"example/muniment/{name}/*/*.jar") if "sources" not in path.name)
    return zipfile.ZipFile(jar)


class Application(unittest.TestCase):
    def check(self, boot=None, bom=None, first=(), shaded=False, java_options=()):
        """Builds and tests the example with these changes, and runs its jar. Returns the names of the jars in that."""
        project = scratch(self) / "example"
        shutil.copytree(PACKAGE / "examples/spring-boot", project)
        probe = Path(shutil.copy(Path(__file__).with_name("Probe.java"), project / "src/main/java/example"))
        pom = project / "pom.xml"
        if boot:
            replace(pom, r"(starter-parent</artifactId>\s*<version>)[^<]+", rf"\g<1>{boot}")
        replace(pom, "<dependencies>", r"\g<0>" + "".join(map(dependency, [*first, *FOR_PROBE])))
        if bom:
            imported = dependency(bom, "<type>pom</type><scope>import</scope>")
            managed = f"<dependencyManagement><dependencies>{imported}</dependencies></dependencyManagement>"
            replace(pom, "<build>", managed + r"\g<0>")
        if shaded:
            version = re.search(STARTER + r"\s*<version>([^<]+)", pom.read_text())[1]
            replace(pom, STARTER, STARTER + WITHOUT_CLIENT)
            client = dependency(f"example.muniment:muniment-client-shaded:{version}")
            replace(pom, r"</dependencies>\n", client + r"\g<0>")
            replace(probe, "import io.grpc", "import muniment.shaded.io.grpc")
        self.build(project)
        self.start(project, java_options)
        with zipfile.ZipFile(project / "target/catalogue.jar") as jar:
            jars = {Path(name).stem for name in jar.namelist() if name.endswith(".jar")}
        self.assertLessEqual({"-".join(each.split(":")[1:]) for each in first}, jars)
        return jars

    def build(self, project):
        # Maven never fetches a version twice, so an earlier build's copies must go.
        purge = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:purge-local-repository"
        command = ["mvn", "--batch-mode", "--no-transfer-progress", purge, "package"]
        command += ["-DmanualInclude=example.muniment", "-DreResolve=false"]
        command += [f"-Dmuniment.repository={REPOSITORY}", f"-DargLine={QUICK_JVM}"]
        environment = {"MAVEN_OPTS": QUICK_JVM} | ENVIRONMENT
        built = run(command, project, environment=environment)
        self.assertIn("Tests run: 1, Failures: 0, Errors: 0, Skipped: 0", built.stdout)

    def start(self, project, java_options):
        log = project / "ledger.log"
        with log.open("w") as out:
            command = [MUNIMENTD, "dev", "--data", project / "ledger"]
            ledger = subprocess.Popen(command, stdout=out, stderr=out, env=ENVIRONMENT)
        self.addCleanup(ledger.wait)
        self.addCleanup(ledger.kill)
        wait_until("the ledger is up", lambda: "members is up" in log.read_text())
        database = self.enterContext(postgres.server(directory("MUNIMENT_POSTGRES_BIN")))
        with published("muniment-client") as jar:
            database.execute("postgres", jar.read("muniment/client/outbox-postgresql.sql").decode())
        command = ["java", QUICK_JVM, *java_options, "-jar", "target/catalogue.jar"]
        command += ["dataset:lawyers", "--server.port=0"]
        command += ["--muniment.contexts=ledger/contexts.toml", "--muniment.outbox.dialect=postgresql"]
        command += [f"--muniment.{name}={PATIENCE_S}s" for name in ("deadline", "close-timeout")]
        command += [f"--spring.datasource.url=jdbc:{database.url('postgres')}"]
        command += ["--management.endpoints.web.exposure.include=health,metrics"]
        command += ["--management.endpoint.health.show-details=always"]
        output = project / "application.log"
        with output.open("w") as out:
            application = subprocess.Popen(command, cwd=project, stdout=out, stderr=out, env=ENVIRONMENT)
        self.addCleanup(application.wait)
        self.addCleanup(application.kill)
        wait_until("the probe ends", lambda: application.poll() is not None or "probe passed" in output.read_text())
        self.assertIsNone(application.poll(), output.read_text())
        port = int(re.search(r"Tomcat started on port\D+(\d+)", output.read_text())[1])
        self.check_outbox(port, database)
        self.assertNotRegex(output.read_text(), r" WARN | ERROR |SLF4J|WARNING")
        self.check_health(port, database)
        self.check_sigterm(port, application, project)

    def check_outbox(self, port, database):
        def metric(name):
            _, body = request(port, "GET", f"/actuator/metrics/muniment.outbox.{name}")
            return json.loads(body)["measurements"][0]["value"]

        wait_until("the committed row is sent", lambda: metric("sent") == 1)
        self.assertEqual(database.execute("postgres", "SELECT state FROM muniment_outbox_rows"), "sent\n")
        self.assertEqual([metric(name) for name in ("waiting", "set.aside", "oldest", "failing")], [0, 0, 0, 0])

    def check_health(self, port, database):
        def health():
            return json.loads(request(port, "GET", "/actuator/health/muniment")[1])

        wait_until("the health is up", lambda: health()["status"] == "UP")
        database.execute("postgres", "DROP TABLE muniment_outbox_rows")
        wait_until("the health says why", lambda: "muniment_outbox_rows" in health()["details"].get("error", ""))
        self.assertEqual(health()["status"], "DOWN")

    def check_sigterm(self, port, application, project):
        """The ledger has each answered request and queued write. Tomcat may drop a last request's answer."""

        def leaves(kind, without=()):
            command = [MUNIMENTD.with_name("muniment"), "--config=ledger/contexts.toml", "record", "list"]
            listed = run([*command, "--kind", kind, "--limit=1000000", "--output=json"], project)
            records = json.loads(listed.stdout)
            return {it["leaf"] for it in records if not any(f'"{name}"' in json.dumps(it) for name in without)}

        published_before, accessed_before = leaves("catalogue_published"), leaves("access_executed")
        answers = []
        with ThreadPoolExecutor(LOAD_THREADS) as pool:
            callers = [pool.submit(publish_until_stopped, port, name, answers) for name in range(LOAD_THREADS)]
            try:
                wait_until("the load runs", lambda: len(answers) >= LOAD_THREADS)
                self.assertEqual(request(port, "POST", f"/queue/{QUEUED}")[0], 200)
            finally:
                application.terminate()
        application.wait(PATIENCE_S)
        self.assertEqual({status for status, _ in answers}, {200})
        answered = leaves("catalogue_published", without=[caller.result() for caller in callers])
        self.assertEqual(answered - published_before, {int(leaf) for _, leaf in answers})
        self.assertEqual(len(leaves("access_executed") - accessed_before), QUEUED)


class Usual(Application):
    def test_the_example_under_the_newest_boot(self):
        self.check()


class Others(Application):
    """Each artifact in the oldest surroundings that it supports, and in some between."""

    def test_boot_3_5_and_protobuf_3_25(self):
        jars = self.check(boot=OLDEST_BOOT, first=[PROTOBUF_3_25], java_options=ALLOW_UNSAFE)
        self.assertLessEqual({"jackson-databind-2.21.4", "slf4j-api-2.0.18"}, jars)

    def test_shaded_beside_old_bouncy_castle_grpc_and_protobuf(self):
        old = [BOUNCY_CASTLE_1_70, "io.grpc:grpc-netty-shaded:1.51.0", "com.google.protobuf:protobuf-java:3.21.12"]
        jars = self.check(boot=OLDEST_BOOT, first=old, shaded=True)
        self.assertFalse([name for name in jars if re.search("jdk18on|toml|muniment-(proto|verifier)", name)])

    def test_spring_grpc_0_11(self):
        self.assertIn("grpc-netty-shaded-1.74.0", self.check(**SPRING_GRPC, java_options=ALLOW_UNSAFE))

    def test_shaded_beside_spring_grpc_0_11(self):
        self.check(**SPRING_GRPC, shaded=True)

    def test_shaded_under_the_newest_boot(self):
        self.check(first=[BOUNCY_CASTLE_1_70, PROTOBUF_3_25], shaded=True)


class Jars(unittest.TestCase):
    def test_java_25_can_load_every_class(self):
        for artifact in ("proto", "verifier", "client", "client-shaded", "junit", "spring-boot-starter"):
            with published(f"muniment-{artifact}") as jar:
                classes = [name for name in jar.namelist() if name.endswith(".class")]
                newest = max(int.from_bytes(jar.read(name)[6:8], "big") for name in classes)
                self.assertEqual(newest, JAVA_25_CLASS_VERSION, artifact)

    def test_nothing_in_the_shaded_jar_can_collide(self):
        own = r"muniment/|META-INF/(MANIFEST\.MF|licenses/|sbom/|services/muniment\.)|.*/$"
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

"""The container image of `cargo xtask image`. Running its programs takes root."""

import json
import re
import tarfile
import unittest

from cluster import directory, run, scratch
from test_package import DOC, WORKSPACE, assert_lists_third_parties


class Image(unittest.TestCase):
    def setUp(self):
        home = scratch(self)
        self.root = home / "root"
        self.root.mkdir()
        with tarfile.open(directory("MUNIMENT_IMAGE")) as image:
            (manifest,) = json.load(image.extractfile("manifest.json"))
            self.config = json.load(image.extractfile(manifest["Config"]))["config"]
            (layer,) = manifest["Layers"]
            (home / "layer.tar").write_bytes(image.extractfile(layer).read())
        run(["tar", "-xf", home / "layer.tar"], self.root)

    def inside(self, *command, zone="UTC", code=0):
        return run(["env", f"TZ={zone}", "chroot", f"--userspec={self.config['User']}", self.root, *command], code=code)

    def test_its_labels_describe_its_programs(self):
        label = {name.removeprefix("org.opencontainers.image."): text for name, text in self.config["Labels"].items()}
        self.assertEqual((label["title"], label["licenses"]), ("Muniment", WORKSPACE["license"]))
        self.assertIn("audit log", label["description"])
        self.assertEqual(label["version"], WORKSPACE["version"])
        version = self.inside("/usr/bin/munimentd", "--version").stdout
        # Only release builds know their commit.
        commit = f" ({label['revision']})" if label["revision"] else ""
        self.assertEqual(version, f"munimentd {label['version']}{commit}\n")

    def test_every_program_runs(self):
        for program in ("muniment", "munimentd", "muniment-export"):
            version = self.inside(f"/usr/bin/{program}", "--version").stdout
            self.assertEqual(version.split()[:2], [program, WORKSPACE["version"]])

    def test_it_lists_the_system_packages_too(self):
        purls, notices = assert_lists_third_parties(self, self.root / "usr" / DOC)
        system = {re.match(r"pkg:deb/\w+/([^@]+)@", purl)[1] for purl in purls if purl.startswith("pkg:deb/")}
        self.assertEqual(system, {"libc6", "libgcc-s1", "tzdata"})
        self.assertIn("GNU LESSER GENERAL PUBLIC LICENSE", notices)
        self.assertIn("apt-get source glibc=", notices)

    def test_it_knows_time_zones(self):
        def complaint(zone):
            return self.inside(
                "/usr/bin/muniment", "record", "list", "--since", "2026-12-16", zone=zone, code=None
            ).stderr

        self.assertIn("is not a known time zone", complaint("Asia/Shangai"))
        # There is no ledger, so the command fails later.
        for zone in ("Asia/Shanghai", "Europe/Berlin"):
            self.assertEqual(complaint(zone), complaint("UTC"))
        self.assertFalse((self.root / "usr/share/zoneinfo/localtime").is_symlink())

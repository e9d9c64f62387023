"""The archive of `cargo xtask dist`, and `cargo install --git`, both used outside the checkout."""

import json
import os
import re
import tomllib
import unittest
from pathlib import Path

from cluster import directory, run, scratch

ROOT = Path(__file__).resolve().parents[2]
WORKSPACE = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]
DOC = "share/doc/muniment"


def unpack(test):
    """The top directory of the unpacked archive."""
    home = scratch(test)
    run(["tar", "-xf", directory("MUNIMENT_ARCHIVE")], home)
    (top,) = home.iterdir()
    return top


def assert_lists_third_parties(test, doc):
    """Checks the SBOM and the notices in a directory. Returns the package URLs and the notices."""
    text = (doc / "sbom.cdx.json").read_text(encoding="utf-8")
    notices = (doc / "THIRD-PARTY-NOTICES.txt").read_text(encoding="utf-8")
    sbom = json.loads(text)
    test.assertEqual((sbom["bomFormat"], sbom["metadata"]["component"]["version"]), ("CycloneDX", WORKSPACE["version"]))
    listed = {("/".join(filter(None, [it.get("group"), it["name"]])), it["version"]): it for it in sbom["components"]}
    for (name, version), component in listed.items():
        test.assertRegex(notices, rf"\n{re.escape(name)} {re.escape(version)} \(\w+\): .*text \d")
        test.assertTrue(component.get("licenses") or component["purl"].startswith("pkg:deb/"), name)

    names = {name for name, _ in listed}
    # One of each program, one of release builds, and one that only another crate brings.
    test.assertLessEqual({"openraft", "indicatif", "parquet", "tikv-jemalloc-sys", "ring", "rust-std"}, names)
    test.assertFalse(names & {"proptest", "criterion", "protox", "esbuild"}, "these are not shipped")
    scripts = json.loads((ROOT / "explorer/package.json").read_text())["dependencies"]
    test.assertLessEqual(set(scripts.items()), set(listed))
    # The holders of jemalloc's C code and of Preact.
    for holder in ("Jason Evans", "Jason Miller"):
        test.assertIn(holder, notices)
    test.assertIn("The Rust Project", (doc / "THIRD-PARTY-NOTICES-rust-std.html").read_text(encoding="utf-8"))
    test.assertIn("Apache License", (doc / "LICENSE").read_text())

    # Nothing says where this machine fetched or kept a package.
    test.assertEqual(re.findall(r'[^"]*(?:://|_url=)[^"]*', text), [sbom["$schema"]])
    for path in (f"{ROOT}/", "/.cargo/", "/.rustup/"):
        test.assertFalse(path in text + notices, path)
    return [component["purl"] for component in listed.values()], notices


class Archive(unittest.TestCase):
    """What the archive holds. CI checks this with the programs of the long tests."""

    def test_it_has_programs_man_pages_completions_mappings_and_manifests(self):
        top = unpack(self)
        self.assertTrue(top.name.startswith(f"muniment-{WORKSPACE['version']}-"), top.name)
        for program in ("muniment", "munimentd", "muniment-export"):
            self.assertIn(program, run([top / "bin" / program, "--version"]).stdout)
            self.assertIn(f".TH {program} 1", (top / f"share/man/man1/{program}.1").read_text())
            for script in (
                "bash-completion/completions/{}",
                "zsh/site-functions/_{}",
                "fish/vendor_completions.d/{}.fish",
            ):
                self.assertIn(program, (top / "share" / script.format(program)).read_text())
        for path in ("share/man/man1/munimentd-serve.1", "deploy/kustomize/base/member.yaml", "docs/tutorial.md"):
            self.assertTrue((top / path).is_file(), path)
        self.assertIn("Content-Security-Policy", (top / "verifier.html").read_text(encoding="utf-8"))
        shown = run([top / "bin/muniment", "mapping", "show", "nginx"], top.parent).stdout
        self.assertEqual(shown, (top / "mappings/nginx.toml").read_text())

    def test_it_has_the_outbox_schemas_and_migration(self):
        outbox = unpack(self) / "clients/go/outbox"
        for name in ("mysql.sql", "postgresql.sql", "migrate-numbered.sql"):
            self.assertTrue((outbox / name).is_file(), name)

    def test_it_has_an_sbom_and_licence_notices(self):
        assert_lists_third_parties(self, unpack(self) / DOC)

    def test_the_unit_and_the_alerts_link_to_installed_pages(self):
        """The guide has operators copy `share` to /usr/local."""
        top = unpack(self)
        (unit,) = re.findall(r"^Documentation=(.*)", (top / "deploy/systemd/muniment.service").read_text(), re.M)
        alerts = (top / "deploy/monitoring/alerts.yaml").read_text()
        runbooks = re.findall(r"^ *runbook_url: (.*)", alerts, re.M)
        self.assertEqual(len(runbooks), alerts.count("- alert: "))
        for url in [unit, *runbooks]:
            self.assertTrue(url.startswith("file:///usr/local/share/"), url)
            self.assertTrue((top / url.removeprefix("file:///usr/local/")).is_file(), url)


class Installed(unittest.TestCase):
    def assert_demo_passes(self, home, programs):
        run([programs / "muniment", "demo", "--dir", home / "demo"], home)
        run([programs / "muniment", "verify", "demo/receipt.txt", "--trust", "demo/trust.json"], home)

    def test_the_demo_passes_from_the_unpacked_archive(self):
        home = unpack(self)
        self.assert_demo_passes(home, home / "bin")

    def test_the_demo_passes_after_cargo_install(self):
        """Installs the last commit. Only compiled dependencies are shared with the checkout."""
        home = scratch(self)
        commit = run(["git", "rev-parse", "HEAD"], ROOT).stdout.strip()
        source = ["--git", ROOT.as_uri(), "--rev", commit, "--locked", "--features=jemalloc", "muniment", "munimentd"]
        places = ["--root", home, "--target-dir", ROOT / "target"]
        run([os.environ.get("CARGO", "cargo"), "install", *source, *places], home)
        self.assertIn(f"({commit[:12]})", run([home / "bin/munimentd", "--version"]).stdout)
        self.assert_demo_passes(home, home / "bin")

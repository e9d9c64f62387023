"""The archive of `cargo xtask dist`, and `cargo install --git`, both used outside the checkout."""

import os
import unittest
from pathlib import Path

from cluster import directory, run, scratch

ROOT = Path(__file__).resolve().parents[2]
ARCHIVE = directory("MUNIMENT_ARCHIVE")


class Archive(unittest.TestCase):
    """What the archive holds. CI checks this with unoptimised programs."""

    def test_it_has_programs_man_pages_completions_mappings_and_manifests(self):
        home = scratch(self)
        run(["tar", "-xf", ARCHIVE], home)
        (top,) = home.iterdir()
        for program in ("muniment", "munimentd"):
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
        shown = run([top / "bin/muniment", "mapping", "show", "nginx"], home).stdout
        self.assertEqual(shown, (top / "mappings/nginx.toml").read_text())


class Installed(unittest.TestCase):
    def assert_demo_passes(self, home, programs):
        run([programs / "muniment", "demo", "--dir", home / "demo"], home)
        run([programs / "muniment", "verify", "demo/receipt.txt", "--trust", "demo/trust.json"], home)

    def test_the_demo_passes_from_the_unpacked_archive(self):
        home = scratch(self)
        run(["tar", "-xf", ARCHIVE, "--strip-components=1"], home)
        self.assert_demo_passes(home, home / "bin")

    def test_the_demo_passes_after_cargo_install(self):
        """Installs the last commit. Only compiled dependencies are shared with the checkout."""
        home = scratch(self)
        commit = run(["git", "rev-parse", "HEAD"], ROOT).stdout.strip()
        source = ["--git", ROOT.as_uri(), "--rev", commit, "--locked", "muniment", "munimentd"]
        places = ["--root", home, "--target-dir", ROOT / "target"]
        run([os.environ.get("CARGO", "cargo"), "install", *source, *places], home)
        self.assert_demo_passes(home, home / "bin")

"""Writes the SBOM and the licence notices of the archive or the image.

Cargo lists the crates, the explorer's bundler the JavaScript packages, and dpkg the system's packages. The CycloneDX
library writes and validates the SBOM. The output has no time and no path of the build machine.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from platform import freedesktop_os_release
from typing import Any

from cyclonedx.contrib.license.factories import LicenseFactory
from cyclonedx.model.bom import Bom
from cyclonedx.model.component import Component, ComponentType
from cyclonedx.output.json import JsonV1Dot6
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
from packageurl import PackageURL

ROOT = Path(__file__).resolve().parents[1]
CARGO = os.environ.get("CARGO", "cargo")
LICENCE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)(?!.*\.rs$)", re.IGNORECASE)
RUST_NOTICES = "THIRD-PARTY-NOTICES-rust-std.html"
RULE = "=" * 100


@dataclass
class Package:
    purl: PackageURL
    # An SPDX expression. Debian's packages declare none.
    licence: str | None
    texts: list[str]
    remark: str = ""


def output(*command: str | Path) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace").strip()


def crates(features: str, standard_texts: Path) -> Iterator[Package]:
    """The crates that are linked into the programs. Macros and build scripts are not."""
    options = ["--locked", "--features", features]
    programs = ["--package=muniment", "--package=munimentd", "--package=muniment-export"]
    tree = output(CARGO, "tree", *options, *programs, "--edges=normal,no-proc-macro", "--prefix=none")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    metadata = json.loads(output(CARGO, "metadata", *options, "--format-version=1", "--filter-platform=host-tuple"))
    for crate in metadata["packages"]:
        if crate["source"] and (crate["name"], f"v{crate['version']}") in linked:
            yield of_crate(crate, standard_texts)


def of_crate(crate: dict[str, Any], standard_texts: Path) -> Package:
    purl = PackageURL("cargo", None, crate["name"], crate["version"])
    # Old crates write a slash for OR.
    licence = re.sub(r"\s*/\s*", " OR ", crate["license"] or "")
    # Subdirectories have the licences of included C code and data.
    files = sorted(Path(crate["manifest_path"]).parent.rglob("*"))
    if texts := [read(file) for file in files if LICENCE_FILE.match(file.name) and file.is_file()]:
        return Package(purl, licence or None, texts)
    standard = [standard_texts / f"{name}.txt" for name in licence.split(" OR ")]
    if not all(file.exists() for file in standard):
        readme = Path(crate["manifest_path"]).with_name("README.md")
        if readme.exists() and (text := re.search(r"(?s)Copyright .*?Permission to .*?SOFTWARE\.", read(readme))):
            return Package(purl, licence, [text[0]], "The crate has its licence in its README.")
        sys.exit(f"{purl} has no licence file, and there is no text for {licence!r}: ask its authors to include one")
    authors = ", ".join(crate["authors"]) or f"the authors of {crate['name']}"
    remark = f"By {authors}. The crate has no licence file; the standard text applies."
    return Package(purl, licence, [read(file) for file in standard], remark)


def scripts() -> Iterator[Package]:
    """The packages that explorer/build.js lists at the end of each embedded script. The verifier has them all."""
    page = read(ROOT / "crates/oversight/console/assets/verifier.html")
    notices = page.split("/*! This file includes the following packages.")[1].split("*/\n</script>")[0]
    fields = re.split(r"^(?:(@\S+)/)?(\S+) (\d\S*), (.+)\n\n", notices, flags=re.MULTILINE)[1:]
    for start in range(0, len(fields), 5):
        scope, name, version, licence, text = fields[start : start + 5]
        yield Package(PackageURL("npm", scope, name, version), licence, [text.strip()])


def owner(file: Path) -> str:
    """The package that installed a file. dpkg knows it either below /usr or by its older path."""
    real = str(file.resolve())
    for path in (real, real.removeprefix("/usr")):
        found = subprocess.run(["dpkg-query", "--search", path], capture_output=True, text=True, check=False)
        for line in found.stdout.splitlines():
            if match := re.match(r"(\S+): /", line):
                return match[1]
    sys.exit(f"{file} belongs to no package, so its licence is unknown: build the image on Debian or Ubuntu")


def system_packages(files: list[Path]) -> Iterator[Package]:
    for package in {owner(file) for file in files}:
        fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
        name, version, arch, *source = output("dpkg-query", "--show", "--showformat", fields, package).split()
        system = freedesktop_os_release()
        qualifiers = {"arch": arch, "distro": f"{system['ID']}-{system.get('VERSION_ID', 'unstable')}"}
        notice = read(Path("/usr/share/doc") / name / "copyright")
        cited = sorted(set(re.findall(r"/usr/share/common-licenses/[\w.-]*\w", notice)))
        texts = [notice, *(read(Path(path)) for path in cited if Path(path).is_file())]
        remark = f"Unmodified files of {system['PRETTY_NAME']}. Source: apt-get source {'='.join(source)}"
        yield Package(PackageURL("deb", system["ID"], name, version, qualifiers), None, texts, remark)


def component(package: Package, kind: ComponentType) -> Component:
    purl = package.purl
    return Component(
        type=kind,
        group=purl.namespace if purl.type == "npm" else None,
        name=purl.name,
        version=purl.version,
        purl=purl,
        bom_ref=str(purl),
        licenses=[LicenseFactory().make_from_string(package.licence)] if package.licence else [],
    )


def sbom(own: Package, packages: list[Package]) -> str:
    bom = Bom(components=[component(package, ComponentType.LIBRARY) for package in packages])
    bom.metadata.component = component(own, ComponentType.APPLICATION)
    bom.register_dependency(bom.metadata.component, bom.components)
    bom.serial_number = uuid.uuid5(uuid.NAMESPACE_URL, " ".join(str(package.purl) for package in [own, *packages]))
    document = json.loads(JsonV1Dot6(bom).output_as_string())
    del document["metadata"]["timestamp"]
    text = json.dumps(document, indent=2, sort_keys=True) + "\n"
    if error := JsonStrictValidator(SchemaVersion.V1_6).validate_str(text):
        sys.exit(f"the SBOM is not valid CycloneDX: {error}")
    return text


def notices(packages: list[Package]) -> str:
    """Lists the packages, and then each distinct text once."""
    numbers: dict[str, int] = {}
    lines = ["Muniment includes the following software. The numbered licence texts follow the list.", ""]
    for package in packages:
        purl = package.purl
        cited = sorted({numbers.setdefault(text, len(numbers) + 1) for text in package.texts})
        name = f"{purl.namespace}/{purl.name}" if purl.type == "npm" and purl.namespace else purl.name
        licence = f"{package.licence}; " if package.licence else ""
        lines.append(f"{name} {purl.version} ({purl.type}): {licence}text {', '.join(map(str, cited))}")
        if package.remark:
            lines.append(f"    {package.remark}")
    for text, number in numbers.items():
        lines += ["", RULE, f"Text {number}", RULE, "", text]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--version", required=True, help="Muniment's version")
    parser.add_argument("--licence", required=True, help="Muniment's licence")
    parser.add_argument("--features", required=True, help="the programs' Cargo features")
    parser.add_argument("out", type=Path, help="the directory to write to")
    parser.add_argument("system_files", type=Path, nargs="*", help="files that are copied from this machine")
    arguments = parser.parse_args()

    own = Package(PackageURL("generic", None, "muniment", arguments.version), arguments.licence, [])
    rust_docs = Path(output("rustc", "--print=sysroot").strip()) / "share/doc/rust"
    std = Package(
        PackageURL("generic", None, "rust-std", output("rustc", "--version").split()[1]),
        "MIT OR Apache-2.0",
        [read(rust_docs / "licenses/Apache-2.0.txt")],
        f"Rust's standard library. Its own notices are in {RUST_NOTICES}.",
    )
    packages = [
        std,
        *crates(arguments.features, rust_docs / "licenses"),
        *scripts(),
        *system_packages(arguments.system_files),
    ]
    packages.sort(key=lambda package: str(package.purl))

    arguments.out.mkdir(parents=True, exist_ok=True)
    (arguments.out / "sbom.cdx.json").write_text(sbom(own, packages), encoding="utf-8")
    (arguments.out / "THIRD-PARTY-NOTICES.txt").write_text(notices(packages), encoding="utf-8")
    shutil.copyfile(rust_docs / "COPYRIGHT-library.html", arguments.out / RUST_NOTICES)


if __name__ == "__main__":
    main()

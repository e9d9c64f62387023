"""Writes a package again as programs copy it, and as a forger would change it.

    transfers.py PACKAGE OUT

PACKAGE is a directory with an answer, a receipt and a stamp. Each file in OUT is named CODE-CASE.zip, where CODE is the
exit code that every verifier must give.
"""

import hashlib
import io
import stat
import struct
import sys
import warnings
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from pathlib import Path

Files = dict[str, bytes]
Entries = Iterable[tuple[str | zipfile.ZipInfo, bytes]]
CENTRAL = b"PK\x01\x02"


class Pipe(io.BytesIO):
    """Cannot seek, so each entry's size follows its data."""

    def seek(self, _offset: int, _whence: int = 0) -> int:
        raise OSError


def zipped(entries: Entries, method: int = zipfile.ZIP_DEFLATED, *, streamed: bool = False) -> bytes:
    out = Pipe() if streamed else io.BytesIO()
    with warnings.catch_warnings(action="ignore"), zipfile.ZipFile(out, "w", method) as archive:
        for name, content in entries:
            archive.writestr(name, content)
    return out.getvalue()


def zip64(files: Files) -> bytes:
    limit, zipfile.ZIP64_LIMIT = zipfile.ZIP64_LIMIT, 1  # type: ignore[misc]
    try:
        return zipped(files.items())
    finally:
        zipfile.ZIP64_LIMIT = limit  # type: ignore[misc]


def with_manifest(files: Files) -> Files:
    tag = files["MANIFEST"].split()[0].decode()
    listed = ((name, content) for name, content in files.items() if name != "MANIFEST")
    lines = (f"{tag} ({name}) = {hashlib.new(tag.lower(), content).hexdigest()}\n" for name, content in listed)
    return files | {"MANIFEST": "".join(lines).encode()}


def line_ends(files: Files, end: bytes, start: bytes = b"") -> Files:
    return {name: it if name.endswith(".tst") else start + it.replace(b"\n", end) for name, it in files.items()}


def patched(archive: bytes, name: str, offset: int, value: bytes) -> bytes:
    """Overwrites a field of an entry's header in the central directory."""
    at = archive.rindex(CENTRAL, 0, archive.rindex(name.encode())) + offset
    return archive[:at] + value + archive[at + len(value) :]


def info(name: str, mode: int = stat.S_IFREG, other_name: str = "") -> zipfile.ZipInfo:
    entry = zipfile.ZipInfo(name)
    entry.external_attr = (mode | 0o644) << 16
    if other_name:
        field = struct.pack("<BI", 1, zlib.crc32(name.encode())) + other_name.encode()
        entry.extra = struct.pack("<HH", 0x7075, len(field)) + field
    return entry


def copied(files: Files) -> Iterator[tuple[str, bytes]]:
    yield "plain", zipped(files.items())
    yield "stored", zipped(files.items(), zipfile.ZIP_STORED)
    yield "streamed", zipped(files.items(), streamed=True)
    yield "zip64", zip64(files)
    yield "folder", zipped([("案件/", b""), *((f"案件/{name}", it) for name, it in files.items())])
    # The second byte of this folder's name in GB 18030 is a backslash.
    yield "gbk-folder", zipped((f"@@/{name}", it) for name, it in files.items()).replace(b"@@/", "淺/".encode("gbk"))
    # In GB 18030, this folder's name is also valid UTF-8.
    second_names = ((info(f"@@@@/{name}", other_name=f"目录/{name}"), it) for name, it in files.items())
    yield "unicode-paths", zipped(second_names).replace(b"@@@@/", "目录/".encode("gbk"))
    folder = zipped([*files.items(), ("META-INF/", b"")])
    yield "jar", patched(patched(folder, "META-INF/", 5, b"\0"), "META-INF/", 38, bytes(4))
    yield "backslashes", zipped((f"case/{name}".replace("/", "\\"), it) for name, it in files.items())
    yield "dots", zipped((f"./{name}", it) for name, it in files.items())
    yield "upper-case", zipped((name.upper(), it) for name, it in files.items())
    yield "crlf", zipped(line_ends(files, b"\r\n").items())
    yield "cr", zipped(line_ends(files, b"\r").items())
    yield "notepad", zipped(line_ends(files, b"\r\n", b"\xef\xbb\xbf").items())
    system = ["Icon\r", "receipts/.DS_Store", "__MACOSX/._MANIFEST", "@eaDir/MANIFEST", "stamps/Thumbs.db"]
    yield "system-files", zipped((files | dict.fromkeys(system, b"x")).items())
    others = ["封面<b>.docx", "receipts/2 - Copy.txt", "MANIFEST.p7s"]
    yield "cover-sheet", zipped((files | dict.fromkeys(others, b"x")).items())


def hostile(files: Files, token: str) -> Iterator[tuple[str, bytes]]:
    plain, entries = zipped(files.items()), list(files.items())
    yield "cut-off", plain[: len(plain) // 2]
    yield "flattened", zipped((name.rpartition("/")[2], it) for name, it in entries)
    yield "short-names", zipped((name.replace(".note", ".NOT"), it) for name, it in entries)
    yield "no-manifest", zipped([("case.zip", plain)])
    yield "two-packages", zipped((f"{folder}/{name}", it) for folder in "ab" for name, it in entries)
    yield "duplicate", zipped([*entries, ("roster", files["roster"])])
    yield "duplicate-case", zipped([*entries, ("ROSTER", files["roster"])])
    yield "duplicate-other", zipped([*entries, ("cover", b"a"), ("cover", b"b")])
    for case, name in {"parent": "../x", "parent-backslash": "a\\..\\..\\x", "absolute": "/x", "drive": "C:x"}.items():
        yield case, zipped([*entries, (name, b"x")])
    yield "empty-part", zipped([*entries, (token.replace("/", "//"), b"x")])
    for case, character in {"nul": b"\0", "control": b"\1"}.items():
        yield case, zipped([*entries, ("roster@@/.x", b"x")]).replace(b"roster@@/", b"roster" + character + b"@/")
    yield "hidden-entry", zipped([("roster", b"x")]) + plain
    yield "local-method", plain[:8] + bytes(2) + plain[10:]
    yield "volume-label", patched(plain, "roster", 38, b"\x08")
    yield "long-name", zipped([*entries, ("x" * 1025, b"x")])
    yield "link", zipped([*entries, (info("cover", stat.S_IFLNK), b"/etc")])
    yield "unicode-path", zipped([*entries, (info("roster_", other_name="roster"), b"x")])
    yield "unicode-drive", zipped([*entries, (info("cover", other_name="C:封面"), b"x")])
    in_folder = [(f"案件/{name}", it) for name, it in entries]
    yield "unicode-into-root", zipped([*in_folder, (info("__/roster", other_name="案件/roster"), b"x")])
    renamed = [(info(f"__/{name}", other_name=f"案件/{name}"), it) for name, it in entries]
    yield "unicode-root", zipped([*renamed, ("案件/roster", b"x")])
    yield "local-size", plain[:18] + bytes(4) + plain[22:]
    yield "local-name", zipped([*entries, (".ester", b"x")]).replace(b".ester", b"roster", 1)
    yield "bomb", patched(zipped([*entries, ("cover", b"x")]), "cover", 24, struct.pack("<I", 1 << 31))
    yield "too-large", zipped((files | {"README.txt": bytes(1 << 20)}).items())
    yield "wrong-size", patched(plain, "roster", 24, struct.pack("<I", 10))
    yield "wrong-crc", patched(plain, "roster", 16, bytes(4))
    yield "encrypted", patched(plain, "roster", 8, b"\x01\x00")
    yield "bzip2", zipped(entries, zipfile.ZIP_BZIP2)
    yield "token-as-text", zipped((files | {token: (files[token] + b"\n").replace(b"\n", b"\r\n")}).items())


def forged(files: Files, receipt: str) -> Iterator[tuple[str, bytes]]:
    lines = files[receipt].split(b"\n")
    at = next(number for number, line in enumerate(lines) if line.startswith(b"extra "))
    lines[at] = lines[at][:60] + (b"B" if lines[at][60:61] == b"A" else b"A") + lines[at][61:]
    changes = {
        "changed": files | {receipt: b"\n".join(lines)},
        "removed": {name: it for name, it in files.items() if name != receipt},
        "added": files | {"receipts/987654321.txt": files[receipt]},
    }
    for case, changed in changes.items():
        yield case, zipped(changed.items())
        yield f"{case}-and-listed", zipped(with_manifest(changed).items())
    yield "changed-crlf", zipped(line_ends(changes["changed"], b"\r\n").items())


def main(package: Path, out: Path) -> None:
    files = {str(it.relative_to(package)): it.read_bytes() for it in sorted(package.rglob("*")) if it.is_file()}
    token = next(name for name in files if name.endswith(".tst"))
    receipt = max((name for name in files if name.startswith("receipts/")), key=lambda name: (len(name), name))
    out.mkdir(exist_ok=True)
    for code, cases in ((0, copied(files)), (2, hostile(files, token)), (3, forged(files, receipt))):
        for case, archive in cases:
            (out / f"{code}-{case}.zip").write_bytes(archive)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))

"""Builds the manual with mdBook into target/site/html, and checks every link of the result.

The pages link to files all over the repository, and mdBook publishes only one directory. So the pages, and all that
they link to, are first copied to target/site/src at their own paths.

    build_site.py MDBOOK
"""

import posixpath
import re
import shutil
import subprocess
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[1]
SITE = ROOT / "target/site"
CONTENTS = "docs/SUMMARY.md"
RUNBOOKS = "docs/operate/runbooks/README.md"
# Code comes first, so that what looks like a link in it is left alone.
LINK = re.compile(r"^```.*?^```|`[^`]*`|\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)\s]+)\)", re.M | re.S)
BOOK = """
[book]
title = "Muniment"
language = "en"

[build]
build-dir = "html"
create-missing = false
# One of them would rename each README.md, but not the links to it.
use-default-preprocessors = false

[output.html]
no-section-label = true
print = { enable = false }
fold = { enable = true }
"""


def local(page: str, target: str) -> str | None:
    """The path that a page's link leads to, from the root. None for another site."""
    url = urlsplit(target)
    if url.scheme:
        return None
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path))) if url.path else page


def stage(page: str, staged: set[str]) -> None:
    """Copies a file, and those that it links to. A link to a directory leads to its README, or becomes text."""
    if page in staged:
        return
    staged.add(page)
    copy = SITE / "src" / page
    copy.parent.mkdir(parents=True, exist_ok=True)
    if not page.endswith(".md"):
        shutil.copy(ROOT / page, copy)
        return

    def follow(link: re.Match[str]) -> str:
        path = link["target"] and local(page, link["target"])
        if not path:
            return link[0]
        if not (ROOT / path).is_dir():
            stage(path, staged)
            return link[0]
        if not (ROOT / path / "README.md").exists():
            return link["text"] if path in link["text"] else f"{link['text']} (`{path}/` in the repository)"
        stage(f"{path}/README.md", staged)
        return f"[{link['text']}]({link['target'].rstrip('/')}/README.md)"

    copy.write_text(LINK.sub(follow, (ROOT / page).read_text("utf-8")), "utf-8")


def entry(page: str) -> str:
    title = re.search(r"^# (.*)", (ROOT / page).read_text("utf-8"), re.M)
    return f"- [{title[1] if title else page}]({page})\n"


def stage_all() -> list[str]:
    """Copies the book's files, and returns the pages of the manual that its contents lack."""
    staged: set[str] = set()

    def from_root(link: re.Match[str]) -> str:
        path = local(CONTENTS, link["target"]) or link["target"]
        stage(path, staged)
        return f"[{link['text']}]({path})"

    contents = LINK.sub(from_root, (ROOT / CONTENTS).read_text("utf-8"))
    manual = sorted(path.relative_to(ROOT).as_posix() for path in (ROOT / "docs").rglob("*.md"))
    runbooks = [page for page in manual if page.startswith(RUNBOOKS.replace("README.md", "Muniment"))]
    for page in runbooks:
        stage(page, staged)
    contents = contents.replace(f"({RUNBOOKS})\n", f"({RUNBOOKS})\n" + "".join(f"  {entry(it)}" for it in runbooks))
    unlisted = [page for page in manual if f"({page})" not in contents and page != CONTENTS]
    others = sorted(page for page in staged if page.endswith(".md") and f"({page})" not in contents)
    contents += "\n# Other pages of the repository\n\n" + "".join(map(entry, others))
    (SITE / "src/SUMMARY.md").write_text(contents, "utf-8")
    return [f"{CONTENTS} lacks {page}" for page in unlisted]


class Page(HTMLParser):
    """A built page's links and anchors."""

    def __init__(self, file: Path) -> None:
        super().__init__()
        self.links: list[str] = []
        self.anchors = {""}
        self.feed(file.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.links += [value for name, value in attrs if name in ("href", "src") and value and tag != "base"]
        self.anchors |= {value for name, value in attrs if name == "id" and value}


def broken_links(html: Path) -> list[str]:
    pages = {file.relative_to(html).as_posix(): Page(file) for file in html.rglob("*.html")}

    def is_broken(page: str, link: str) -> bool:
        path = local(page, link)
        if path in pages:
            return unquote(urlsplit(link).fragment) not in pages[path].anchors
        return path is not None and not (html / path).is_file()

    return [f"{name}: {link} is broken" for name, page in pages.items() for link in page.links if is_broken(name, link)]


def main(mdbook: str) -> None:
    shutil.rmtree(SITE, ignore_errors=True)
    problems = stage_all()
    (SITE / "book.toml").write_text(BOOK)
    built = subprocess.run([mdbook, "build", SITE], capture_output=True, text=True, check=False)
    if built.returncode != 0 or "WARN" in built.stderr:
        sys.exit(built.stderr)
    problems += broken_links(SITE / "html")
    if problems:
        sys.exit("\n".join(problems))
    print(f"open {SITE / 'html/index.html'}")


if __name__ == "__main__":
    main(sys.argv[1])

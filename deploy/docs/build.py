"""Builds the manual as a static site with search, and fails on a broken link.

    build.py FOLDER

The site is then in FOLDER/site. Its pages keep the places that they have in the tree, so the same links work in both.
docs/README.md gives the navigation. A page that has moved becomes a redirect.
"""

import html
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
LINK = re.compile(r"\]\((?![a-z]+:|#)([^)#]+)")
MOVED = re.compile(r"(?m)^This page has moved to \[(.+)\]\((.+)\)\.$")


def navigation() -> list[dict[str, object]]:
    """A section for each heading of docs/README.md, with the pages of its table."""
    sections: list[dict[str, object]] = [{"Vicinal": ["README.md", "docs/README.md"]}]
    for section in (TREE / "docs/README.md").read_text().split("\n## ")[1:]:
        rows = re.findall(r"(?m)^\| \[(.+?)\]\((.+?)\)", section)
        pages = [{name: str((TREE / "docs" / path).resolve().relative_to(TREE))} for name, path in rows]
        sections.append({section.splitlines()[0]: pages})
    return sections


def copy_linked(file: Path, to: Path) -> None:
    """Copies a file, and all that can be reached from it by links."""
    copy = to / file.relative_to(TREE)
    if copy.exists():
        return
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(file, copy)
    for link in LINK.findall(file.read_text()) if file.suffix == ".md" else []:
        linked = (file.parent / link).resolve()
        if not linked.is_file():
            sys.exit(f"{file.relative_to(TREE)}: there is no file {link}")
        copy_linked(linked, to)


def add_redirects(site: Path) -> None:
    for file in sorted((TREE / "docs").rglob("*.md")):
        if moved := MOVED.search(file.read_text()):
            target = moved[2].replace(".md", ".html")
            page = (site / file.relative_to(TREE)).with_suffix(".html")
            if not (page.parent / target.partition("#")[0]).is_file():
                sys.exit(f"{file.relative_to(TREE)}: the site has no page {moved[2]}")
            page.write_text(
                f'<!doctype html><meta charset="utf-8"><meta http-equiv="refresh" content="0; url={target}">\n'
                f'<title>Moved</title><p>This page has moved to <a href="{target}">{html.escape(moved[1])}</a>.</p>\n'
            )


def main(folder: Path) -> None:
    for made in ("pages", "site", ".cache"):
        if (folder / made).exists():
            shutil.rmtree(folder / made)
    copy_linked(TREE / "README.md", folder / "pages")
    shutil.copy(Path(__file__).with_name("site.css"), folder / "pages")
    settings = Path(__file__).with_name("mkdocs.yml").read_text()
    (folder / "mkdocs.yml").write_text(f"{settings}nav: {json.dumps(navigation())}\n")
    generator = Path(sys.executable).with_name("zensical")
    if subprocess.run([generator, "build", "--strict"], cwd=folder, check=False).returncode != 0:
        sys.exit("the site has the faults above")
    add_redirects(folder / "site")
    print(f"built: {folder / 'site/index.html'}")


if __name__ == "__main__":
    main(Path(sys.argv[1]))

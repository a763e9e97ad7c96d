"""Makes a million paragraphs and three lists of queries from Debian 12's packages: paragraphs.py PREFIX.

Each package has its own licence, so the files are made where they are needed.
"""

import gzip
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

DICTIONARIES = ["dict-gcide", "dict-wn", "dict-foldoc", "dict-jargon", "dict-freedict-eng-deu"]
MANUALS = ["linux-doc-6.1", "python3.11-doc", "perl-doc"]
ROWS = 1_000_000
QUERIES = 1_000
WORDS_MIN = 6
CHARACTERS_MAX = 16_000
BLANK_LINE = r"\n\s*\n"
UNINDENTED_LINE = r"\n(?=\S)"


def read(share: Path, pattern: str) -> str:
    paths = sorted(share.glob(pattern))
    if not paths:
        sys.exit(f"paragraphs: the packages have no file {pattern}")
    contents = (gzip.decompress(it.read_bytes()) if it.suffix == ".dz" else it.read_bytes() for it in paths)
    return b"\n\n".join(contents).decode(errors="replace")


def cut(text: str, gap: str) -> Iterator[str]:
    return (" ".join(part.split()) for part in re.split(gap, text))


def paragraphs(share: Path) -> list[str]:
    """The sources follow one another, so segments differ in their words and lengths."""
    gaps = {
        "dictd/gcide.dict.dz": BLANK_LINE,
        "dictd/wn.dict.dz": UNINDENTED_LINE,
        "dictd/foldoc.dict.dz": BLANK_LINE,
        "doc/linux-doc-*/html/_sources/**/*.rst.txt": BLANK_LINE,
        "doc/python3*/html/_sources/**/*.rst.txt": BLANK_LINE,
        "perl/*.*.*/pod/*.pod": BLANK_LINE,
        "dictd/freedict-eng-deu.dict.dz": UNINDENTED_LINE,
    }
    texts = (text for pattern, gap in gaps.items() for text in cut(read(share, pattern), gap))
    fitting = (text for text in texts if text.count(" ") + 1 >= WORDS_MIN and len(text) <= CHARACTERS_MAX)
    return list(islice(dict.fromkeys(fitting), ROWS))


def queries(share: Path) -> dict[str, list[str]]:
    faqs = read(share, "perl/*.*.*/pod/perlfaq*.pod") + read(share, "doc/python3*/html/_sources/faq/*.rst.txt")
    jargon = cut(read(share, "dictd/jargon.dict.dz"), BLANK_LINE)
    splits = {
        "short": re.findall(r"(?m)^([a-z]+(?: [a-z]+){1,3})\t", read(share, "dictd/wn.index")),
        "questions": re.findall(r"(?m)^(?:=head2 )?((?:How|What|Why|Where|Can|Is) .*\?)$", faqs),
        "long": [text for text in jargon if 31 <= len(text.split()) <= 60],
    }
    return {split: texts[:: max(1, len(texts) // QUERIES)][:QUERIES] for split, texts in splits.items()}


def main() -> None:
    prefix = sys.argv[1]
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["apt-get", "download", *DICTIONARIES, *MANUALS], cwd=folder, stdout=sys.stderr, check=True)
        for package in Path(folder).glob("*.deb"):
            subprocess.run(["dpkg-deb", "-x", package, folder], check=True)
        share = Path(folder, "usr/share")
        texts = paragraphs(share)
        asked = [{"split": split, "text": text} for split, some in queries(share).items() for text in some]
    docs = pa.table({"id": range(len(texts)), "title": [""] * len(texts), "text": texts})
    pq.write_table(docs, f"{prefix}.docs.parquet")
    pq.write_table(pa.Table.from_pylist(asked), f"{prefix}.queries.parquet")
    print(f"{len(texts):,} paragraphs with {sum(map(len, texts)):,} characters, and {len(asked):,} queries")


if __name__ == "__main__":
    main()

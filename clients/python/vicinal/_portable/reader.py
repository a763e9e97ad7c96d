"""Stands in for `vicinal read-document`, with the libraries of the extra `documents`.

It runs as a script of its own, and its parent bounds its time and memory.
"""

import importlib
import io
import json
import re
import sys
from typing import Any

# Their content is not the page's own text.
_SKIPPED = ["script", "style", "noscript", "template", "svg", "nav", "iframe", "button", "img"]
# The summaries by which DocBook marks its menus. Sphinx has a role for them.
_MENUS = ["Navigation header", "Navigation footer"]
# The text of a link that only gives a heading's address.
_ANCHORS = ("¶", "#", "§")
_LIGATURES = dict(enumerate(["ff", "fi", "fl", "ffi", "ffl", "st", "st"], 0xFB00))
_TEXT_BYTES_MAX = 64 << 20
_ENCRYPTED = "it is encrypted; save a copy without a password"


class _Unread(Exception):
    """Why a file has no text."""


def _library(name: str) -> Any:
    return importlib.import_module(name)


def _html(data: bytes) -> tuple[str | None, str]:
    page = _library("bs4").BeautifulSoup(data.decode(), "html.parser")
    menus = page(["table", "div", "ul"], role="navigation") + page("table", summary=_MENUS)
    for tag in page(_SKIPPED) + menus:
        tag.extract()
    titles = [" ".join(tag.extract().get_text().split()) for tag in page("title")]
    for link in page("a"):
        if link.get_text().strip() in _ANCHORS:
            link.clear()
    converter = _library("markdownify").MarkdownConverter(
        heading_style="atx",
        bullets="-",
        strip=["a"],
        escape_asterisks=False,
        escape_underscores=False,
        table_infer_header=True,
    )
    return next(filter(None, titles), None), converter.convert_soup(page).strip().replace("\xa0", " ")


def _word(data: bytes) -> tuple[str | None, str]:
    if data.startswith(b"\xd0\xcf\x11\xe0") and "EncryptedPackage".encode("utf-16-le") in data:
        raise _Unread(_ENCRYPTED)
    mammoth = _library("mammoth")

    def no_picture(_: object) -> list[object]:
        return []

    page = mammoth.convert_to_html(io.BytesIO(data), convert_image=no_picture).value
    return None, _html(page.encode())[1]


def _pdf(data: bytes) -> tuple[str | None, str]:
    file = _library("pypdf").PdfReader(io.BytesIO(data))
    # A file that only restricts printing or editing opens with the empty password.
    if file.is_encrypted and not file.decrypt(""):
        raise _Unread(_ENCRYPTED)
    pages = [page.extract_text().strip().replace("\f", "\n") for page in file.pages]
    if not re.search(r"[^\W_]", text := "\f".join(pages)):
        raise _Unread("it has no text layer; if it is a scan, run OCR on it")
    return None, text.translate(_LIGATURES)


def _answer(ending: str, data: bytes) -> dict[str, object]:
    try:
        title, text = {"html": _html, "pdf": _pdf, "docx": _word}[ending](data)
    except _Unread as error:
        return {"Err": str(error)}
    # The libraries raise whatever a damaged file leads them to.
    except Exception as error:  # noqa: BLE001
        return {"Err": f"it is damaged, or not what its ending says ({error})"}
    if len(text.encode(errors="replace")) > _TEXT_BYTES_MAX:
        return {"Err": f"its text has more than {_TEXT_BYTES_MAX} bytes; split it"}
    return {"Ok": {"title": title, "text": re.sub("[\0-\b\v\r-\x1f\x7f-\x9f]", "", text)}}


if __name__ == "__main__":
    json.dump(_answer(sys.argv[1], sys.stdin.buffer.read()), sys.stdout)

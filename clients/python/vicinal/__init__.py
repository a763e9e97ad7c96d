"""The Python client of Vicinal, a vector database server.

import vicinal

db = vicinal.local()  # or vicinal.connect("127.0.0.1:7878")
words = db.create("words", vector=vicinal.Vector(2, "cosine"), columns={"word": str})
words.insert({"id": [1, 2], "vector": [[1, 0], [0, 1]], "word": ["east", "north"]})
print(words.search([0.9, 0.1], k=1, columns=["word"]))
"""

from . import onnx, query
from ._api.feed import Change, ChangePage
from ._asynchronous import AsyncCollection, AsyncDatabase, connect_async
from ._blocking import Collection, Database, connect
from ._data.declaration import Column, MultiVector, ServerModel, SparseVector, TextIndex, Vector
from ._data.documents import Chunk, Folder, chunks
from ._data.pictures import Picture
from ._data.rows import Hits, Pages, Rows
from ._data.words import Highlight, Word
from ._local import LocalDatabase, local
from ._trace import trace
from ._wheel import version as _version
from .errors import (
    AlreadyExists,
    Cancelled,
    Conflict,
    DataLoss,
    DeadlineExceeded,
    Error,
    Internal,
    InvalidArgument,
    NotFound,
    OutOfReach,
    PermissionDenied,
    ResourceExhausted,
    Unauthenticated,
    Unavailable,
    Unimplemented,
)
from .types import (
    Copies,
    Count,
    Embedded,
    Facet,
    Imported,
    Ranges,
    Refused,
    Replaced,
    Tenant,
    UpdatedParts,
    Written,
)

__version__: str = _version
__all__ = [
    "AlreadyExists",
    "AsyncCollection",
    "AsyncDatabase",
    "Cancelled",
    "Change",
    "ChangePage",
    "Chunk",
    "Collection",
    "Column",
    "Conflict",
    "Copies",
    "Count",
    "DataLoss",
    "Database",
    "DeadlineExceeded",
    "Embedded",
    "Error",
    "Facet",
    "Folder",
    "Highlight",
    "Hits",
    "Imported",
    "Internal",
    "InvalidArgument",
    "LocalDatabase",
    "MultiVector",
    "NotFound",
    "OutOfReach",
    "Pages",
    "PermissionDenied",
    "Picture",
    "Ranges",
    "Refused",
    "Replaced",
    "ResourceExhausted",
    "Rows",
    "ServerModel",
    "SparseVector",
    "Tenant",
    "TextIndex",
    "Unauthenticated",
    "Unavailable",
    "Unimplemented",
    "UpdatedParts",
    "Vector",
    "Word",
    "Written",
    "chunks",
    "connect",
    "connect_async",
    "local",
    "onnx",
    "query",
    "trace",
]

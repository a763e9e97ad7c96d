"""A collection's columns, as the server describes them."""

from .._names import suggestion
from .._wheel import column_name
from ..errors import InvalidArgument
from ..types import Message


class Schema:
    """Columns and text indexes by name."""

    def __init__(self, spec: Message) -> None:
        self.spec = spec
        self.id_type: str = spec["id_type"]
        self.vectors: dict[str, Message] = {column["name"]: column for column in spec["vectors"]}
        self.scalars: dict[str, Message] = {column["name"]: column for column in spec["columns"]}
        sparse: Message = spec["sparse"] or {"columns": []}
        texts: Message = spec["texts"] or {"indexes": []}
        self.sparse: dict[str, Message] = {column["name"]: column for column in sparse["columns"]}
        multi: Message = spec.get("multi") or {"columns": []}
        self.multi: dict[str, Message] = {column["name"]: column for column in multi["columns"]}
        self.searched = self.vectors | self.sparse | self.multi
        self.embedded = {name: it for name, it in self.vectors.items() if it.get("embed")}
        self.texts: dict[str, Message] = {index["name"]: index for index in texts["indexes"]}
        self.default_text: str | None = texts.get("default_text") or next(iter(self.texts), None)
        scaling: Message = spec.get("scaling") or {}
        self.shard_key: str | None = scaling.get("shard_key") or None
        self._names = [*self.searched, *self.scalars]
        required = [column for column in spec["vectors"] if not column.get("nullable")]
        first = next(iter(self.vectors), None) if len(required) <= 1 else None
        self._default: str | None = spec.get("default_vector") or first

    def vector(self, name: str | None) -> Message:
        """Returns a vector column, or the default one."""
        name = name or self._default
        if name is not None and name in self.vectors:
            return self.vectors[name]
        if name in self.sparse:
            raise InvalidArgument(f"`{name}` is sparse; give {{index: value}}, or a row of scipy")
        if name in self.multi:
            raise InvalidArgument(f"`{name}` has several vectors a row; name a column with one")
        if not self.vectors:
            raise InvalidArgument(f"collection `{self.spec['name']}` has no dense vectors")
        if name is None:
            raise InvalidArgument(f"name one of the vector columns: {', '.join(self.vectors)}")
        hint = suggestion(name, self.searched)
        raise InvalidArgument(f"there is no vector column `{name}`; {hint}")

    def any_vector(self, name: str | None) -> Message:
        """Returns a column of any kind of vectors: the named, the default or the only one."""
        if name is None and not self.vectors and self.searched:
            if len(self.searched) > 1:
                raise InvalidArgument(f"name one of the vector columns: {', '.join(self.searched)}")
            name = next(iter(self.searched))
        return self.searched.get(name or "") or self.vector(name)

    def multi_column(self) -> Message:
        """Returns the only column with several vectors a row."""
        if len(self.multi) > 1:
            raise InvalidArgument(f"name one of the `MultiVector` columns: {', '.join(self.multi)}")
        return next(iter(self.multi.values()))

    def embedded_column(self, name: str | None) -> Message:
        """Returns a column with a model: the named, the default or the only one."""
        if name is None and len(self.embedded) > 1 and self._default not in self.embedded:
            raise InvalidArgument(
                f"name one of the columns with a model: {', '.join(self.embedded)}"
            )
        name = name or (
            self._default if self._default in self.embedded else next(iter(self.embedded), None)
        )
        if name not in self.embedded:
            raise InvalidArgument(
                f"expected a vector of numbers, since `{name or self.spec['name']}` has no model; "
                "`embed=` gives it one, and `text=` and `texts=` search by words"
            )
        return self.embedded[name]

    def sparse_column(self, name: str | None) -> Message:
        """Returns a sparse column, or the only one."""
        if not self.sparse:
            raise InvalidArgument(
                f"collection `{self.spec['name']}` has no sparse column; "
                "declare one as `vicinal.SparseVector()`, or give a dense vector of numbers"
            )
        if not name and len(self.sparse) > 1:
            raise InvalidArgument(f"name one of the sparse columns: {', '.join(self.sparse)}")
        if name and name not in self.sparse:
            hint = suggestion(name, self.sparse)
            raise InvalidArgument(f"there is no sparse column `{name}`; {hint}")
        return self.sparse[name or next(iter(self.sparse))]

    def text(self, name: str | None) -> Message:
        """Returns a text index by its name or by its only column, or the default one."""
        if self.default_text is None:
            raise InvalidArgument(
                f"collection `{self.spec['name']}` has no text index; add one by `add_text_index`"
            )
        if name and name not in self.texts:
            for index in self.texts.values():
                if [column["name"] for column in index["columns"]] == [name]:
                    return index
            hint = suggestion(name, self.texts)
            raise InvalidArgument(f"there is no text index `{name}`; {hint}")
        return self.texts[name or self.default_text]

    def name_of(self, given: str) -> str:
        """Returns the name that a frame's column has in the collection, like `Grosse` for `Größe`."""
        if given in self._names:
            return given
        name = column_name(str(given))
        return name if name in self._names else given

    def scalar(self, name: str) -> Message:
        if name in self.searched:
            raise InvalidArgument(f"`{name}` holds vectors; name a scalar column")
        if name not in self.scalars:
            hint = suggestion(name, self._names)
            raise InvalidArgument(
                f"collection `{self.spec['name']}` has no column `{name}`; {hint}"
            )
        return self.scalars[name]

"""A collection's columns, as the server describes them."""

from .._names import suggestion
from .._native import column_name
from ..errors import InvalidArgument
from ..types import Message


class Schema:
    """Columns by name."""

    def __init__(self, spec: Message) -> None:
        self.spec = spec
        self.id_type: str = spec["id_type"]
        self.vectors: dict[str, Message] = {column["name"]: column for column in spec["vectors"]}
        self.scalars: dict[str, Message] = {column["name"]: column for column in spec["columns"]}
        required = [column for column in spec["vectors"] if not column.get("nullable")]
        first = spec["vectors"][0]["name"] if len(required) <= 1 else None
        self._default: str | None = spec.get("default_vector") or first

    def vector(self, name: str | None) -> Message:
        """Returns a vector column, or the default one."""
        name = name or self._default
        if name is None:
            raise InvalidArgument(f"name one of the vector columns: {', '.join(self.vectors)}")
        if name not in self.vectors:
            raise InvalidArgument(
                f"there is no vector column `{name}`; {suggestion(name, self.vectors)}"
            )
        return self.vectors[name]

    def name_of(self, given: str) -> str:
        """Returns the name that a frame's column has in the collection, like `Grosse` for `Größe`."""
        if given in self.vectors or given in self.scalars:
            return given
        name = column_name(str(given))
        return name if name in self.vectors or name in self.scalars else given

    def scalar(self, name: str) -> Message:
        if name in self.vectors:
            raise InvalidArgument(f"`{name}` holds vectors; name a scalar column")
        if name not in self.scalars:
            hint = suggestion(name, [*self.vectors, *self.scalars])
            raise InvalidArgument(
                f"collection `{self.spec['name']}` has no column `{name}`; {hint}"
            )
        return self.scalars[name]

"""Checks of names that users type: columns and keyword arguments."""

from collections.abc import Collection, Iterable

from .types import Names


def listed(names: Names) -> list[str]:
    """Takes one name or several."""
    return [names] if isinstance(names, str) else list(names)


def suggestion(name: object, known: Collection[str]) -> str:
    """Returns the end of a message about an unknown name."""
    import difflib

    near = difflib.get_close_matches(str(name).lower(), known, n=1)
    return f"did you mean `{near[0]}`?" if near else f"choose from {', '.join(known)}"


def check_keywords(given: Iterable[str], known: Collection[str]) -> None:
    """Refuses misspelled keyword arguments, which `**options` would let through."""
    for name in given:
        if name not in known:
            raise TypeError(f"unexpected keyword argument `{name}`; {suggestion(name, known)}")

"""Regular expressions that compare times in JSON, which are ISO 8601 texts with any zone."""

from datetime import datetime, timedelta

_QUARTERS = range(-12 * 4, 14 * 4 + 1)
_REST = "(?:[-0-9]*|(?:[-0-9]*[T ])?[0-9:.]*)"
_SEPARATORS = {"T": "[T ]", ".": r"\."}

ANY_TIME = "^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[T ][0-9:.]+(?:Z|[-+][01][0-9]:(?:00|15|30|45))?)?$"


def at_least(microseconds: int) -> str:
    """Among the texts of `ANY_TIME`, matches those from a moment on. No zone is UTC."""
    choices: list[str] = []
    for quarters in _QUARTERS:
        hours, minutes = divmod(abs(quarters) * 15, 60)
        sign = "-" if quarters < 0 else r"\+"
        zone = f"{sign}{hours:02}:{minutes:02}" if quarters else "(?:Z|[-+]00:00)?"
        try:
            # Each zone has its own time of day for the moment.
            local = datetime(1970, 1, 1) + timedelta(0, quarters * 900, microseconds)
            next_day = (local + timedelta(1)).date().isoformat()
        except OverflowError:
            choices += [f"[0-9]{_REST}{zone}"] if microseconds < 0 else []
            continue
        day, time = local.date().isoformat(), f"T{local:%H:%M:%S.%f}".rstrip("0.:T")
        choices.append(f"(?:{_not_before(next_day)}|{day}{_not_before(time)}){_REST}{zone}")
    return f"^(?:{'|'.join(choices)})$"


def _not_before(bound: str) -> str:
    """Matches a text up to the digit that decides."""
    pattern = ""
    for letter in reversed(bound):
        if letter in "-:.T":
            pattern = _SEPARATORS.get(letter, letter) + pattern
        else:
            higher = "" if letter == "9" else f"|[{int(letter) + 1}-9]"
            pattern = f"(?:{letter}{pattern}{higher})"
    return pattern

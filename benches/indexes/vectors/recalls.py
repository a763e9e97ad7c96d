"""A mean recall with the shares of bad answers, as a cell of a table."""

from collections.abc import Iterable, Sequence
from statistics import fmean, median
from typing import Any

# By their names in the JSON of `vicinal bench`.
LIMITS = {"below_0_8": 0.8, "below_0_5": 0.5}


def summed(answers: Iterable[float]) -> dict[str, Any]:
    """The recalls of single answers, as `vicinal bench` reports them."""
    each = list(answers)
    bad = {name: fmean(recall < limit for recall in each) for name, limit in LIMITS.items()}
    return {"recall": fmean(each), "bad_answers": bad}


def of_answers(answers: Iterable[float]) -> str:
    return of_reports([summed(answers)])


def of_reports(reports: Sequence[dict[str, Any]]) -> str:
    """The medians of some rounds. The reports of earlier releases have only the mean."""
    mean = f"{median(report['recall'] for report in reports):.3f}"
    if not all("bad_answers" in report for report in reports):
        return mean
    shares = (
        f"{median(report['bad_answers'][name] for report in reports):.1%} < {limit}"
        for name, limit in LIMITS.items()
    )
    return f"{mean} ({', '.join(shares)})"

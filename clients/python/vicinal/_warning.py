"""Warnings that point at the user's line."""

import os
import sys
import warnings
from types import FrameType


def warn(text: str, category: type[Warning] = UserWarning) -> None:
    frame: FrameType | None = sys._getframe()  # pyright: ignore[reportPrivateUsage]
    level, package = 1, os.path.dirname(__file__) + os.sep
    while frame and frame.f_code.co_filename.startswith(package):
        frame, level = frame.f_back, level + 1
    warnings.warn(text, category, stacklevel=level)

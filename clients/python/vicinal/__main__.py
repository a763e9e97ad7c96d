"""`python -m vicinal` runs the program, for installs whose scripts are not on the PATH."""

import os
import sys

from ._program import program
from .errors import Unavailable

if __name__ == "__main__":
    try:
        os.execv(program(), ["vicinal", *sys.argv[1:]])
    except Unavailable as error:
        sys.exit(f"error: {error}")

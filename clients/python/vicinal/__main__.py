"""`python -m vicinal` runs the program, for installs whose scripts are not on the PATH."""

import os
import sys

from ._local import program

if __name__ == "__main__":
    os.execv(program(), ["vicinal", *sys.argv[1:]])

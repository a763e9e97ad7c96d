"""Which of the two wheels this is."""

import os

# The build puts this file into the portable wheel only.
VERSION_FILE = os.path.join(os.path.dirname(__file__), "_portable", "version.txt")
IS_PORTABLE = os.path.exists(VERSION_FILE)

"""The program `vicinal`, which the compiled wheel installs."""

import os
import sys

from ._build import IS_PORTABLE
from .errors import Unavailable

_NO_SERVER = (
    "this wheel has only the client. Run `vicinal serve` in a container, under WSL or on a Linux "
    "machine, as docs/installing.md describes, and connect to its HTTP port: "
    'vicinal.connect("127.0.0.1:7879"). On Linux and macOS, `vicinal.local()` can start a program '
    "`vicinal` that is on the PATH or named in VICINAL_PROGRAM"
)


def program() -> str:
    """Finds the program that was installed with this package, even if it is not on the PATH."""
    import shutil
    from importlib import metadata

    if sys.platform == "win32":
        raise Unavailable(_NO_SERVER)
    if chosen := os.environ.get("VICINAL_PROGRAM"):
        candidates = [chosen]
    else:
        site = os.path.dirname(os.path.dirname(__file__))
        installs = metadata.distributions(name="vicinal", path=[site])
        files = [file for install in installs for file in install.files or ()]
        recorded = [str(file.locate()) for file in files if file.name == "vicinal"]
        # `pip install --target` puts it beside the package, and records another place.
        candidates = [os.path.join(site, "bin", "vicinal"), *recorded, "vicinal"]
    for candidate in candidates:
        if found := shutil.which(candidate):
            return os.path.realpath(found)
    if IS_PORTABLE and not chosen:
        raise Unavailable(_NO_SERVER)
    raise Unavailable(f"cannot find the program `{candidates[-1]}`; name it in VICINAL_PROGRAM")

"""A server that belongs to this process."""

import atexit
import json
import os
import re
import sys
import time
from collections.abc import Mapping
from typing import BinaryIO, Unpack

from ._blocking import Database
from ._channel import Channel
from ._settings import resolve
from .errors import InvalidArgument, Unavailable
from .types import ConnectOptions, FilePath

_SETTINGS: dict[str, object] = {
    "server.address": "127.0.0.1:0",
    "http.address": "127.0.0.1:0",
    "server.shutdown_grace_ms": 2000,
    # Temporary folders are often small.
    "storage.disk_reserve_bytes": 64 << 20,
}
_POLL_S = 0.01


class _Server:
    def __init__(self, settings: Mapping[str, object]) -> None:
        import subprocess
        import tempfile

        command, environment = [program(), "serve"], _environment(settings)
        folder = tempfile.mkdtemp(prefix="vicinal-")
        self.log_path = os.path.join(folder, "log")
        self._owner = os.getpid()
        keeper = os.path.join(os.path.dirname(__file__), "_keeper.py")
        with open(self.log_path, "ab") as output, open(self.log_path, "rb") as log:
            self._keeper = subprocess.Popen(
                [sys.executable, "-I", "-S", keeper, str(self._owner), folder, *command],
                env={"VICINAL_STORAGE__DIRECTORY": os.path.join(folder, "data"), **environment},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                # Ctrl-C and a notebook's interrupt go to the whole process group.
                start_new_session=True,
            )
            atexit.register(self.stop)
            try:
                self.address = self._wait_for_address(log)
            except BaseException:
                self.stop()
                raise

    def _wait_for_address(self, log: BinaryIO) -> str:
        said = b""
        while True:
            has_ended = self._keeper.poll() is not None
            said += log.read()
            if has_ended:
                raise Unavailable(
                    f"the server did not start: {said.decode(errors='replace').strip()}"
                )
            if found := re.search(rb" serves (\S+) ", said):
                return found[1].decode()
            time.sleep(_POLL_S)

    def stop(self) -> None:
        if os.getpid() == self._owner:
            atexit.unregister(self.stop)
            self._keeper.terminate()
            self._keeper.wait()


class LocalDatabase(Database):
    """A connection that owns its server. Copies in other processes are plain connections."""

    def __init__(self, channel: Channel, server: _Server) -> None:
        super().__init__(channel)
        self._server = server

    @property
    def log_path(self) -> str:
        """The file with the server's log, while it runs."""
        return self._server.log_path

    def close(self) -> None:
        """Stops the server, and removes its data unless you gave a directory."""
        super().close()
        self._server.stop()

    def __reduce__(self) -> tuple[type[Database], tuple[Channel]]:
        return Database, (self._channel,)


def local(
    directory: FilePath | None = None,
    *,
    settings: Mapping[str, object] | None = None,
    **options: Unpack[ConnectOptions],
) -> LocalDatabase:
    """Starts a server on a free loopback port. It ends with `close()` or with this process.

    directory: where to keep the data. Without it, the data is temporary.
    settings: the server's configuration, like {"snapshots.store": "/backups"}.
    The other options are those of `connect`.
    """
    connection, chosen = resolve(None, options, {}), {**_SETTINGS, **(settings or {})}
    if chosen.get("log.level", "info") not in ("info", "debug", "trace"):
        raise InvalidArgument(
            "`log.level` must be info or finer, since the port is read from the log"
        )
    if directory is not None:
        chosen["storage.directory"] = os.path.abspath(os.path.expanduser(directory))
    server = _Server(chosen)
    return LocalDatabase(Channel(connection._replace(address=server.address)), server)


def program() -> str:
    """Finds the program that was installed with this package, even if it is not on the PATH."""
    import shutil
    from importlib import metadata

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
    raise Unavailable(f"cannot find the program `{candidates[-1]}`; name it in VICINAL_PROGRAM")


def _environment(settings: Mapping[str, object]) -> dict[str, str]:
    """Leaves out inherited settings, which are meant for another server."""
    variables = {name: text for name, text in os.environ.items() if not name.startswith("VICINAL_")}
    for key, value in settings.items():
        if "." not in key:
            raise InvalidArgument(f"`{key}` is not a setting; write it like `snapshots.store`")
        is_text = isinstance(value, str) or hasattr(value, "__fspath__")
        variables["VICINAL_" + key.upper().replace(".", "__")] = (
            str(value) if is_text else json.dumps(value)
        )
    return variables

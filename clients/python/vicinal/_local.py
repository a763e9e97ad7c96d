"""A server that belongs to this process."""

import contextlib
import json
import os
import re
import sys
import threading
import time
import weakref
from collections.abc import Callable, Mapping
from typing import BinaryIO, Self, Unpack, cast

from ._blocking import Database
from ._build import IS_PORTABLE
from ._channel import Channel
from ._program import program
from ._progress import Meter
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
_DOWNLOAD = rb"downloading .*: (\d+) of (\d+) MB"
_ADDRESS = rb" serves \S+ \(gRPC\) and (\S+) " if IS_PORTABLE else rb" serves (\S+) "


class _Server:
    """A running server. It ends when its last `_Address` is released."""

    def __init__(self, settings: Mapping[str, object]) -> None:
        import subprocess
        import tempfile

        command, environment = [program(), "serve"], _environment(settings)
        folder = tempfile.mkdtemp(prefix="vicinal-")
        self.log_path = os.path.join(folder, "log")
        self.settings, self.user_count = settings, 0
        self._owner = os.getpid()
        self._directory: int | None = None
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
            try:
                self.address = self._wait_for_address(log)
                if "storage.directory" in settings:
                    self._directory = os.open(str(settings["storage.directory"]), os.O_RDONLY)
            except BaseException:
                self.stop()
                raise

    def _wait_for_address(self, log: BinaryIO) -> str:
        said = b""
        with Meter(None, "downloading a model", "MB") as meter:
            while True:
                has_ended = self._keeper.poll() is not None
                said += (news := log.read())
                if has_ended:
                    raise Unavailable(f"the server did not start: {_reason(said)}")
                for done, total in re.findall(_DOWNLOAD, news):
                    meter.show(int(done), int(total))
                if found := re.search(_ADDRESS, said):
                    return found[1].decode()
                time.sleep(_POLL_S)

    def serves(self, directory: str) -> bool:
        """Whether it still runs, and its directory was not removed or replaced since."""
        with contextlib.suppress(FileNotFoundError):
            if self._directory is not None and self._keeper.poll() is None:
                return os.path.samestat(os.fstat(self._directory), os.stat(directory))
        return False

    def release(self) -> None:
        with _servers.lock:
            self.user_count -= 1
            if self.user_count == 0:
                self.stop()

    def stop(self) -> None:
        if os.getpid() == self._owner:
            self._keeper.terminate()
            self._keeper.wait()
            directory, self._directory = self._directory, None
            if directory is not None:
                os.close(directory)


class _Address(str):
    """The address of a server, which runs as long as a handle or anything else holds this."""

    def __new__(cls, server: _Server) -> Self:
        return super().__new__(cls, server.address)

    def __init__(self, server: _Server) -> None:
        self.log_path = server.log_path
        server.user_count += 1
        # This also runs when Python ends.
        self.release: Callable[[], object] = weakref.finalize(self, server.release)

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        return str, (str(self),)


class _Servers:
    """The servers of this process that have a directory."""

    def __init__(self) -> None:
        self.forget()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self.forget)

    def forget(self) -> None:
        # The collector may release a server while this thread holds the lock.
        self.lock = threading.RLock()
        self._by_directory: dict[str, _Server] = {}

    def share(self, settings: Mapping[str, object]) -> _Address:
        """Returns the server of the settings' directory. It is started if there is none."""
        if "storage.directory" not in settings:
            return _Address(_Server(settings))
        directory = str(settings["storage.directory"])
        with self.lock:
            if server := self._by_directory.get(directory):
                address = _Address(server)
                if server.serves(directory) and server.settings == settings:
                    return address
                address.release()
                if server.serves(directory):
                    raise InvalidArgument(
                        f"this process serves {directory} with other settings; "
                        "call `close()` on that database first"
                    )
                server.stop()
            server = self._by_directory[directory] = _Server(settings)
            return _Address(server)


_servers = _Servers()


def _reason(log: bytes) -> str:
    """Returns the error in the log of a failed start."""
    text = log.decode(errors="replace").strip()
    reason = text.rpartition("error: ")[2]
    if holder := re.search(r"is in use by process (\d+)", reason):
        # A local server of another Python writes its log to a file.
        path = f"/proc/{holder[1]}/fd/2"
        with contextlib.suppress(OSError):
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    if found := re.search(_ADDRESS, file.read(1 << 20)):
                        return (
                            f'{reason}, or use that server: vicinal.connect("{found[1].decode()}")'
                        )
    return reason


class LocalDatabase(Database):
    """A connection that keeps its server running. Copies in other processes are plain connections."""

    def __init__(self, channel: Channel, server: _Address) -> None:
        super().__init__(channel)
        self._server = server

    @property
    def log_path(self) -> str:
        """The file with the server's log, while it runs."""
        return self._server.log_path

    def close(self) -> None:
        """Stops the server, unless another call of `local` shares it. Temporary data is removed."""
        super().close()
        self._server.release()

    def __reduce__(self) -> tuple[type[Database], tuple[Channel]]:
        return Database, (self._channel,)


def local(
    directory: FilePath | None = None,
    *,
    settings: Mapping[str, object] | None = None,
    models: Mapping[str, FilePath] | None = None,
    **options: Unpack[ConnectOptions],
) -> LocalDatabase:
    """Starts a server on a free loopback port.

    It ends with `close()`, with the last handle of it or of its collections, or with this process.

    directory: where to keep the data. Without it, or with ":memory:", the data is temporary.
        Calls with the same directory share one server.
    settings: the server's configuration, like {"snapshots.store": "/backups"}.
    models: those that the server runs, like {"mini": "Xenova/all-MiniLM-L6-v2"}. Each is a folder,
        or a name on the Hugging Face hub, which is downloaded once. `ServerModel("mini")` uses it.
    The other options are those of `connect`.
    """
    connection, chosen = resolve(None, options, {}), {**_SETTINGS, **(settings or {})}
    if not isinstance(cast(object, models), Mapping | None):
        raise InvalidArgument('`models` gives each a name, like {"mini": "Xenova/all-MiniLM-L6-v2"}')
    for name, source in (models or {}).items():
        if not re.fullmatch(r"[a-z][a-z0-9]*([_-][a-z0-9]+)*", name):
            raise InvalidArgument(f"`{name}` cannot name a model here; write it like `mini_2`")
        chosen[f"models.{name}.source"] = os.fspath(source)
    if chosen.get("log.level", "info") not in ("info", "debug", "trace"):
        raise InvalidArgument(
            "`log.level` must be info or finer, since the port is read from the log"
        )
    if directory == ":memory:" and not os.path.isdir(":memory:"):
        directory = None
    if directory is None and "storage.directory" in chosen:
        directory = str(chosen["storage.directory"])
    if directory is not None:
        chosen["storage.directory"] = os.path.realpath(os.path.expanduser(directory))
    address = _servers.share(chosen)
    return LocalDatabase(Channel(connection._replace(address=address)), address)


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

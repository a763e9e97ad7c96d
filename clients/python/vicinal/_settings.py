"""The settings of a connection, from arguments and the environment."""

import contextlib
import os
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, get_args

from ._build import IS_PORTABLE
from ._names import check_keywords
from .errors import InvalidArgument
from .types import Balance, ConnectOptions, Consistency, FilePath

_ADDRESS = "127.0.0.1:7879" if IS_PORTABLE else "127.0.0.1:7878"

# A gRPC timeout has eight digits.
_TIMEOUT_S_MAX = 99_999_999

# Each takes a port of this machine.
_CONNECTIONS_MAX = 65_535


class Settings(NamedTuple):
    """Everything needed to connect again, also in another process. Certificates are PEM texts."""

    address: str
    database: str
    timeout: float | None
    retries: int
    key: str | Callable[[], str] | None
    user: str | None
    password: str | None
    ca: str | None
    certificate: str | None
    certificate_key: str | None
    allow_plaintext: bool
    consistency: str | None
    balance: str | None
    hedge_percent: int | None
    discover: bool | None
    compress: bool
    connections: int
    keep_alive: float | None
    multiplex: bool

    def __repr__(self) -> str:
        """Leaves out the secrets."""
        return f"Settings({self.address!r})"


class _KeyFile:
    """Reads a key anew at each call. The last one stays in use while the file is gone or empty."""

    def __init__(self, path: str, key: str) -> None:
        self._path, self._key = path, key

    def __call__(self) -> str:
        with contextlib.suppress(FileNotFoundError, PermissionError):
            self._key = _read(self._path) or self._key
        return self._key


def resolve(
    address: str | Sequence[str] | None, options: ConnectOptions, environment: Mapping[str, str]
) -> Settings:
    """Fills in missing arguments from the variables that the command line reads."""
    check_keywords(options, ConnectOptions.__annotations__)

    def variable(name: str) -> str | None:
        return environment.get(f"VICINAL_{name}") or None

    def secret(name: str) -> str | None:
        return _read(variable(f"{name}_FILE")) or variable(name)

    key, user, password = options.get("key"), options.get("user"), options.get("password")
    if key is not None and user is not None:
        raise InvalidArgument("give either `key` or `user`, not both")
    if key is None and user is None:
        key, path = secret("KEY"), os.path.expanduser(variable("KEY_FILE") or "")
        # A pipe can be read only once.
        if key and os.path.isfile(path):
            key = _KeyFile(os.path.abspath(path), key)
        user = None if key else variable("USER")
    if user is not None and password is None:
        password = secret("PASSWORD")
    if (user is None) != (password is None):
        raise InvalidArgument("`user` and `password` go together; give both")
    timeout, retries = options.get("timeout", 30.0), options.get("retries", 5)
    if timeout is not None and not 0 < timeout <= _TIMEOUT_S_MAX:
        raise InvalidArgument(f"`timeout` cannot be {timeout}; give seconds, or None for no limit")
    if retries < 0:
        raise InvalidArgument(f"`retries` cannot be {retries}; give 0 or more")
    connections, keep_alive = options.get("connections", 1), options.get("keep_alive", 20.0)
    if not 1 <= connections <= _CONNECTIONS_MAX:
        raise InvalidArgument(
            f"`connections` cannot be {connections}; give 1 to {_CONNECTIONS_MAX}"
        )
    if keep_alive is not None and not 0 < keep_alive <= _TIMEOUT_S_MAX:
        raise InvalidArgument(f"`keep_alive` cannot be {keep_alive}; give seconds, or None")
    hedge_percent = options.get("hedge_percent")
    if hedge_percent is not None and not 0 <= hedge_percent <= 100:
        raise InvalidArgument(f"`hedge_percent` cannot be {hedge_percent}; give 0 to 100")
    if address is not None and not isinstance(address, str):
        if not address:
            raise InvalidArgument("the list of addresses is empty; give at least one")
        address = ",".join(address)
    address = address or variable("ADDRESS") or _ADDRESS
    return Settings(
        # The address of a local server keeps it running, so it must stay the same object.
        address=address if address == address.strip() else address.strip(),
        database=options.get("database") or variable("DATABASE") or "",
        timeout=timeout,
        retries=retries,
        key=key,
        user=user,
        password=password,
        ca=_pem(options.get("ca") or variable("CA")),
        certificate=_pem(options.get("certificate") or variable("CERTIFICATE")),
        certificate_key=_pem(options.get("certificate_key") or variable("CERTIFICATE_KEY")),
        allow_plaintext=options.get("allow_plaintext", False),
        consistency=_one_of("consistency", options.get("consistency"), get_args(Consistency)),
        balance=_one_of("balance", options.get("balance"), get_args(Balance)),
        hedge_percent=hedge_percent,
        discover=options.get("discover"),
        compress=options.get("compress", False),
        connections=connections,
        keep_alive=keep_alive,
        multiplex=options.get("multiplex", True),
    )


def _one_of(name: str, given: str | None, choices: Sequence[str]) -> str | None:
    if given is not None and given not in choices:
        raise InvalidArgument(f"`{name}` cannot be {given!r}; choose from {', '.join(choices)}")
    return given


def _pem(source: FilePath | None) -> str | None:
    text = source if isinstance(source, str) and "-----BEGIN" in source else _read(source)
    if text is not None and "-----BEGIN" not in text:
        raise InvalidArgument(f"{source} is not a PEM file; convert it with openssl")
    return text


def _read(path: FilePath | None) -> str | None:
    if path is None:
        return None
    with open(os.path.expanduser(path), encoding="utf-8-sig", errors="replace") as file:
        return file.read().removesuffix("\n")

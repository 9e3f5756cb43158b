"""What a broker URL and the transport options say. No error or description from here contains a token."""

from __future__ import annotations

import dataclasses
import math
import re
import socket
from typing import Any, Dict, List, Mapping, Optional, Tuple
from urllib.parse import unquote

from fila import _settings, errors
from fila._base import _clock
from fila._base._queue_names import queue_name as queue_name
from fila._net import _roster
from fila._work._watchdog import STUCK_SECONDS

SCHEME = "fila://"
PORT = 50051
LEASE_SECONDS_MAX = 12 * 3600.0
TIMEOUT_SECONDS = 10.0  # Celery repeats a failed publish three times on top of this
NEAR_SECONDS = 0.25  # for a first round of connections, so that one dead host does not hold up the others
PROBE_SECONDS_LEAST = 0.01
_FILES = ("tls_ca", "tls_cert", "tls_key", "token_file")
_PREFIXES = ("global_keyprefix", "queue_name_prefix")  # of kombu's transports for Redis and SQS
_URL_OPTIONS = ("servers", "lease", "timeout", "stuck", "keep_failures", "reverse_priorities", *_PREFIXES, *_FILES)
OPTIONS = (*_URL_OPTIONS, "token")
SSL_OPTIONS = {"ca_certs": "tls_ca", "certfile": "tls_cert", "keyfile": "tls_key"}


@dataclasses.dataclass(frozen=True)
class _TokenSettings(_settings.Settings):
    """With the token itself instead of its file."""

    token: str = dataclasses.field(default="", repr=False)

    def metadata(self) -> Tuple[Tuple[str, str], ...]:
        try:
            token = _settings._token(self.token.encode()).decode()  # from now on, errors leave it out
        except ValueError:
            raise ValueError("the token must be one line of visible ASCII characters") from None
        return (("authorization", f"Bearer {token}"),)


@dataclasses.dataclass(frozen=True)
class Broker:
    """Can be pickled."""

    settings: _settings.Settings
    lease: float  # 0: the queue's
    stuck: float = STUCK_SECONDS  # see health.py; 0: never
    of_worker: bool = False  # the process is a Celery worker, which its keeper may end
    prefix: str = ""  # of all names
    keep_failures: bool = True  # a task that raises becomes a dead letter
    reverse_priorities: bool = False  # Celery's 0 goes first, as on Redis

    @staticmethod
    def of(url: str, transport_options: Mapping[str, Any], password: Optional[str], ssl: object) -> Broker:
        """The URL wins over the options, and these over broker_password and broker_use_ssl. Raises ValueError."""
        user, hosts, path, query = _split(url)
        if path.strip("/"):
            raise ValueError("Fila has no virtual hosts, so the broker URL can't have a path")
        options = {SSL_OPTIONS[name]: ssl[name] for name in SSL_OPTIONS if isinstance(ssl, dict) and name in ssl}
        options.update({**transport_options, **_options_in(query)})
        settings = _settings.Settings.of(_servers(hosts, options), _seconds(options, "timeout", TIMEOUT_SECONDS),
                                         *(options.get(name) for name in _FILES))
        if ssl and not settings.tls_ca:
            raise ValueError("broker_use_ssl is set, but TLS needs a CA: give the transport option tls_ca")
        token = unquote(user.split(":", 1)[-1]) or options.get("token") or password
        if token:
            settings = _TokenSettings(**vars(settings), token=token).guarding_token()
        stuck = 0.0 if options.get("stuck") in (0, "0") else _seconds(options, "stuck", STUCK_SECONDS)
        lease = _seconds(options, "lease", 0.0) if "lease" in options else 0.0
        return Broker(settings, lease, stuck, prefix=_prefix(options), keep_failures=_switch(options, "keep_failures"),
                      reverse_priorities=_switch(options, "reverse_priorities"))

    def name(self, kombu_name: str) -> str:
        """What Fila calls a queue or an exchange of this deployment."""
        return queue_name(self.prefix + kombu_name)

    def explain(self, error: errors.Error) -> str:
        """Permissions that were written before the prefix took effect don't cover the new names."""
        if not self.prefix or error.code != "PERMISSION_DENIED":
            return str(error)
        return (f"{str(error).rstrip('.')}. The queue's name has the prefix {self.prefix!r} from "
                f"{' or '.join(_PREFIXES)}: grant the permission for that name, or remove the option.")

    def probe(self, seconds: float) -> None:
        """Raises OSError unless a node accepts connections in this time. It needs neither gRPC nor a helper process."""
        problems, servers = {}, self.settings.servers
        servers = tuple(dict.fromkeys([*filter(self.settings.may_call, _roster.shared(servers).addresses), *servers]))
        until = _clock.now() + seconds
        for most in NEAR_SECONDS, math.inf:
            for number, server in enumerate(servers):
                host, _, port = server.rpartition(":")
                patience = min(most, max((until - _clock.now()) / (len(servers) - number), PROBE_SECONDS_LEAST))
                try:
                    return socket.create_connection((host.strip("[]"), int(port)), patience).close()
                except OSError as error:
                    problems[server] = f"{server} ({error.strerror or error})"
        raise OSError(f"no node of Fila can be reached: {', '.join(problems.values())}")


def deployment_of(url: str, transport_options: Mapping[str, Any]) -> object:
    """Equal for brokers with the same servers and prefix. Unlike Broker.of(), it reads no files. Raises ValueError."""
    _, hosts, _, query = _split(url)
    options = {**transport_options, **_options_in(query)}
    return frozenset(_servers(hosts, options)), _prefix(options)


def describe(url: str, mask: str) -> str:
    """The URL for logs. It works for wrong URLs too."""
    user, hosts, _, _ = _split(url)
    return f"{SCHEME}{f':{mask}@' if user else ''}{hosts}"


def without_scheme(url: str) -> str:
    return url.removeprefix(SCHEME)


def _split(url: str) -> Tuple[str, str, str, str]:
    """User, hosts, path and query. urllib can't do this: it knows one host, and ends a token at its first slash."""
    address, _, query = without_scheme(url).partition("?")
    if "@" in query and not re.match(r"\w+=", query):  # the question mark is part of the token
        user, _, rest = without_scheme(url).rpartition("@")
        return (user, *_split(rest)[1:])
    user, _, address = address.rpartition("@")
    hosts, _, path = address.partition("/")
    return user, hosts, path, query


def _options_in(query: str) -> Dict[str, str]:
    options = {name: unquote(value) for name, _, value in (part.partition("=") for part in query.split("&") if part)}
    if not set(options) <= set(_URL_OPTIONS):
        raise ValueError(f"the broker URL has an unknown option; it can have {', '.join(_URL_OPTIONS)}, "
                         f"and a token as in {SCHEME}:TOKEN@host")
    return options


def _servers(hosts: str, options: Mapping[str, Any]) -> List[str]:
    servers = options.get("servers") or unquote(hosts)
    servers = servers.split(",") if isinstance(servers, str) else servers
    return [_with_port(server.strip()) for server in servers if server]


def _with_port(server: str) -> str:
    return f"{server}:{PORT}" if server.endswith("]") or ":" not in server else server


def _prefix(options: Mapping[str, Any]) -> str:
    parts = [options.get(name) or "" for name in _PREFIXES]
    if not all(isinstance(part, str) for part in parts):
        raise ValueError(f"the options {' and '.join(_PREFIXES)} must be strings")
    return "".join(parts)


def _switch(options: Mapping[str, Any], name: str) -> bool:
    """Settings often come from the environment, where "false" must not mean true."""
    word = str(getattr(Broker, name) if options.get(name) in (None, "") else options[name]).lower()
    if word not in ("true", "yes", "on", "1", "false", "no", "off", "0"):
        raise ValueError(f"the option {name} must be true or false")
    return word in ("true", "yes", "on", "1")


def _seconds(options: Mapping[str, Any], name: str, default: float) -> float:
    try:
        seconds = float(options.get(name, default))
    except (TypeError, ValueError):
        seconds = 0.0
    if not 1 <= seconds <= LEASE_SECONDS_MAX:
        raise ValueError(f"the option {name} must be from 1 to {LEASE_SECONDS_MAX:.0f} seconds")
    return seconds

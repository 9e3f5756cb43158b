"""Which nodes to call, and how: addresses, TLS and tokens, from arguments or the environment variables of `fila`."""

from __future__ import annotations

import codecs
import contextlib
import functools
import ipaddress
import os
import re
from dataclasses import dataclass, replace
from typing import Any, Callable, Dict, List, Optional, Sequence, Set, Tuple, Union

import grpc

from fila import errors
from fila._base import _arguments
from fila.rpc import status_pb2

Servers = Union[str, Sequence[str], None]
File = Union[str, "os.PathLike[str]", None]
KeyPair = Tuple[bytes, bytes]  # a key and its certificate
LOCAL_NODES = "127.0.0.1:50051,127.0.0.1:50052,127.0.0.1:50053"
FILE_BYTES_MAX = 4 << 20
TOKEN_CHARACTERS_MIN = 8  # to hide a shorter one would garble other words
ALLOW_INSECURE_TOKEN = "FILA_CLIENT_ALLOW_INSECURE_TOKEN"


def channel_options(keepalive_seconds: int) -> List[Tuple[str, Any]]:
    return [
        # For a single connection that dies unnoticed. _wire.py notices a silent node much sooner.
        ("grpc.keepalive_time_ms", keepalive_seconds * 1000),
        ("grpc.keepalive_timeout_ms", keepalive_seconds * 2000),
        ("grpc.http2.ping_timeout_ms", keepalive_seconds * 2000),  # newer versions of grpcio use this one instead
        ("grpc.http2.max_pings_without_data", 0),
        # A new channel connects at once, even if an earlier one to the same address has just failed.
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.enable_http_proxy", 0),
        ("grpc.enable_retries", 0),  # this package retries, and knows the reasons
        ("grpc.max_receive_message_length", 16 << 20),
    ]


def _address(text: str) -> str:
    """Accepts what `fila --server` does."""
    plain = re.sub(r"^(dns:///|dns:|ipv4:|ipv6:)(?=.*:)", "", text)
    host, colon, port = plain.rpartition(":")
    host = host or "localhost"
    parts = re.fullmatch(r"\[([^][]+)\]|([^][:]+)", host)
    if "/" in host or "@" in host or "://" in plain:
        wanted = "host:port, not a URL"
    elif not parts:
        wanted = "an IPv6 host in brackets, as in [::1]:50051"
    elif not re.fullmatch("[!-~]+", host):
        wanted = "the host in ASCII"
    elif not (colon and re.fullmatch(r"\+?0*[0-9]{1,5}", port) and 0 < int(port) < 65536):
        wanted = "host:port with a port from 1 to 65535"
    else:
        return f"{host if ':' in host else host.strip('[]')}:{int(port)}"
    shown = re.sub(r"(?<=[?#]).*", "...", re.sub(r".*@", "...@", text))  # it can contain a token, or be one
    if re.fullmatch(r"[^.:]{20,}", shown):
        shown = shown[:3] + "..."
    raise ValueError(f"{shown!r} is not an address such as 127.0.0.1:50051: give {wanted}")


def _addresses(servers: Union[str, Sequence[str]]) -> Tuple[str, ...]:
    try:
        found = re.findall(r"[^,; \t\r\n]+", servers if isinstance(servers, str) else ",".join(servers))
    except TypeError:
        raise _arguments.wrong_type("servers", "a str such as '127.0.0.1:50051', or a list of them", servers) from None
    if not found:
        raise ValueError(f"{servers!r} names no server: give an address such as 127.0.0.1:50051")
    return tuple(_address(address) for address in found)


@functools.lru_cache(maxsize=256)
def _is_loopback(address: str) -> bool:
    """Looks up no name, because the answer could differ when the client connects."""
    parts = re.fullmatch(r"(?:\[([^][%]+)\]|([^][:]+)):[0-9]+", address)
    host = (parts[1] or parts[2]) if parts else ""
    try:
        ip = ipaddress.ip_address(host)
    except ValueError:
        return host.lower() == "localhost"
    return (getattr(ip, "ipv4_mapped", None) or ip).is_loopback


@dataclass(frozen=True)
class Settings:
    """A pickled client contains it, with this module's name. So the module must keep that name."""

    servers: Tuple[str, ...]
    timeout: float
    tls_ca: str
    tls_cert: str
    tls_key: str
    token_file: str
    loopback_only: bool = False  # the token must not leave this machine

    @staticmethod
    def of(servers: Servers, timeout: float, tls_ca: File, tls_cert: File, tls_key: File, token_file: File) -> Settings:
        """What is None comes from the environment."""
        def file(given: File, name: str) -> str:
            if given is None:
                return os.environ.get(f"FILA_CLIENT_{name.upper()}", "")
            if not isinstance(given, (str, bytes, os.PathLike)):
                raise _arguments.wrong_type(name, "the path of a file", given)
            return os.fsdecode(given)

        timeout = _arguments.seconds("timeout", timeout)
        if timeout <= 0:
            raise ValueError("timeout must be more than 0 seconds")
        servers = servers or os.environ.get("FILA_SERVERS") or LOCAL_NODES
        settings = Settings(_addresses(servers), timeout, file(tls_ca, "tls_ca"), file(tls_cert, "tls_cert"),
                            file(tls_key, "tls_key"), file(token_file, "token_file"))
        if bool(settings.tls_cert) != bool(settings.tls_key) or (settings.tls_cert and not settings.tls_ca):
            raise ValueError("a client certificate needs tls_ca, tls_cert and tls_key")
        for name in "tls_ca", "tls_cert", "tls_key", "token_file":  # a missing file is noticed here, not at the first call
            try:
                if name == "token_file":
                    settings.metadata()
                elif getattr(settings, name):
                    _read(getattr(settings, name))
            except ValueError as error:
                raise ValueError(f"{name}: {error}") from None
        settings.key_pair()
        return settings.guarding_token()

    def guarding_token(self) -> Settings:
        """Without TLS, a token stays on loopback. Helper processes get this decision with the settings."""
        if not self.metadata():
            return self
        allowed = os.environ.get(ALLOW_INSECURE_TOKEN, "")
        if allowed not in ("true", "1", "false", "0", ""):
            raise ValueError(f"{ALLOW_INSECURE_TOKEN} must be true, 1, false or 0")
        settings = replace(self, loopback_only=not self.tls_ca and allowed not in ("true", "1"))
        for server in settings.servers:
            settings.check_server(server)
        return settings

    def may_call(self, address: str) -> bool:
        return not self.loopback_only or _is_loopback(address)

    def check_server(self, address: str) -> None:
        if not self.may_call(address):
            raise ValueError(f"the token would go to {address} in plain text; use TLS (FILA_CLIENT_TLS_CA), "
                             f"or set {ALLOW_INSECURE_TOKEN}=true if the network is already encrypted")

    def credentials(self, pair: Optional[KeyPair]) -> Any:
        """For a new channel; None without TLS."""
        return grpc.ssl_channel_credentials(_read(self.tls_ca), *pair or ()) if self.tls_ca else None

    def key_pair(self) -> Optional[KeyPair]:
        """The key and certificate as they are now. While the files don't belong together, as they were."""
        if not self.tls_cert:
            return None
        paths = self.tls_key, self.tls_cert
        now = _read(self.tls_key), _read(self.tls_cert)
        # The check reads the files itself, so make sure that it has seen the same ones.
        if now != files.setdefault(paths, now) and not self.key_pair_problem() and now == tuple(map(_read, paths)):
            files[paths] = now
        pair: KeyPair = files[paths]
        return pair

    def key_pair_problem(self) -> str:
        """Why the files can't be used now; empty if they can."""
        import ssl  # late, because gevent must patch it before anybody imports it
        try:
            if self.tls_cert:
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(self.tls_cert, self.tls_key, password="")
        except ssl.SSLError:
            return f"{self.tls_key} and {self.tls_cert} are not a key and its certificate"
        except OSError as error:
            return f"{self.tls_key} or {self.tls_cert} can't be read: {error.strerror}"
        return ""

    def metadata(self) -> Tuple[Tuple[str, str], ...]:
        """For each call."""
        return (("authorization", f"Bearer {_read(self.token_file, _token).decode()}"),) if self.token_file else ()


def _text(data: bytes) -> bytes:
    """Drops a byte-order mark, and white space at both ends."""
    with contextlib.suppress(UnicodeDecodeError):
        if b"\0" not in data:  # UTF-16 without a mark is valid UTF-8, but has zeros
            return data.decode("utf-8-sig").encode().strip()
    raise ValueError("it is not UTF-8 text, but perhaps UTF-16 or binary; save it as UTF-8")


def _pem(data: bytes) -> bytes:
    """Any bytes can stand around the blocks, so the encoding matters only if there is none."""
    return data.removeprefix(codecs.BOM_UTF8).strip() if b"-----BEGIN" in data else _text(data)


def _token(data: bytes) -> bytes:
    token = _text(data)
    if not re.fullmatch(b"[ -~]*", token):
        raise ValueError("a token file must contain one line of visible characters")
    if len(token) >= TOKEN_CHARACTERS_MIN:
        _tokens.add(token.decode())
    return token


def without_tokens(text: str) -> str:
    """For errors that others have worded: a proxy can repeat the headers of a request."""
    for token in list(_tokens):
        text = text.replace(token, "(token)")
    return text


def _unless_secret(text: str) -> str:
    """People pass a token or a key where its file is wanted."""
    is_name = bool(re.search(r"[/\\.:]", text)) and not re.search(r"[\w+=-]{20}|\n", text)
    is_name = is_name or len(text) < TOKEN_CHARACTERS_MIN
    return text if is_name or os.path.lexists(text) or os.path.isdir(os.path.dirname(text).rstrip("/")) else "(not shown)"


def _read(path: str, parse: Callable[[bytes], bytes] = _pem) -> bytes:
    """The file as it is now, because tokens and certificates are renewed. While it can't be read, as it was."""
    try:
        with open(path, "rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
        if len(data) > FILE_BYTES_MAX:
            raise ValueError("it is larger than 4MiB")
        files[path] = parse(data) or files[path]
    except (OSError, KeyError):
        if path not in files:
            raise ValueError(f"the file {_unless_secret(path)} can't be read, or is empty") from None
    except ValueError as error:
        if path not in files:
            raise ValueError(f"{_unless_secret(path)}: {error}") from None
    contents: bytes = files[path]
    return contents


files: Dict[object, Any] = {}  # the last good contents: of a file by its path, of a KeyPair by both paths
_tokens: Set[str] = set()


def leader_in(metadata: Any) -> str:
    """The address of the leader, from the metadata of a response; empty if the node did not know it."""
    return next((value for key, value in metadata or () if key == "fila-leader"), "")


def failure_of(code: grpc.StatusCode, message: Optional[str], metadata: Any) -> errors.Failure:
    """What the end of a call means."""
    details = next((value for key, value in metadata or () if key == "grpc-status-details-bin"), None)
    status = status_pb2.Status.FromString(details) if details else status_pb2.Status(code=code.value[0], message=message or "")
    status.message = without_tokens(status.message)
    return errors.failure_of(status)

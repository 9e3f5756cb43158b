"""One gRPC connection to a node, and the calls on it. Only this file makes calls with gRPC."""

from __future__ import annotations

import os
import threading
import weakref
from typing import Any, Dict, Iterator, Optional

import grpc

from fila import _settings
from fila._base import _clock
from fila._base._steps import Answer, Cancel, Outcome, Report, Try, method_of
from fila._net._linger import Linger
from fila.errors import Denied, Failure, Unavailable, no_answer
from fila.v1 import broadcast_pb2

CLIENT_CLOSED = "the client was closed"
REPLACING_SECONDS_MAX = 10.0  # for somebody to replace a certificate and its key, one after the other
CHANNELS: "weakref.WeakSet[Any]" = weakref.WeakSet()  # of this process
used = False  # gRPC has started in this process, or in the one that forked it

# Debian 13 builds grpcio 1.51 with this experiment on, and then every fork hangs. gRPC reads the list when it starts.
_NO_POLLING = ",-posix_event_engine_enable_polling"
if grpc.__version__.startswith("1.51."):
    os.environ["GRPC_EXPERIMENTS"] = os.environ.get("GRPC_EXPERIMENTS", "").removesuffix(_NO_POLLING) + _NO_POLLING


class Connection:
    """Thread-safe. It does not connect a second time, because another node could be at the address by then."""

    def __init__(self, settings: _settings.Settings, node: str, keepalive_seconds: int) -> None:
        global used
        settings.check_server(node)
        used = True
        self.cluster = ""  # as the node has reported it on this connection
        self.answers = 0
        self.calls: Dict[object, Optional[Report]] = {}  # in progress
        self._settings = settings
        self._node = node
        self._linger = Linger()
        self._methods: Dict[type, Any] = {}  # by the class of their requests
        self._failed = False
        self._closed = ""  # why
        self._key_pair = settings.key_pair()
        self._patient_until: Optional[float] = None  # with unusable files, after the node has refused the old ones
        credentials, options = settings.credentials(self._key_pair), _settings.channel_options(keepalive_seconds)
        self._channel = (grpc.secure_channel(node, credentials, options) if credentials
                         else grpc.insecure_channel(node, options))
        CHANNELS.add(self._channel)

    @property
    def usable(self) -> bool:
        if self._failed or self._closed:
            return False
        try:  # the public way to ask this needs a thread per channel
            return not self.answers or bool(self._channel._channel.check_connectivity_state(False) == _READY)
        except AttributeError:
            return True
        except ValueError:  # just closed
            return False

    def call(self, step: Try) -> Outcome:
        """As start(), on this thread."""
        key, answers, metadata = object(), self.answers, self._metadata(step)
        self.calls[key] = None
        try:
            response, call = self._method(step).with_call(step.request, _clock.GrpcTimeout(step.timeout), metadata)
            return self._answer(response, call)
        except (grpc.RpcError, ValueError) as error:
            return self._failure(error, answers, metadata)
        finally:
            self.calls.pop(key, None)
            self._close_if_failed()

    def start(self, step: Try, report: Report) -> Cancel:
        key, answers, metadata = object(), self.answers, self._metadata(step)

        def end(outcome: Outcome) -> None:
            if self.calls.pop(key, None):
                self._close_if_failed()
                report(outcome)

        def ended(call: Any) -> None:
            ok = call.code() == grpc.StatusCode.OK
            end(self._answer(call.result(), call) if ok else self._failure(call, answers, metadata))
            if has_returned:  # or else this may be the caller's thread
                self._linger.wait(lambda: not self.calls and not self._closed)

        self.calls[key], has_returned = report, False
        try:
            call = self._method(step).future(step.request, _clock.GrpcTimeout(step.timeout), metadata)
        except (grpc.RpcError, ValueError) as error:
            end(self._failure(error, answers, metadata))
            return lambda: None
        self._linger.end()
        call.add_done_callback(ended)
        has_returned = True
        return lambda: call.cancel()

    def listen(self, step: Try) -> Iterator[broadcast_pb2.ListenResponse]:
        """The responses to a ListenRequest, without a timeout. It always ends with a Failure, also after close()."""
        metadata = self._metadata(step)
        try:
            method = self._channel.unary_stream(_LISTEN, type(step.request).SerializeToString,
                                                broadcast_pb2.ListenResponse.FromString)
            yield from method(step.request, None, metadata)
        except (grpc.RpcError, ValueError) as error:
            raise self._failure(error, 0, metadata) from None
        raise no_answer(f"{self._node} has ended the stream")

    def close(self, why: str) -> None:
        """Its calls fail at once."""
        if self._closed:
            return
        self._closed = why
        self._linger.end()
        if why == CLIENT_CLOSED and not self.calls:
            self._channel.close()
            return
        for key in list(self.calls):
            report = self.calls.pop(key, None)
            if report:
                report(no_answer(why, maybe_done=True))
        # This may be gRPC's own thread. And gRPC waits here until a write that the node does not read has failed.
        threading.Thread(target=self._channel.close, name="fila-close", daemon=True).start()

    def _close_if_failed(self) -> None:
        """gRPC would keep trying to connect, and grpcio 1.51 can hang a process that forks meanwhile."""
        if self._failed and not self.calls:
            self.close(f"the connection to {self._node} failed")

    def _method(self, step: Try) -> Any:
        kind = type(step.request)
        if kind not in self._methods:
            path, response = method_of(step.request)
            self._methods[kind] = self._channel.unary_unary(path, kind.SerializeToString, response.FromString)
        return self._methods[kind]

    def _metadata(self, step: Try) -> Any:
        return self._settings.metadata() + ((("fila-cluster", step.cluster),) if step.cluster else ())

    def _answer(self, response: Any, call: Any) -> Answer:
        self.answers += 1
        return Answer(response, _settings.leader_in(call.initial_metadata()))

    def _failure(self, error: Any, answers_before: int, metadata: Any) -> Failure:
        if self._closed:
            return no_answer(self._closed, maybe_done=True)
        if isinstance(error, ValueError):  # its text can contain the metadata
            self._failed = True
            return no_answer(f"gRPC could not start a call to {self._node}")
        failure = _settings.failure_of(error.code(), error.details(), error.trailing_metadata())
        is_sent_away = failure.error.reason in ("NO_LEADER", "SET_ASIDE")  # gRPC would not notice the node hang up
        if failure.broken or is_sent_away or (failure.silent and self.answers == answers_before > 0):
            self._failed = True  # the next call gets a new connection, with an address and certificates that may be new
        elif failure.error.reason:
            self.answers += 1
        return self._reconsider(failure, metadata) if isinstance(failure.error, Denied) else failure

    def _reconsider(self, refusal: Failure, metadata: Any) -> Failure:
        """Nodes check a connection's certificate for as long as it is open, so a call can be refused although the files
        were renewed. Such a failure becomes one to retry.

        Without a new certificate, the connection stays: on it the node says what is wrong, but a handshake just fails.
        """
        error = refusal.error
        problem = self._settings.key_pair_problem() if self._key_pair and error.code == "UNAUTHENTICATED" else ""
        if problem:
            error.args = (f"{error} This client's certificate files are unusable: {problem}",)
        self._patient_until = (self._patient_until or _clock.now() + REPLACING_SECONDS_MAX) if problem else None
        if self._settings.key_pair() != self._key_pair:
            self._failed = True
        elif set(self._settings.metadata()) <= set(metadata) and _clock.now() >= (self._patient_until or 0.0):
            return refusal
        message = f"{error} Trying again with the current certificate and token."
        return Failure(Unavailable(message, code="UNAVAILABLE", reason=error.reason), True, False, False)


_LISTEN = "/fila.v1.BroadcastService/Listen"
_READY = grpc.ChannelConnectivity.READY.value[0]

#!/usr/bin/python3
"""Broadcasts on real nodes, with plain stubs. Needs a build."""

import contextlib
import signal
import sys
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller
from harness.tls import Authority, put

from fila.v1 import broadcast_pb2, broadcast_pb2_grpc

Code = grpc.StatusCode
MIB = 1 << 20


class Stream:
    """A listener. It reads only when it is asked to."""

    def __init__(self, responses):
        self.responses, self.missed = responses, 0
        assert next(responses) == broadcast_pb2.ListenResponse(), "the first response is empty"

    def until(self, last):
        """The payloads up to this one."""
        payloads = []
        while last not in payloads:
            response = next(self.responses)
            payloads += [message.payload for message in response.messages]
            self.missed += response.missed
        return payloads


class Nodes(unittest.TestCase):
    token = None

    def begin(self, cluster):
        self.cluster = self.enterContext(cluster)
        cluster.wait_ready()

    def connect(self, node):
        """Each call has its own connection, without a window that grows while nobody reads."""
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.http2.bdp_probe", 0)]
        return grpc.insecure_channel(self.cluster.address(node), options)

    def metadata(self):
        return [("authorization", f"Bearer {self.token}")] if self.token else []

    def listen(self, node, channel="news", *prefixes):
        stub = broadcast_pb2_grpc.BroadcastServiceStub(self.enterContext(self.connect(node)))
        request = broadcast_pb2.ListenRequest(channel=channel, key_prefixes=prefixes)
        return self.insist(lambda: Stream(stub.Listen(request, PATIENCE_SECONDS, self.metadata())))

    def publish(self, node, *payloads, channel="news", key="", dry_run=False):
        """Returns the numbers of listeners."""
        request = broadcast_pb2.PublishRequest(channel=channel, dry_run=dry_run, messages=[
            broadcast_pb2.Broadcast(key=key, payload=payload) for payload in payloads])
        with self.connect(node) as connection:
            stub = broadcast_pb2_grpc.BroadcastServiceStub(connection)
            return list(self.insist(lambda: stub.Publish(request, PATIENCE_SECONDS, self.metadata())).listeners)

    @staticmethod
    def insist(call):
        """Repeats a call that a node refuses during an election."""
        def attempt():
            try:
                return [call()]
            except grpc.RpcError as error:
                if "No leader" not in error.details():
                    raise
        return wait_until("the node knows a leader", attempt)[0]

    @contextlib.contextmanager
    def refused(self, code, text):
        with self.assertRaises(grpc.RpcError) as raised:
            yield
        self.assertEqual(raised.exception.code(), code)
        self.assertIn(text, raised.exception.details())

    def call_as_peer(self, method, request):
        """Such a request begins with the cluster, the sender and the receiver."""
        cluster_id = self.cluster.status()["cluster_id"].encode()
        with self.connect(1) as connection:
            call = connection.unary_stream(f"/fila.peer.v1.{method}")
            return list(call(b"\x0a%c%s\x10\x02\x18\x01%s" % (len(cluster_id), cluster_id, request), PATIENCE_SECONDS))


class Delivery(Nodes):
    def setUp(self):
        self.begin(Cluster())

    def test_listeners_of_all_nodes_get_what_they_asked_for_and_nothing_is_stored(self):
        self.assertEqual(self.publish(1, b"too early"), [0])
        everything = [self.listen(node) for node in self.cluster.ids]
        some, other = self.listen(2, "news", "task.", "end"), self.listen(3, "other")
        self.assertEqual(self.publish(1, b"not sent", key="task.a", dry_run=True), [4])
        self.assertEqual(self.publish(1, b"1", b"2", key="task.a"), [4, 4])
        self.assertEqual(self.publish(2, b"3", key="worker.a"), [3])
        self.assertEqual(self.publish(3, b"end", key="end"), [4])
        self.assertEqual(self.publish(1, b"end", channel="other"), [1])
        self.assertEqual([stream.until(b"end") for stream in everything], [[b"1", b"2", b"3", b"end"]] * 3)
        self.assertEqual((some.until(b"end"), other.until(b"end")), ([b"1", b"2", b"end"], [b"end"]))
        self.assertEqual(next(other.responses), broadcast_pb2.ListenResponse(), "a sign of life")
        self.assertEqual(self.cluster.json("queue", "list"), [])
        self.assertEqual([file for file in self.cluster.folder.glob("[123]/**/*")
                          if file.is_file() and b"worker.a" in file.read_bytes()], [])

    def test_a_slow_listener_loses_old_messages_and_nobody_else_does(self):
        slow, quick = self.listen(2), self.listen(2)
        sent = [b"%04d" % number * 15_000 for number in range(640)]  # 37 MiB
        for first in range(0, len(sent), 16):
            self.publish(1, *sent[first:first + 16])
            self.assertEqual(quick.until(sent[first + 15]), sent[first:first + 16])
        got = slow.until(sent[-1])
        self.assertEqual((quick.missed, len(got) + slow.missed, got), (0, len(sent), sorted(got)))
        self.assertLess(len(got), len(sent) * 2 // 3)

    def test_they_go_on_without_the_leader_and_when_it_is_back(self):
        leader = 3
        wait_until("the highest node leads", lambda: self.cluster.leader() == leader)
        staying, lost = self.listen(1), self.listen(leader)
        self.assertEqual(self.publish(2, b"before"), [2])
        self.cluster.kill(leader)
        with self.refused(Code.UNAVAILABLE, ""):
            lost.until(b"never")
        self.assertEqual(self.publish(2, b"without"), [1])
        self.cluster.start_all().wait_ready()
        back = self.listen(leader)
        wait_until("node 2 reaches it again", lambda: self.publish(2, b"", dry_run=True) == [2])
        self.publish(2, b"after")
        self.assertEqual(staying.until(b"after"), [b"before", b"without", b"after"])
        self.assertEqual(back.until(b"after"), [b"after"])

    def test_a_frozen_node_holds_nobody_up_and_a_lonely_one_sends_its_listeners_away(self):
        stream = self.listen(1)
        self.cluster.kill(3, signal.SIGSTOP)
        for number in range(100):  # a wait for each would outlast the stream's deadline
            self.assertEqual(self.publish(2, b"%d" % number), [1])
        self.assertEqual(len(stream.until(b"99")), 100)
        self.cluster.kill(2, signal.SIGSTOP)
        with self.refused(Code.UNAVAILABLE, "No leader"):
            stream.until(b"never")

    def test_a_node_stops_although_a_listener_does_not_read(self):
        deaf, reading = self.listen(1), self.listen(1, "other")
        for _ in range(8):
            self.publish(1, bytes(MIB))
        self.cluster.stop(1)
        for stream, text in (reading, "stopping"), (deaf, ""):
            with self.assertRaisesRegex(grpc.RpcError, text):
                stream.until(b"never")


class Limits(Nodes):
    def setUp(self):
        self.begin(Cluster((1,)))

    def test_bad_requests_are_refused(self):
        for text, call in [("channel", lambda: self.publish(1, b"x", channel="")),
                           ("channel", lambda: self.listen(1, "News")),
                           ("1-1,000", lambda: self.publish(1)),
                           ("1-1,000", lambda: self.publish(1, *[b""] * 1001)),
                           ("1 MiB", lambda: self.publish(1, bytes(MIB), key="k")),
                           ("255", lambda: self.publish(1, b"x", key="ü" * 128)),
                           ("255", lambda: self.listen(1, "news", "k" * 256)),
                           ("16", lambda: self.listen(1, "news", *"k" * 17))]:
            with self.refused(Code.INVALID_ARGUMENT, text):
                call()
        stream = self.listen(1)
        self.assertEqual(self.publish(1, bytes(MIB)), [1])
        self.assertEqual(stream.until(bytes(MIB)), [bytes(MIB)])

    def test_a_listener_that_leaves_large_messages_unread_is_cut_off(self):
        deaf = self.listen(1)
        for _ in range(8):
            self.publish(1, bytes(MIB))
        wait_until("it is gone", lambda: self.publish(1, b"", dry_run=True) == [0])
        with self.refused(Code.CANCELLED, ""):
            deaf.until(b"never")


class Access(Nodes):
    token = "secret"
    RIGHTS = {"monitor": True, "broadcast": ["news"]}

    def test_a_stream_ends_with_its_permission(self):
        self.begin(Cluster((1,)).guard(self.token, caller("ana", self.token, listen=["new*"], **self.RIGHTS)))
        stream = self.listen(1)
        put(self.cluster.folder / "auth.toml", caller("ana", self.token, **self.RIGHTS))
        with self.refused(Code.PERMISSION_DENIED, 'the permission "listen" for the channel "news"'):
            stream.until(b"never")

    def test_a_single_node_serves_nobody_as_a_peer(self):
        """It needs no certificates for peers, so it could not tell them from callers who avoid its auth file."""
        self.begin(Cluster((1,)).guard(self.token, caller("ana", self.token, **self.RIGHTS)))
        for method in "RelayService/Relay", "RollCallService/RollCall", "StateService/CopyState":
            with self.refused(Code.UNIMPLEMENTED, ""):
                self.call_as_peer(method, b"")

    def test_only_a_node_with_its_certificate_can_relay(self):
        self.cluster = cluster = Cluster()
        self.addCleanup(cluster.close)
        cluster.guard(self.token, caller("ana", self.token, listen=["news"], **self.RIGHTS))
        authority = Authority(cluster.folder / "authority")
        for node in cluster.ids:
            certificate, key = authority.issue()
            cluster.start(node, "--peer_tls_cert", certificate, "--peer_tls_key", key,
                          "--peer_tls_ca", authority.folder / "ca.pem")
        cluster.wait_ready()
        stream = self.listen(1)
        forged = broadcast_pb2.PublishRequest(channel="news", messages=[{"payload": b"forged"}]).SerializeToString()
        with self.refused(Code.UNAUTHENTICATED, "certificate"):
            self.call_as_peer("RelayService/Relay", b"\x22%c%s" % (len(forged), forged))
        with self.refused(Code.UNAUTHENTICATED, "certificate"):
            self.call_as_peer("RollCallService/RollCall", b"")
        wait_until("the nodes answer each other", lambda: cluster.call("workers")["missing_nodes"] == [])
        self.assertEqual(self.publish(2, b"real"), [1])
        self.assertEqual(stream.until(b"real"), [b"real"])


if __name__ == "__main__":
    main(jobs=4)

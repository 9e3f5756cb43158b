"""Scenarios: without TLS, a token stays on loopback, unless the user allows more.

Linux takes a connection for 0.0.0.0 to this machine. It is no loopback address, so it stands for another host here.
"""

import contextlib

import network
from clients import LIBRARIES, Library
from harness.cluster import caller
from queues import Queue
from scenarios import scenario
from stage import Node, Stage, free_address, wait_until

ALLOW = "FILA_CLIENT_ALLOW_INSECURE_TOKEN"
TOKEN = "t" * 32


def at(host: str, address: str) -> str:
    return f"{host}:{network.endpoint(address)[1]}"


def give_token(stage: Stage, client: Library) -> None:
    (stage.folder / "token").write_text(TOKEN)
    client.environment["FILA_CLIENT_TOKEN_FILE"] = str(stage.folder / "token")


def guarded_node(stage: Stage) -> Node:
    (stage.folder / "auth.toml").write_text(caller("app", TOKEN, enqueue=["*"], dequeue=["*"], admin=["*"]))
    node: Node = stage.node("--auth_file", stage.folder / "auth.toml", token=TOKEN)
    return node


def refusals(client: Library, servers: str, queue: str) -> list[str]:
    """What a producer and a worker say before they fail. Neither is stopped, and a worker waits out any outage."""
    producer, worker = client.producer(servers, queue).process, client.worker(servers, queue).process
    with contextlib.suppress(BrokenPipeError):  # it can have failed already
        producer.send(["echo"])
        producer.finish()
    assert worker.finish() != 0 and not producer.lines()
    return [producer.log(), worker.log()]


@scenario(by_default=("", False), if_that_is_forbidden=("false", False), beside_a_local_server=("0", True))
def a_token_goes_to_no_other_host_in_plain_text(stage: Stage, client: Library, allowed: str, is_mixed: bool) -> None:
    link = stage.link(target=stage.shared_node.address)
    give_token(stage, client)
    if allowed:
        client.environment[ALLOW] = allowed
    for said in refusals(client, f"{link.address}," * is_mixed + at("0.0.0.0", link.address), stage.queue):
        for words in "the token would go to ", "0.0.0.0:", "FILA_CLIENT_TLS_CA", f"{ALLOW}=true":
            assert words in said, said
    assert not link.dials


@scenario(without={LIBRARIES: "only `fila` makes calls without a Client"})
def no_benchmark_sends_a_token_to_another_host(stage: Stage, client: Library) -> None:
    link = stage.link(target=stage.shared_node.address)
    give_token(stage, client)
    for mode in "unary", "stream":
        bench = client._start(at("0.0.0.0", link.address), "bench", "--mode", mode, "--messages", 1)
        assert bench.finish() != 0 and "the token would go to " in bench.log(), bench.log()
    assert not link.dials


@scenario()
def an_unclear_permission_for_plain_text_is_refused(stage: Stage, client: Library) -> None:
    give_token(stage, client)
    client.environment[ALLOW] = "yes"
    for said in refusals(client, stage.shared_node.address, stage.queue):
        assert f"{ALLOW} must be true, 1, false or 0" in said, said


@scenario()
def a_token_goes_to_loopback_or_where_it_is_allowed(stage: Stage, client: Library) -> None:
    node = guarded_node(stage)
    link = stage.link(at("127.8.9.10", free_address()), target=node.address)
    give_token(stage, client)
    trap = stage.link()
    client.environment |= {name: f"http://{trap.address}" for name in ("http_proxy", "https_proxy", "grpc_proxy")}
    local = [link.address, at("localhost", node.address), at("[::ffff:127.0.0.1]", node.address)]
    client.enqueue(",".join(local), stage.queue, "echo")
    for allowed in "true", "1":
        client.environment[ALLOW] = allowed
        client.enqueue(at("0.0.0.0", node.address), stage.queue, "echo")
    assert Queue(node, stage.queue).count("ready") == 3 and not trap.dials


@scenario()
def a_client_without_a_token_goes_anywhere(stage: Stage, client: Library) -> None:
    client.environment[ALLOW] = "yes"
    client.enqueue(at("0.0.0.0", stage.shared_node.address), stage.queue, "echo")
    assert Queue(stage.shared_node, stage.queue).count("ready") == 1


@scenario(by_default=("",), unless_that_is_allowed=("true",))
def a_token_stays_in_its_tunnel(stage: Stage, client: Library, allowed: str) -> None:
    """The client has a port-forward to a follower, and could reach the addresses that the nodes advertise."""
    addresses = [free_address() for _ in range(3)]
    links = [stage.link(target=address) for address in addresses]
    follower = stage.three_nodes(addresses, advertised=[at("0.0.0.0", link.address) for link in links])[0]
    queue = Queue(follower, stage.queue)
    give_token(stage, client)
    client.environment[ALLOW] = allowed
    client.worker(follower.address, queue.name)
    producer = client.producer(follower.address, queue.name)
    for payload in "echo", "sleep 1", "echo":
        queue.wait_for(producer.add(payload).task_id, "ACKED")
    if allowed:
        wait_until("it calls the leader", lambda: links[-1].dials)
    else:
        assert not any(link.dials for link in links)

#!/usr/bin/python3
"""Follows examples/README.md with stubs in Ruby, Java and Python, on real nodes.

With --slow, it runs the tests that wait for minutes instead.
"""

import concurrent.futures
import contextlib
import functools
import json
import pathlib
import re
import signal
import subprocess
import sys
import time

sys.path.append(f"{sys.path[0]}/../..")

import grpc
from advice import CLONE, PAGE, SERVICE_CONFIG, Program, channel_arguments, example, proxy_for, settings, stub_for
from fila.v1 import queue_pb2 as api
from harness import PATIENCE_SECONDS, TOP, free_address, named, run, wait_until
from harness.cluster import Cluster

LANGUAGES = ("ruby", "java")
IDLE_SECONDS = 80  # longer than every limit that a default or the page sets


def addresses(cluster, *nodes):
    return ",".join(map(cluster.address, nodes or cluster.ids))


def is_empty(cluster):
    return cluster.fila("task", "list", "--queue", "examples", "--json") == ""


def error_of(call):
    try:
        call()
    except grpc.RpcError as error:
        return error
    raise AssertionError("the call succeeded")


def with_health_check(service):
    """The page's service config with another health check, or without one."""
    config = json.loads(SERVICE_CONFIG)
    del config["healthCheckConfig"]
    if service:
        config["healthCheckConfig"] = {"serviceName": service}
    return {"grpc.service_config": json.dumps(config)}


def the_examples_use_exactly_the_settings_of_the_page():
    ruby = (TOP / "examples/ruby/connection.rb").read_text()
    pairs = re.findall(r'"(grpc\.\S+)" => (\w+)', ruby)
    used = {name: int(value) if value.isdigit() else SERVICE_CONFIG for name, value in pairs}
    assert used == channel_arguments(), used
    java = (TOP / "examples/java/Connection.java").read_text()
    used = set(re.findall(r"^ +(?:channel)?\.(\w+\(.*\));?$", java, re.M)) - {"build()"}
    assert used == set(settings("Java")), used


def lives_through_the_leaders_death(language):
    tasks, program = 200, example(language)
    with Cluster() as cluster:
        cluster.fila("queue", "create", "examples", "--lease", "3s", "--max-tasks", str(tasks // 4))
        with program.producer(addresses(cluster), tasks) as producer:
            wait_until("the producer waits as the RetryInfo says", lambda: "failed: QUEUE_FULL" in producer.errors())
            leader = wait_until("a leader", cluster.leader)
            # With one other node to start with, and that one down, the worker's stream is certainly on the leader.
            other = next(node for node in cluster.ids if node != leader)
            cluster.kill(other)
            with program.worker(addresses(cluster, leader, other)) as worker:
                wait_until("the worker has begun", worker.task_ids)
                cluster.fila("queue", "pause", "examples")
                cluster.start(other)
                cluster.kill(leader)
                wait_until("the next leader", cluster.leader)
                cluster.fila("queue", "update", "examples", "--max-tasks", "0")
                cluster.fila("queue", "resume", "examples")
                assert producer.exit_code() == 0
                assert len(set(producer.task_ids())) == tasks
                wait_until("all tasks are done", lambda: set(worker.task_ids()) == set(producer.task_ids()))
                wait_until("and acknowledged", lambda: is_empty(cluster))
                assert "failed: " in worker.errors(), "the worker lost its stream"


def works_with_one_address(language):
    program = example(language)
    with Cluster() as cluster, proxy_for(cluster) as proxy:
        with program.worker(proxy) as worker, program.producer(cluster.address(1), 5) as producer:
            assert producer.exit_code() == 0
            wait_until("all tasks are done", lambda: len(worker.task_ids()) >= 5)
        cluster.fila("queue", "pause", "examples", "--enqueues")
        with program.producer(proxy, 1) as refused:
            assert refused.exit_code() != 0
            assert refused.errors().count("failed: QUEUE_PAUSED") == 1, "it reads the reason, and doesn't try again"


def the_idioms_for_colliding_names_work():
    example("ruby")
    ruby, csharp, java = re.findall("`(.*?)`", re.search(r"Where names collide.*", PAGE)[0])
    script = 'response = Fila::V1::ConsumeResponse.new(extend: {results: [{task_id: "a"}]})'
    script += f"; puts {ruby}.results[0].task_id"
    with Program(f"ruby -Ibuild/ruby -rfila/v1/queue_pb -e '{script}'", "") as program:
        assert (program.exit_code(), program.task_ids()) == (0, ["a"])
    subprocess.run(["protoc", "-Iprotos", "-Iprotos/third_party", "--csharp_out=.", "fila/v1/admin.proto"],
                   cwd=CLONE.name, check=True)
    namespace, name = re.fullmatch(r"using \w+ = (.*)\.(\w+);", csharp).groups()
    generated = pathlib.Path(CLONE.name, "Admin.cs").read_text()
    assert f"namespace {namespace} " in generated and f" class {name} " in generated
    assert java in (TOP / "examples/java/Producer.java").read_text()


def the_retry_rules_hold_for_hopeless_calls():
    rules = re.findall(r"^\| (.*) \| the outcome is unknown \|", (TOP / "docs/clients/grpc.md").read_text(), re.M)
    repeated = set(re.findall("`([A-Z_]+)`", rules[0]))
    assert set(re.findall(r"Code\.([A-Z_]+)", (TOP / "examples/java/Connection.java").read_text())) == repeated
    ruby = re.search(r"OUTCOME_UNKNOWN = .*", (TOP / "examples/ruby/connection.rb").read_text())[0]
    assert set(re.findall(r"GRPC::(\w+)", ruby)) == {code.title().replace("_", "") for code in repeated}
    with Cluster((1,)) as node, stub_for(node.address(1)) as stub:
        for call in (lambda: stub.Enqueue(api.EnqueueRequest(task={"payload": bytes(2 << 20)})),
                     lambda: stub.Enqueue(api.EnqueueRequest(task={"payload": bytes(20 << 20)})),
                     lambda: stub.Enqueue(api.EnqueueRequest(task={"payload": bytes(1000)}),
                                          compression=grpc.Compression.Gzip),
                     lambda: stub.Dequeue(api.DequeueRequest(queue="Not A Name"))):
            error = error_of(call)
            details = dict(error.trailing_metadata()).get("grpc-status-details-bin", b"")
            assert error.code().name not in repeated and b"RetryInfo" not in details, error
        # Only a limit on the tries ends this one.
        with grpc.secure_channel(node.address(1), grpc.ssl_channel_credentials()) as channel:
            assert error_of(lambda: channel.unary_unary("/fila.v1.QueueService/Enqueue")(b"")).code().name in repeated


def the_health_check_can_find_the_leader():
    with Cluster() as cluster, stub_for(f"ipv4:{addresses(cluster)}", with_health_check("fila.leader")) as stub:
        stub.Enqueue(api.EnqueueRequest(task={}))
        wait_until("node 3 leads", lambda: cluster.leader() == 3)
        with stub_for(cluster.address(1), with_health_check("fila.leader")) as follower:
            error = error_of(lambda: follower.Enqueue(api.EnqueueRequest(task={}), 1))
            assert error.code() == grpc.StatusCode.DEADLINE_EXCEEDED


def a_large_payload_needs_the_larger_response_size():
    with Cluster((1,), ("--max_payload_bytes", str(5 << 20), "--max_request_bytes", str(6 << 20))) as node:
        def fill_and_take(stub, queue):
            stub.Enqueue(api.EnqueueRequest(queue=queue, task={"payload": bytes(5 << 20)}))
            return stub.Dequeue(api.DequeueRequest(queue=queue))

        with stub_for(node.address(1)) as stub:
            assert len(fill_and_take(stub, "advised").tasks) == 1
        with stub_for(node.address(1), {"grpc.max_receive_message_length": None}) as stub:
            assert error_of(lambda: fill_and_take(stub, "usual")).code() == grpc.StatusCode.RESOURCE_EXHAUSTED


def a_long_stream_passes_nginx_with_the_settings_of_the_page():
    def confirmed_through(proxy):
        tasks = [{"payload": bytes(100_000)}]
        messages = (api.EnqueueStreamRequest(sequence=number, tasks=tasks) for number in range(1, 31))
        with stub_for(proxy, with_health_check(None)) as stub:
            return max(response.confirmed_sequence for response in stub.EnqueueStream(messages, PATIENCE_SECONDS))

    with Cluster((1,)) as node:
        with proxy_for(node) as proxy:
            assert confirmed_through(proxy) == 30
        with proxy_for(node, "location / { grpc_pass grpc://fila; }") as proxy:
            error_of(lambda: confirmed_through(proxy))


# --- The slow tests. They mostly wait, so they run at the same time.


def handles_a_new_task(cluster, worker):
    before = len(worker.task_ids())
    wait_until("the worker gets a task",
               lambda: cluster.fila("enqueue", "--queue", "examples", "x") and len(worker.task_ids()) > before)


def stays_idle(cluster, worker):
    """Lets the worker's stream idle, and checks that it does not end."""
    wait_until("nothing is left to do", lambda: is_empty(cluster))
    errors = worker.errors()
    time.sleep(IDLE_SECONDS)
    assert worker.errors() == errors, "the stream has ended"


def an_idle_stream_stays_open_and_leaves_a_silent_node(language):
    with Cluster() as cluster:
        cluster.kill(1)
        with example(language).worker(addresses(cluster, 3, 1)) as worker:
            handles_a_new_task(cluster, worker)
            cluster.start(1)
            stays_idle(cluster, worker)
            errors = worker.errors()
            cluster.kill(3, signal.SIGSTOP)
            wait_until("keepalive ends the stream", lambda: worker.errors() != errors)
            cluster.environment["FILA_SERVERS"] = addresses(cluster, 1, 2)
            handles_a_new_task(cluster, worker)


def an_idle_stream_passes_nginx(language):
    with Cluster((1,)) as node, proxy_for(node) as proxy, example(language).worker(proxy) as worker:
        handles_a_new_task(node, worker)
        stays_idle(node, worker)
        handles_a_new_task(node, worker)


def a_producer_gives_up_but_a_worker_does_not(language):
    program = example(language)
    with Cluster((1,)) as node, program.worker(free_address()) as worker:
        node.fila("queue", "create", "examples", "--max-tasks", "1")
        with program.producer(node.address(1), 2) as producer:
            assert producer.exit_code(3 * PATIENCE_SECONDS) != 0
            tries = producer.errors().count("failed: QUEUE_FULL")
        assert tries > 1, "it tried again"
        wait_until("the worker has tried more often", lambda: worker.errors().count("failed: ") > tries)
        assert worker.process.poll() is None


def the_longest_waits_last_directly_and_through_nginx():
    def seconds_of(call, request):
        start = time.monotonic()
        call(request)
        return time.monotonic() - start

    with Cluster((1,)) as node, proxy_for(node) as proxy, contextlib.ExitStack() as stack:
        node.fila("enqueue", "--queue", "waited", "--task-id", "a", "x")
        pool, waits = stack.enter_context(concurrent.futures.ThreadPoolExecutor(4)), []
        for target in (node.address(1), proxy):
            stub = stack.enter_context(stub_for(target))
            waits.append(pool.submit(seconds_of, stub.Dequeue, api.DequeueRequest(wait={"seconds": 60})))
            waits.append(pool.submit(seconds_of, stub.WaitTask,
                                     api.WaitTaskRequest(queue="waited", task_id="a", wait={"seconds": 60})))
        seconds = [wait.result() for wait in waits]
        assert min(seconds) > 59, seconds


def stubs(*tests):
    return named("Stubs", tests)


def in_each_language(*tests):
    return {f"{name}/{language}": functools.partial(test, language)
            for name, test in stubs(*tests).items() for language in LANGUAGES}


TESTS = in_each_language(lives_through_the_leaders_death, works_with_one_address) | stubs(
    the_examples_use_exactly_the_settings_of_the_page, the_idioms_for_colliding_names_work,
    the_retry_rules_hold_for_hopeless_calls, the_health_check_can_find_the_leader,
    a_large_payload_needs_the_larger_response_size, a_long_stream_passes_nginx_with_the_settings_of_the_page)
SLOW_TESTS = stubs(the_longest_waits_last_directly_and_through_nginx) | in_each_language(
    an_idle_stream_stays_open_and_leaves_a_silent_node, an_idle_stream_passes_nginx,
    a_producer_gives_up_but_a_worker_does_not)

if __name__ == "__main__":
    patterns = [word for word in sys.argv[1:] if word != "--slow"]
    tests, jobs = (SLOW_TESTS, len(SLOW_TESTS)) if "--slow" in sys.argv else (TESTS, 3)
    sys.exit(run(tests, jobs=jobs, patterns=patterns))

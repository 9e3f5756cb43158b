"""Scenarios: what a worker does with tasks that hang, kill it, fail, or produce something unusable."""

import hashlib
import re

from queues import Queue, seconds_between
from scenarios import scenario
from stage import wait_until

RETRY_PAUSE_MAX = 420
PRECISION = 0.002  # of cluster times
ONE_FOLLOW_UP = {"fila": "a command's output is one follow-up task, with no id and in no set"}


@scenario()
def a_worker_without_options_has_the_documented_defaults(stage, client):
    """This also fails if a driver or clients.py passes something else that nobody asked for."""
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(first="hang 1", second="hang 1")
    worker = client.worker(queue.node.address, queue.name)
    wait_until("the handler begins", lambda: worker.attempts("first"))
    task = queue.get("first")["task"]
    assert re.fullmatch(r".+-\d+", task["worker_id"]), "the cluster keeps suspects apart by these names"
    assert not task.get("time_limit") and queue.state("second") == "READY"
    lease_left = seconds_between(task["enqueue_time"], task["due_time"]) - float(task["age"].removesuffix("s"))
    assert 15 < lease_left < 31, task


@scenario(without={"go": "it has no prefetch"})
def prefetching_uses_up_no_time_limit(stage, client):
    queue = Queue(stage.shared_node, stage.queue, time_limit="9s")
    tasks = [f"task{number}" for number in range(4)]
    queue.add(**dict.fromkeys(tasks, "sleep 3"))
    client.worker(queue.node.address, queue.name, prefetch=3)
    for task in tasks:
        assert queue.wait_for(task, "ACKED")["task"]["attempt"] == 1


@scenario(running=({"concurrency": 8},), prefetched=({"prefetch": 7},))
def a_poison_task_dies_alone(stage, client, options):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=2)
    neighbours = [f"neighbour{number}" for number in range(7)]
    queue.add(poison="hang 2", **dict.fromkeys(neighbours, "sleep 1"))

    def start():
        return client.worker(queue.node.address, queue.name, lease=5, **options)

    for _ in range(2):
        worker = start()
        wait_until("the poison task begins", lambda: worker.attempts("poison"))
        worker.process.kill()
    start()
    queue.wait_for("poison", "DEAD")
    for task in neighbours:
        queue.wait_for(task, "ACKED")


@scenario(of_the_task=({}, 6), of_the_queue=({"time_limit": "6s"}, ""))
def a_hung_handler_ends_at_the_time_limit(stage, client, settings, of_task):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1, **settings)
    client.enqueue(queue.node.address, queue.name, "hang 1", task_id="hung", time_limit=of_task)
    worker = client.worker(queue.node.address, queue.name, lease=3600)  # so it can't learn it from an extension
    wait_until("the handler stops", lambda: worker.stopped("hung"))
    attempt, = queue.wait_for("hung", "DEAD")["attempts"]
    assert attempt["end"] == "ATTEMPT_END_TIMED_OUT", attempt
    assert seconds_between(attempt["lease_time"], attempt["end_time"]) >= 6 - PRECISION, attempt
    queue.add(next="echo")
    wait_until("the next task begins", lambda: worker.attempts("next"))


@scenario()
def a_cancel_frees_the_worker(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(hung="hang 20", next="echo")
    worker = client.worker(queue.node.address, queue.name, lease=6)
    wait_until("the handler begins", lambda: worker.attempts("hung"))
    assert not worker.stopped("hung") and not worker.attempts("next")
    queue.cancel("hung")
    wait_until("the handler stops", lambda: worker.stopped("hung"))
    queue.wait_for("next", "ACKED")


@scenario()
def the_only_slot_comes_back_however_a_task_ends(stage, client):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    worker = client.worker(queue.node.address, queue.name, lease=3, next_queue=f"{queue.name}-next")

    def begin(task, payload):
        queue.add(task, **{task: payload})  # in a group of its own
        wait_until(f"task {task} gets the slot", lambda: worker.attempts(task))

    for payload in "echo", "fail", "crash", "retry 600", "snooze 600 1", "hold 600 1", f"then 1 {2 << 20}":
        begin(payload.split()[0], payload)
    begin("purged", "hang 1")
    queue.call(":purge", {})
    begin("deleted", "hang 1")
    queue.node.cluster.call(f"queues/{queue.name}?force=true", method="DELETE")
    begin("last", "echo")


@scenario()
def a_lost_lease_frees_the_worker(stage, client):
    node, link = stage.node_behind_link()
    queue = Queue(node, stage.queue)
    queue.add(hung="hang 1")
    worker = client.worker(link.address, queue.name, lease=6)
    wait_until("the handler begins", lambda: worker.attempts("hung"))
    link.lead_to(None)
    wait_until("the handler stops, although no node says so", lambda: worker.stopped("hung"))
    link.lead_to(node.address)
    queue.wait_for("hung", "ACKED")
    assert worker.attempts("hung") == [1, 2]


def check_unusable_result(stage, client, payload):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(odd=payload)
    worker = client.worker(queue.node.address, queue.name)
    problem = queue.wait_for("odd", "ACKED").get("result_problem")
    assert problem and worker.attempts("odd") == [1], problem
    assert problem in client.wait(queue.node.address, queue.name, "odd")[1], "the wait does not say it"
    wait_until("the worker's log says it", lambda: re.search(r"odd.*result|result.*odd", worker.process.log()))


@scenario(by_a_byte=(65537,), for_any_request=(9 << 20,))
def a_result_is_too_large(stage, client, size):
    check_unusable_result(stage, client, f"result {size}")


@scenario(without={("fila", "cpp", "go"): "their results are bytes"})
def a_result_cannot_be_encoded(stage, client):
    check_unusable_result(stage, client, "unencodable")


@scenario()
def the_largest_result_arrives_whole(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(large="result 65536")
    client.worker(queue.node.address, queue.name)
    assert not queue.wait_for("large", "ACKED").get("result_problem")
    assert client.wait(queue.node.address, queue.name, "large")[0].strip() == "x" * 65536


@scenario(without=ONE_FOLLOW_UP)
def a_thousand_tasks_can_follow(stage, client):
    queue, following = Queue(stage.shared_node, stage.queue), Queue(stage.shared_node, f"{stage.queue}-next")
    queue.add(first="then 1000 10")
    client.worker(queue.node.address, queue.name, next_queue=following.name)
    queue.wait_for("first", "ACKED")
    assert following.count("ready") == 1000


def check_impossible_follow_up(client, queue, following, payload, reason):
    queue.add(first=payload)
    before = following.count("ready")
    worker = client.worker(queue.node.address, queue.name, next_queue=following.name)
    ended = wait_until("the attempt ends",
                       lambda: queue.get("first").get("attempts") or queue.state("first") == "ACKED")
    assert queue.state("first") == "DEAD" and len(ended) == 1 and re.search(reason, ended[0]["reason"]), ended
    assert following.count("ready") == before
    wait_until("the worker's log says it", lambda: re.search(reason, worker.process.log()))


@scenario(for_a_task=(2 << 20,), for_any_request=(9 << 20,))
def a_follow_up_is_too_large(stage, client, size):
    queue, following = Queue(stage.shared_node, stage.queue), Queue(stage.shared_node, f"{stage.queue}-next")
    check_impossible_follow_up(client, queue, following, f"then 1 {size}", "bytes|MiB|large")


@scenario(without=ONE_FOLLOW_UP, among_too_many=("then 1001 10", "1,?000"),
          with_a_taken_id=("then 1 10 taken", r"\bid\b|task_id"), with_a_wrong_id=("then 1 10 " + "x" * 129, "128"))
def a_follow_up_is_refused(stage, client, payload, reason):
    following = Queue(stage.shared_node, f"{stage.queue}-next")
    following.add(taken="another payload")
    check_impossible_follow_up(client, Queue(stage.shared_node, stage.queue), following, payload, reason)


@scenario(without=ONE_FOLLOW_UP)
def a_follow_up_cannot_join_a_missing_set(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    check_impossible_follow_up(client, queue, Queue(queue.node, f"{queue.name}-next"), f"spawn 1 {queue.name}",
                               "set does not exist")
    assert queue.count("added") == 1


@scenario()
def a_follow_up_is_not_permitted(stage, client):
    auth, token = stage.folder / "auth.toml", stage.folder / "token"
    tokens = {"operator": "o" * 32, "worker": "w" * 32}
    rights = {"operator": 'enqueue = ["*"]\nadmin = ["*"]', "worker": f'dequeue = ["{stage.queue}"]'}
    hashes = {name: hashlib.sha256(text.encode()).hexdigest() for name, text in tokens.items()}
    auth.write_text("".join(f'[[caller]]\nname = "{name}"\ntokens = ["sha256:{hashes[name]}"]\n{rights[name]}\n'
                            for name in tokens))
    token.write_text(tokens["worker"])
    client.environment["FILA_CLIENT_TOKEN_FILE"] = str(token)
    node = stage.node("--auth_file", auth, token=tokens["operator"])
    check_impossible_follow_up(client, Queue(node, stage.queue), Queue(node, "forbidden"), "then 1 10", "forbidden")


def pause_of(queue, task):
    """How long a task has to wait after the attempt that is about to fail."""
    delayed = queue.wait_for(task, "DELAYED")["task"]
    return seconds_between(delayed["last_attempt"]["end_time"], delayed["due_time"])


def check_first_pauses(stage, client, payload):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=6)
    queue.add(failing=payload)
    client.worker(queue.node.address, queue.name)
    attempts = queue.wait_for("failing", "DEAD")["attempts"]
    waits = [seconds_between(one["end_time"], other["lease_time"]) for one, other in zip(attempts, attempts[1:])]
    assert len(waits) == 5 and all(wait >= 0.1 * 2 ** number - PRECISION for number, wait in enumerate(waits)), waits


@scenario()
def the_first_pauses_double(stage, client):
    check_first_pauses(stage, client, "fail")


@scenario()
def the_first_pauses_double_after_crashes(stage, client):
    check_first_pauses(stage, client, "crash")


@scenario()
def the_queue_caps_the_pauses(stage, client):
    queue = Queue(stage.shared_node, stage.queue, retry_delay_max="100s")
    queue.add(failing="fail")
    for _ in range(15):
        queue.call("/tasks:nack", {"leases": queue.lease_all(), "delay": "0s"})
    client.worker(queue.node.address, queue.name)
    assert 100 - PRECISION <= pause_of(queue, "failing") <= 125 + PRECISION


@scenario()
def a_worker_gets_the_lease_of_its_queue(stage, client):
    queue = Queue(stage.shared_node, stage.queue, lease_duration="3600s")
    queue.add(first="hang 1")
    client.worker(queue.node.address, queue.name)
    task = queue.wait_for("first", "LEASED")["task"]
    assert seconds_between(task["enqueue_time"], task["due_time"]) >= 3600, task


@scenario()
def a_handler_outlasts_the_lease_of_its_queue(stage, client):
    queue = Queue(stage.shared_node, stage.queue, lease_duration="4s", max_attempts=1)
    queue.add(slow="sleep 9")
    client.worker(queue.node.address, queue.name)
    queue.wait_for("slow", "ACKED")


@scenario()
def later_pauses_span_an_hour_and_differ(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    # Uses up attempts, so that the worker's first one is the number in the task's id.
    for attempt in range(19, 0, -1):
        if attempt >= 11:
            queue.add(**{f"{attempt}-{copy}": "fail" for copy in range(4)})
        if attempt > 1:
            queue.call("/tasks:nack", {"leases": queue.lease_all(), "delay": "0s"})
    client.worker(queue.node.address, queue.name, concurrency=4)
    factors = {(attempt, copy): pause_of(queue, f"{attempt}-{copy}") / min(0.1 * 2 ** (attempt - 1), RETRY_PAUSE_MAX)
               for attempt in range(11, 20) for copy in range(4)}
    assert all(1 - PRECISION <= factor <= 1.25 + PRECISION for factor in factors.values()), factors
    at_the_cap = [factor for (attempt, _), factor in factors.items() if attempt >= 14]
    assert max(at_the_cap) - min(at_the_cap) > 0.08, factors


@scenario(without={"fila": "an exit code can't name a pause"})
def a_named_pause_is_exact(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(one="retry 1000", other="retry 1000")
    client.worker(queue.node.address, queue.name)
    pauses = [pause_of(queue, task) for task in ("one", "other")]
    assert all(abs(pause - 1000) <= PRECISION for pause in pauses), pauses

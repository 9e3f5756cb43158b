"""Scenarios for the commands of `fila`."""

import itertools
import re
import threading

import clients
from fronts import servers, three
from queues import Queue
from scenarios import scenario
from stage import free_address, wait_until

NO_COMMANDS = {clients.LIBRARIES: "a library has no command line"}
NO_CHILDREN = {clients.LIBRARIES: "their handlers are functions, not processes"}


def start(stage, server, *arguments):
    return stage.start("fila", [stage.programs / "fila", "--server", server, *arguments])


def run(stage, server, *arguments):
    process = start(stage, server, *arguments)
    assert process.finish() == 0, arguments
    return process


@scenario(without=NO_COMMANDS)
def bench_and_events_stay_with_their_cluster(stage, _):
    other = stage.shared_node
    own = stage.node("--advertise", other.address)
    run(stage, own.address, "bench", "--mode", "unary", "--queue", stage.queue, "--messages", 5)
    assert (Queue(own, stage.queue).count("ready"), Queue(other, stage.queue).count("ready")) == (5, 0)
    # With several servers, it goes by the advertised addresses.
    events = start(stage, f"{own.address},{free_address()}", "cluster", "events")
    assert events.finish() == 1 and not events.output() and "belongs to another cluster" in events.log()


@scenario(without=NO_COMMANDS, heavy=True)
def the_order_of_the_addresses_changes_no_report(stage, _):
    """Node 1 is cut off, and answers first."""
    cut_off, follower, leader, voters = three(stage)
    cut_off.says("real", voters, 0)
    for front in follower, leader:
        front.says("real", voters, 3)
    for order in itertools.permutations([cut_off, follower, leader]):
        follower.awake = leader.awake = cut_off.has_answered = threading.Event()
        assert re.match(r"leader node 3 .*as node 2 sees it", run(stage, servers(order), "status").output())
    dead = [free_address(), free_address()]
    failures = [start(stage, ",".join(order), "status") for order in (dead, dead[::-1])]
    assert len({(process.finish(), process.log()) for process in failures}) == 1


@scenario(without=NO_COMMANDS)
def commands_that_ask_one_node_work_from_afar(stage, _):
    _, link = stage.node_behind_link(delay=1.0)
    commands = [start(stage, link.address, *words) for words in (["status"], ["health"], ["cluster", "events"])]
    assert [command.finish() for command in commands] == [0, 0, 0]


@scenario(without=NO_COMMANDS)
def input_can_take_longer_to_send_than_the_timeout(stage, _):
    addresses = [free_address() for _ in range(3)]
    links = [stage.link(target=address, uplink=150_000) for address in addresses]
    queue = Queue(stage.three_nodes(addresses, advertised=[link.address for link in links])[0], stage.queue)
    producer = start(stage, links[0].address, "enqueue", "--queue", queue.name, "--timeout", "15s")
    producer.send(["x" * 4000] * 700)
    assert producer.finish() == 0 and queue.count("ready") == 700


@scenario(without=NO_CHILDREN)
def a_time_limit_kills_all_that_a_command_started(stage, _):
    server, queue = stage.shared_node.address, Queue(stage.shared_node, stage.queue)
    created = run(stage, server, "queue", "create", queue.name, "--max-attempts", 1, "--time-limit", "1h")
    assert re.search(r"time limit +1h\n", created.output())
    run(stage, server, "schedule", "create", queue.name, "--queue", queue.name, "--cron", "@yearly",
        "--time-limit", "6s")
    task = run(stage, server, "schedule", "run", queue.name).output().split()[-1]
    worker = start(stage, server, "work", "--queue", queue.name, "--exec", "trap '' TERM; sleep 600 & echo $!; wait")
    assert worker.finish() == 1 and f"task {task} timed out after 6s; its command was killed" in worker.log()
    wait_until("the command's child is gone", lambda: not clients.is_alive(int(worker.output())))
    queue.wait_for(task, "DEAD")
    shown = run(stage, server, "task", "get", "--queue", queue.name, task).output()
    assert re.search(r"time limit +6s\n", shown) and "timed out" in shown, shown


@scenario(without=NO_CHILDREN, timeout=("timeout 1h {}",), setsid=("setsid -w {}",),
          setsid_without_a_parent=("(setsid {} &); sleep 120",))
def a_time_limit_kills_a_program_under(stage, _, wrapper):
    """Each leaves the command's process group. Every attempt notes the programs of earlier ones that still run."""
    started, overlaps = stage.folder / "started", stage.folder / "overlaps"
    queue = Queue(stage.shared_node, stage.queue, max_attempts=2, time_limit="3s")
    queue.add(wrapped="x")
    started.touch()
    check = f"for id in $(cat {started}); do grep -sl sleep /proc/$id/cmdline; done >>{overlaps}"
    program = wrapper.format(f"sh -c 'echo $$ >>{started}; exec sleep 120'")
    worker = start(stage, queue.node.address, "work", "--queue", queue.name, "--count", 0, "--exec",
                   f"{check}; {program}; echo done")
    queue.wait_for("wrapped", "DEAD")
    programs = started.read_text().split()
    assert len(programs) == 2 and not overlaps.read_text(), (programs, overlaps.read_text())
    wait_until("the programs are gone", lambda: not any(map(clients.is_alive, programs)))
    assert worker.running()


@scenario(without=NO_COMMANDS)
def people_read_whether_a_task_is_a_duplicate(stage, _):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(kept="x", gone="x")
    queue.cancel("gone")
    kept, gone = (run(stage, queue.node.address, "enqueue", "--queue", queue.name, "--task-id", task, "x")
                  for task in ("kept", "gone"))
    assert kept.output().endswith(" duplicate\n") and "task kept was added before and is ready\n" in kept.log()
    assert "duplicate" not in gone.output() and queue.state("gone") == "READY"

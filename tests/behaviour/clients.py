"""The clients under test, behind one interface.

Each library has a driver in drivers/. It finds the nodes in FILA_SERVERS or FILA_HTTP_SERVERS, and logs to stderr.
A driver sets only what its arguments ask for, and so does this file. An empty one means the library's default. Times
are in seconds.

  enqueue QUEUE ID TIME_LIMIT   adds each line of stdin as soon as it comes
  batch QUEUE                   adds all lines of stdin at once. Both print "TASK_ID FIRST_STATE" or "TASK_ID new"
  debounce QUEUE KEY DELAY MAX_DELAY
                                as batch, with that replace key
  wait QUEUE ID                 prints the task's result. Otherwise it says why on stderr, and does not exit with 0
  work QUEUE CONCURRENCY PREFETCH LEASE NEXT_QUEUE GRACE STUCK
                                SIGTERM stops it. It exits with 0, or with 1 and the worker's error on stderr
  crowd QUEUE COUNT TIMEOUT LEASE
                                waits for the tasks 0 to COUNT-1 of QUEUE-idle, and prints "cancelled" if all end so.
                                Meanwhile, the same client adds each line of stdin to QUEUE, and works on that queue
  set QUEUE NAME                runs each line of stdin on that set, and prints one line: "STATE PENDING DONE FAILED",
                                what was done, or an error's reason. The lines are open, add and batch, with a payload
                                for QUEUE; close, get, list, wait, delete; and result, of the follow-up

A handler logs "begins TASK_ID ATTEMPT", and does what the payload says:

  echo TEXT            returns the text
  sleep SECONDS        returns after that time
  hang ATTEMPTS        up to that attempt, waits until it is told to stop, and then logs "stops TASK_ID"
  quit                 does the same in its first attempt, but then returns as if it were done
  unsaved              saves checkpoints until one fails, logs "stops TASK_ID", and returns as if it were done
  stuck                never returns, even if it is told to stop
  fail                 fails, and leaves the pause to the worker
  crash                throws, panics, or is killed by a signal
  retry SECONDS        fails, and names the pause
  snooze SECONDS TIMES snoozes with the reason "too early" until it has done so that often, then returns that count
  hold SECONDS TIMES   the same for its whole group
  result BYTES         returns a result of that size
  unencodable          returns something that can't be a result
  then COUNT BYTES ID  adds that many follow-up tasks of that size to NEXT_QUEUE; the id is optional
  spawn COUNT SET      adds that many follow-up tasks to its queue, as members of its own set or, if given, of SET
  counts               returns "NAME DONE FAILED" of the set that it follows
  report               reports N of 1,000,000 every 10 ms, with 1,000 euro signs as the note, and hangs as above
  steps END            returns the checkpoint once that is 3. Otherwise it saves 0 and then the next number, logs
                       "saves TASK_ID N", and ends: `fail`, `snooze`, or `stop`, which snoozes once the worker is
                       stopping. With `stop late`, it first waits for that, and logs "stopping TASK_ID"
  hasty                saves 0 to 999 without awaiting them, and snoozes for an hour
  oversize             saves 1, and then one byte too much. Fails with the error of that
  progress PAYLOAD     reports 3 of 10 with the note "last words", and then at once does PAYLOAD
  until FILE PAYLOAD   waits until the file exists, without looking whether it should stop, and then does PAYLOAD

The example workers know only some of these (examples.py), and two of their own:

  spin SECONDS         computes for that time
  garble               fails with a message of 9 MB that is not valid Unicode
"""

import collections
import functools
import json
import pathlib
import re
import shutil
import subprocess

import network
from harness import need_go
from stage import Process, wait_until

DRIVERS = pathlib.Path(__file__).resolve().parent / "drivers"
TOP = DRIVERS.parents[2]

# `fila` prints an error's code, not its reason.
SET_REASONS = {"ALREADY_EXISTS": "SET_DIFFERS", "NOT_FOUND": "SET_NOT_FOUND", "FAILED_PRECONDITION": "SET_NOT_OPEN"}

Receipt = collections.namedtuple("Receipt", "task_id first_state")


class Producer:
    """A program that stays connected between tasks."""

    def __init__(self, process, parse):
        self.process, self._parse = process, parse

    def add(self, payload):
        def receipts():
            assert self.process.running(), "the producer has ended"
            return self.process.lines()[known:]
        known = len(self.process.lines())
        self.process.send([payload])
        return self._parse(wait_until("a receipt", receipts)[0])

    def add_last(self, payloads):
        self.process.send(payloads)
        assert self.process.finish() == 0, "the producer has failed"
        return [self._parse(line) for line in self.process.lines()]


class Worker:
    def __init__(self, process):
        self.process = process

    def attempts(self, task):
        """Those for which the handler has begun."""
        return [int(attempt) for attempt in re.findall(rf"begins {task} (\d+)\n", self.process.log())]

    def terminate(self):
        self.process._process.terminate()

    def stopped(self, task):
        """Whether a hung handler has ended. A command is killed, so it logs its process id in advance."""
        log = self.process.log()
        command = re.search(rf"hangs {task} in process (\d+)\n", log)
        return not is_alive(command[1]) if command else f"stops {task}\n" in log


def is_alive(pid):
    try:
        return "State:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return False


class Library:
    """A client with a driver."""

    def __init__(self, stage, command, environment=None):
        self._stage, self._command = stage, command
        self.environment = dict(environment or {})  # for the programs that start from now on

    def _start(self, servers, *words):
        for_http = ",".join(map(network.for_http, servers.split(",")))
        return self._stage.start(words[0], [*self._command, *words],
                                 self.environment | {"FILA_SERVERS": servers, "FILA_HTTP_SERVERS": for_http})

    @staticmethod
    def _receipt(line):
        return Receipt(*line.split())

    def producer(self, servers, queue, task_id="", time_limit=""):
        return Producer(self._start(servers, "enqueue", queue, task_id, time_limit), self._receipt)

    def enqueue(self, servers, queue, payload, task_id="", time_limit=""):
        return self.producer(servers, queue, task_id, time_limit).add_last([payload])[0]

    def batch(self, servers, queue, payloads):
        return Producer(self._start(servers, "batch", queue), self._receipt).add_last(payloads)

    def debounce(self, servers: str, queue: str, payloads: list[str], key: str, delay: int,
                 max_delay: int | str = "") -> list[Receipt]:
        process = self._start(servers, "debounce", queue, key, delay, max_delay)
        return Producer(process, self._receipt).add_last(payloads)

    def waiter(self, servers: str, queue: str, task_id: str) -> Process:
        return self._start(servers, "wait", queue, task_id)

    def wait(self, servers, queue, task_id):
        """Returns the result, and what the client said about it."""
        process = self.waiter(servers, queue, task_id)
        process.finish()
        return process.output(), process.log()

    def worker(self, servers, queue, concurrency="", prefetch="", lease="", next_queue="", grace="", stuck=""):
        return Worker(self._start(servers, "work", queue, concurrency, prefetch, lease, next_queue, grace, stuck))

    def crowd(self, servers, queue, count, timeout=15, lease=6):
        """The times are short, so that a wait outlasts the timeout, and a task its lease."""
        return Worker(self._start(servers, "crowd", queue, count, timeout, lease))

    def sets(self, servers, queue, name, *lines):
        return Producer(self._start(servers, "set", queue, name), str).add_last(lines)


def flag(name, value, unit=""):
    return [] if value == "" else [name, f"{value}{unit}"]


class Command(Library):
    """`fila` itself."""

    @staticmethod
    def _receipt(line):
        receipt = json.loads(line)
        state = receipt["first_state"].removeprefix("FIRST_TASK_STATE_").lower() if receipt.get("duplicate") else "new"
        return Receipt(receipt["task_id"], state)

    def producer(self, servers, queue, task_id="", time_limit="", payload=None):
        options = flag("--task-id", task_id) + flag("--time-limit", time_limit, "s") + [payload] * bool(payload)
        return Producer(self._start(servers, "enqueue", "--json", "--queue", queue, *options), self._receipt)

    def enqueue(self, servers, queue, payload, task_id="", time_limit=""):
        return self.producer(servers, queue, task_id, time_limit, payload).add_last([])[0]

    def batch(self, servers, queue, payloads):
        return self.producer(servers, queue).add_last(payloads)

    def debounce(self, servers: str, queue: str, payloads: list[str], key: str, delay: int,
                 max_delay: int | str = "") -> list[Receipt]:
        options = ["--replace-key", key, *flag("--delay", delay, "s"), *flag("--max-delay", max_delay, "s")]
        process = self._start(servers, "enqueue", "--json", "--queue", queue, *options)
        return Producer(process, self._receipt).add_last(payloads)

    def waiter(self, servers: str, queue: str, task_id: str) -> Process:
        return self._start(servers, "task", "wait", "--queue", queue, task_id)

    def worker(self, servers, queue, concurrency="", prefetch="", lease="", next_queue="", grace="", stuck=""):
        self.environment["HANDLER"] = str(DRIVERS / "handler.sh")
        assert stuck == "", "`fila work` kills its commands, so it has no such option"
        options = (flag("--parallel", concurrency) + flag("--prefetch", prefetch) + flag("--lease", lease, "s")
                   + flag("--then", next_queue) + flag("--grace", grace, "s"))
        forever = ["--count", 0, "--exec", 'exec "$HANDLER"']
        return Worker(self._start(servers, "work", "--queue", queue, *forever, *options))

    def sets(self, servers, queue, name, *lines):
        return [self._on_set(servers, queue, name, *line.partition(" ")[::2]) for line in lines]

    def _on_set(self, servers, queue, name, verb, payload):
        member, show = ["enqueue", "--queue", queue, "--set", name], ["set", "show", name]
        words = {"open": ["set", "open", name, "--queue", queue, payload], "add": [*member, payload], "batch": member,
                 "get": show, "result": show, "list": ["set", "list"]}.get(verb, ["set", verb, name])
        process = self._start(servers, *words, "--json")
        if verb == "batch":
            process.send([payload])
        process.finish()
        for code, reason in SET_REASONS.items():
            if f"[{code}]" in process.log():
                return reason
        answers = [json.loads(line) for line in process.lines()]
        assert answers, f"no answer to {words}"
        if verb in ("add", "batch", "delete"):
            return "deleted" if verb == "delete" else "added"
        found, = [each for each in (answer.get("set", answer) for answer in answers) if each["name"] == name]
        if verb == "result":
            return self._result(servers, queue, found["task_id"])
        state = found["state"].removeprefix("SET_STATE_").lower()
        return " ".join([state, *(str(found.get(count, 0)) for count in ("pending", "done", "failed"))])

    def _result(self, servers, queue, task_id):
        """`fila` waits only for a task that it adds, so this polls."""
        def acked():
            process = self._start(servers, "task", "get", "--json", "--queue", queue, task_id)
            assert process.finish() == 0
            return "TASK_STATE_ACKED" in process.output() and json.loads(process.output())
        return wait_until("the follow-up task is done", acked)["result"]


def fila(programs, _):
    return functools.partial(Command, command=[programs / "fila"])


def cpp(programs, _):
    return functools.partial(Library, command=[programs / "behaviour_driver"])


def compiled_package(tree, folder):
    """Returns the PYTHONPATH of a copy with bytecode. Each of the many drivers would compile the original again."""
    package = shutil.copytree(tree / "client/python/fila", folder / "fila")
    subprocess.run(["/usr/bin/python3", "-m", "compileall", "-q", package], check=True)
    return folder


def python(style, _, folder):
    return functools.partial(Library, command=["/usr/bin/python3", "-B", DRIVERS / "driver.py", style],
                             environment={"PYTHONPATH": str(compiled_package(TOP, folder / style))})


def go(_, folder):
    # The driver is built in the package's module, so it needs no module of its own.
    module = TOP / "client/go"
    subprocess.run([need_go(module), "build", "-o", folder / "driver", DRIVERS / "driver.go"], check=True, cwd=module)
    return functools.partial(Library, command=[folder / "driver"])


def typescript(_, folder):
    package = folder / "typescript"
    subprocess.run([TOP / "client/typescript/build.sh", package], check=True, stdout=subprocess.DEVNULL)
    return functools.partial(Library, command=["node", DRIVERS / "driver.js"],
                             environment={"NODE_PATH": str(package / "node_modules")})


# Each takes the folder of the programs and one for its own files, and returns a function from a stage to a client.
ALL = {
    "fila": fila, "cpp": cpp, "go": go, "typescript": typescript,
    "python": functools.partial(python, "blocking"), "asyncio": functools.partial(python, "asyncio"),
}
LIBRARIES = tuple(name for name in ALL if name != "fila")

"""Every row of the sweep. job.py lists what drive() can ask of a driver.

Figures stay comparable only while a row keeps its name and sizes, so add a row instead of changing one. Later rows of a
section run on the nodes that earlier ones have used, so add it at the section's end.
"""

from collections.abc import Iterator
from typing import Any

from .job import Op, Via, in_batches
from .measures import Row, commands, frameworks, operations, outbox
from .measures.calls import drive

KB, MB = 1000, 1_000_000
LIBRARIES: tuple[Via, ...] = "go", "py", "aio", "ts"


def since(version: str, *rows: Row) -> list[Row]:
    """Marks rows that older releases can't run."""
    return [row._replace(since=version) for row in rows]


def feature(name: str, n: int, **fields: Any) -> Row:
    """A whole cycle in gRPC batches, which shows the nodes' own work."""
    return drive(f"feature.{name}", "grpc", "cycle", n, **in_batches(), **fields)


def sizes(label: str, size: int) -> list[Row]:
    ops: tuple[Op, ...] = "add", "work"
    return [drive(f"size.{op}.{label}", "grpc", op, min(6000, 80 * MB // size), **in_batches(size)) for op in ops]


def http_adds(section: str) -> list[Row]:
    return [drive(f"{section}.add.64", "http", "add", 4000, callers=64),
            drive(f"{section}.add.batch", "http", "add", 30_000, callers=4, batch=100),
            drive(f"{section}.add.4.1m", "http", "add", 30, callers=4, size=MB),
            drive(f"{section}.add.no-keep-alive", "http", "add", 500, callers=16, style="no-keep-alive")]


def without_library(section: str, via: Via) -> list[Row]:
    """The same calls on stubs and over HTTP."""
    def settle(verdict: str) -> Row:
        return drive(f"{section}.settle.{verdict}", via, "work", 10_000, callers=4, batch=100, style="settle",
                     verdict=verdict)

    return [drive(f"{section}.add.4", via, "add", 1500, callers=4),
            drive(f"{section}.add.8.1k", via, "add", 2000, callers=8, size=KB),
            drive(f"{section}.add.8.30k", via, "add", 800, callers=8, size=30 * KB),
            drive(f"{section}.work.8.1k", via, "work", 1000, callers=8, size=KB),
            drive(f"{section}.work.8.30k", via, "work", 600, callers=8, size=30 * KB),
            *since("0.7.0", settle("done"), settle("next"), settle("fail"), settle("mixed"))]


def library(via: Via) -> Iterator[Row]:
    def row(name: str, op: Op, n: float, **fields: Any) -> Row:
        return drive(f"{via}.{name}", via, op, int(n), **fields)

    speed, many = 1.5 if via in ("go", "ts") else 1, 16 if via == "py" else 64
    yield row("add.1", "add", 500)
    yield row(f"add.{many}", "add", 4000 * speed, callers=many)
    yield row(f"add.{many}.100-queues", "add", 4000 * speed, callers=many, queues=100)
    yield row("work", "work", 6000 * speed)
    yield row("work.next", "work", 6000 * speed, verdict="next")
    yield row("work.fail", "work", 6000 * speed, verdict="fail")
    yield row("call.16", "call", 700 * speed, callers=16, result=100)
    yield row("call.1", "call", 200, result=100)
    yield row("add.16.100k", "add", 400, callers=16, size=100 * KB)
    yield row("work.100k", "work", 400, size=100 * KB)
    yield row("work.result-2k", "work", 3000 * speed, result=2 * KB)
    yield row("work.checkpoint", "work", 1000 * speed, verdict="checkpoint")
    if via == "py":
        yield row("work.progress", "work", 4000, verdict="progress")
        yield row("work.groups", "work", 4000, task="groups")
        yield row("work.ordered-groups", "work", 4000, task="groups", settings={"ordered_groups": True})
        yield row("work.one-attempt", "work", 2000, settings={"max_attempts": 1})
        yield row("add.1.forked", "add", 400, style="forked")
        yield row("add.many", "many", 20_000)
    yield row("fan-in.per-set-of-10", "fan-in", 20)
    if via == "py":
        yield row("light", "light", 150)
        yield row("collect-results", "collect", 1000)
        yield from since("0.7.0", row("set-members", "members", 20_000, task="set"))
        yield row("work.prefetch-500", "work", 6000, prefetch=500)
        yield row("work.1.100-rates", "work", 4000, slots=1, task="groups", groups=100,
                  settings={"rate_per_group": 1000})
        yield row("work.1.4000-rates", "work", 4000, slots=1, task="groups", groups=4000,
                  settings={"rate_per_group": 2})
    else:
        yield row("add.16", "add", 3000 * speed, callers=16)
        yield row("add.256", "add", 10_000 * speed, callers=256)
    yield row("wake-up", "wake-up", 16, callers=16, handler_ms=1000)
    yield row("wake-up.set", "wake-up", 16, callers=16, handler_ms=1000, task="set")
    yield row("add.4", "add", 1500, callers=4)
    yield row("add.8.1k", "add", 2000, callers=8, size=KB)
    yield row("add.8.30k", "add", 800, callers=8, size=30 * KB)
    yield row("work.1", "work", 600 if via == "go" else 4000, slots=1)
    yield row("work.10ms", "work", 1000, handler_ms=10)
    yield row("work.4.10ms.1k", "work", 300, slots=4, handler_ms=10, size=KB)
    yield row("work.30k", "work", 1000, size=30 * KB)
    yield row("work.next.10ms.1k", "work", 800, verdict="next", handler_ms=10, size=KB)
    yield row("call.4.1k", "call", 300, callers=4, size=KB, result=KB)
    yield row("call.8.10ms.30k", "call", 300, callers=8, handler_ms=10, size=30 * KB, result=30 * KB)
    if via != "go":  # which never prefetches
        yield row("work.limit-10m", "work", 6000 * speed, settings={"time_limit": 600})
        yield row("work.limit-3s", "work", 6000 * speed, settings={"time_limit": 3})


def stored(label: str, n: int, size: int) -> list[Row]:
    return [operations.backup(f"ops.backup{label}", n, size), operations.restart(f"ops.restart{label}", n, size),
            operations.catch_up(f"ops.catch-up{label}", n, size), operations.restore(f"ops.restore{label}", n, size)]


PLAIN = [drive("plain.add", "grpc", "add", 60_000, **in_batches()),
         drive("plain.work", "grpc", "work", 60_000, **in_batches())]

ROWS = [
    *PLAIN,

    feature("plain", 40_000),
    feature("random-ids", 40_000, task="ids"),
    feature("headers", 30_000, task="headers"),
    feature("priority", 30_000, task="priority"),
    feature("ttl", 30_000, task="ttl"),
    feature("delay", 30_000, task="delay"),
    feature("one-set", 30_000, task="set"),
    feature("debounce-key", 20_000, task="key"),
    feature("result", 30_000, result=100),
    feature("history", 20_000, settings={"keep_done": 3600}),
    feature("groups", 20_000, task="groups"),
    feature("group-per-task", 15_000, task="own-group"),
    feature("ordered-groups", 20_000, task="groups", settings={"ordered_groups": True}),
    feature("group-rates", 15_000, task="groups", settings={"rate_per_group": 200}),
    feature("queue-rate", 30_000, settings={"rate": 100_000}),
    feature("1000-queues", 20_000, queues=1000),
    feature("fail", 20_000, verdict="fail"),
    feature("dead", 20_000, verdict="reject"),
    drive("feature.debounce-replace", "grpc", "add", 30_000, task="replace", **in_batches()),
    drive("feature.sets-of-10", "grpc", "sets", 10_000, callers=16, batch=500),
    feature("one-set.results", 20_000, task="set", result=100),
    *since("0.7.0", feature("group-limits", 20_000, task="groups", settings={"max_tasks_per_group": 1000})),

    *sizes("10k", 10 * KB),
    *sizes("100k", 100 * KB),
    *sizes("1m", MB),
    *sizes("1k", KB),
    *sizes("30k", 30 * KB),

    drive("stub.add.1", "grpc", "add", 600),
    drive("stub.add.64", "grpc", "add", 6000, callers=64),
    drive("stub.add.64.4k", "grpc", "add", 6000, callers=64, size=4096),
    drive("stub.add.64.4k.streams", "grpc", "add", 6000, callers=64, size=4096, style="stream"),
    drive("stub.add.4.1m", "grpc", "add", 60, callers=4, size=MB),
    drive("stub.work.16", "grpc", "work", 2500, callers=16),
    drive("stub.add.16.10k", "grpc", "add", 2000, callers=16, size=10 * KB),
    drive("stub.work.batch.10k", "grpc", "work", 2000, callers=4, batch=20, size=10 * KB),
    *without_library("stub", "grpc"),
    *since("0.7.0",
           drive("stub.consume.1", "grpc", "work", 600, style="consume", slots=1),
           drive("stub.consume.16", "grpc", "work", 4000, style="consume"),
           drive("stub.consume.16.10ms.1k", "grpc", "work", 1000, style="consume", handler_ms=10, size=KB),
           drive("stub.consume.256", "grpc", "work", 10_000, style="consume", slots=256)),

    *http_adds("http"),
    drive("http.add.1", "http", "add", 500),
    drive("http.add.16.10k", "http", "add", 2000, callers=16, size=10 * KB),
    drive("http.add.16.10k-json", "http", "add", 1200, callers=16, size=10 * KB, task="json"),
    drive("http.work.16", "http", "work", 1500, callers=16),
    drive("http.work.batch", "http", "work", 20_000, callers=4, batch=100),
    drive("http.work.batch.10k", "http", "work", 2000, callers=4, batch=20, size=10 * KB),
    drive("http.work.batch.10k-json", "http", "work", 1000, callers=4, batch=20, size=10 * KB, task="json"),
    drive("http.work.4.1m", "http", "work", 30, callers=4, size=MB),
    drive("legacy.add.64", "legacy", "add", 8000, callers=64),
    drive("legacy.add.64.4k", "legacy", "add", 6000, callers=64, size=4096),
    drive("legacy.add.4.100k", "legacy", "add", 300, callers=4, size=100 * KB),
    drive("legacy.work.16", "legacy", "work", 3000, callers=16),
    *without_library("http", "http"),

    *http_adds("tls"),
    drive("tls.stub.add.64", "grpc", "add", 5000, callers=64),
    drive("tls.py.add.1", "py", "add", 500),

    *(row for via in LIBRARIES for row in library(via)),

    commands.start("start.fila-version", 15, "fila", "--version"),
    commands.start("start.fila-enqueue", 15, "fila", "enqueue", "--queue", "QUEUE", "hello"),
    commands.start("start.fila-status", 8, "fila", "status"),
    commands.start("start.python-import", 3, "python", "-c", "import fila"),
    commands.start("start.python-enqueue", 3, "python", "-c", "import fila; fila.Client().enqueue('QUEUE', 'hello')"),
    commands.start("start.node-enqueue", 3, "node", "-e", "const c = new (require(process.env.SWEEP_PACKAGE).Client)();"
                   "c.queue('QUEUE').enqueue(1).then(() => c.close())"),

    commands.work("cli.work", 600),
    commands.work("cli.work.8", 30_000, "--parallel", "8"),
    commands.work("cli.work.exec", 200, "--exec", "true"),
    commands.work("cli.work.exec.8", 400, "--exec", "true", "--parallel", "8"),
    commands.work("cli.work.exec.8.1m", 40, "--exec", "cat", "--parallel", "8", size=MB),
    commands.work("cli.work.post.32", 3000, "--post", "URL", "--parallel", "32"),
    commands.work("cli.work.post.32.next", 2000, "--post", "URL", "--parallel", "32", "--then", "QUEUE-next"),
    commands.add_lines("cli.add.lines", 50_000),
    commands.work("cli.work.8.json", 30_000, "--parallel", "8", "--json"),

    commands.administer("admin.list", 30_000, "task", "list", "--limit", "0"),
    commands.administer("admin.export", 30_000, *commands.EXPORT),
    commands.administer("admin.export.10k", 3000, *commands.EXPORT, size=10 * KB),
    commands.administer("admin.cancel", 30_000, "task", "cancel", "--all"),
    commands.administer("admin.purge", 30_000, "queue", "purge"),
    commands.administer("admin.redrive", 20_000, "dlq", "redrive", after="reject"),
    commands.administer("admin.causes", 20_000, "dlq", "causes", after="reject"),
    commands.import_tasks("admin.import", 20_000),
    commands.import_tasks("admin.import.10k", 2000, 10 * KB),
    commands.schedule_ticks("admin.schedule-ticks", 500),
    *since("0.7.0",
           commands.administer("admin.set-results", 20_000, "set", "members", "--results", task="set", after="done"),
           commands.administer("admin.set-cancel", 20_000, "set", "cancel", task="set"),
           commands.administer("admin.set-redrive", 20_000, "set", "redrive", task="set", after="reject")),

    frameworks.add("celery.add.1", "celery", 400),
    frameworks.add("django.add.1", "django", 400),
    frameworks.work("celery.work", "celery", 1500),
    frameworks.celery_call("celery.call.1", 100),
    frameworks.work("django.work", "django", 2000),

    outbox.light("outbox.light", 150),
    outbox.idle("outbox.idle.per-second"),
    outbox.backlog("outbox.backlog", 20_000),
    outbox.backlog("outbox.backlog.10k", 3000, 10 * KB),

    *stored("", 300_000, 100),
    *stored(".10k", 10_000, 10 * KB),
]

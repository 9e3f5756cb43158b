"""The workers of examples/ruby and examples/java as clients, and the scenarios that they leave out.

They run a copy of the example in which `handle` calls drivers/handler.rb or drivers/Handler.java. Those know the
payloads echo, sleep, hang, quit, stuck, fail, crash, until, spin and garble, and fail on any other. They log "returns
TASK_ID" when they succeed. `fila` does what a scenario needs besides a worker.
"""

import fnmatch
import functools
import pathlib
import re
import shutil
from typing import Any, Iterable

from clients import DRIVERS, TOP, Command, Worker
from harness import need, output_of
from stage import Stage

# They take every scenario that is not listed here, also those that come later. An entry is a scenario's name or a
# module's, with wildcards if need be.
LEFT_OUT = {
    "it is about producers, waits or commands of `fila`": """
        commands doubting operating producing ALargeBatch* ThousandsOfWaits* ARefusedWait* TheNewestTaskWithAKey*
        EachCallOfAProducer* ARetryBringsBack* AResentBatch* APartOfAResult* NoBenchmark* AClientWithoutAToken*
        ATokenGoesToLoopback*""",
    "they don't prefetch": """
        prefetching PrefetchingUsesUp* APoisonTaskDiesAlonePrefetched *ReturnItsReserve""",
    "their handlers return no result, and add no follow-up tasks": """
        fan_in AResult* TheLargestResult* AThousandTasksCanFollow AFollowUp* *Completion AStopUsesNoAttemptWhile*
        RoundTripsCanTakeTwoSeconds""",
    "their handlers can't snooze, name a pause, report progress or save a checkpoint": """
        postponing resuming ANamedPause* APauseOfZero* ReasonAndProgress* *CanNotSave* ABusyWorkerDescribesItself*""",
    "they have no grace period and no limit for stuck handlers: a stop waits until a second signal or a kill": """
        AfterItsGracePeriod* *WithinItsGracePeriod *ReportsAnAckThat* AStoppedWorkerReturnsItsTask*
        AWorkerEndsWhenStuck*""",
    "they call only the addresses that they are given": """
        changing AdvertisedAddresses* ATokenStaysInItsTunnel*""",
    "they read certificates only when they start": """
        CertificatesWork*""",
}
LEFT_OUT_BY_JAVA = {
    "an interrupted handler may have stopped early, so its task is never acked": "*OutlastsItsLostLease*",
}


def left_out(scenarios: Iterable[Any]) -> set[tuple[str, str]]:
    """Pairs of a client and a scenario's name."""
    pairs: set[tuple[str, str]] = set()
    for clients, reasons in (ALL, LEFT_OUT), (["java"], LEFT_OUT_BY_JAVA):
        for entry in " ".join(reasons.values()).split():
            names = [each.name for each in scenarios if each.module == entry or fnmatch.fnmatchcase(each.name, entry)]
            if not names:
                raise ValueError(f"there is no such scenario: {entry}")
            pairs |= {(client, name) for client in clients for name in names}
    return pairs


class Example(Command):
    def __init__(self, stage: Stage, programs: pathlib.Path, worker: list[object]) -> None:
        super().__init__(stage, [programs / "fila"])
        self._worker = worker

    def worker(self, servers: str, queue: str, concurrency: object = "", prefetch: object = "", lease: object = "",
               next_queue: object = "", grace: object = "", stuck: object = "") -> Worker:
        """Ignores the options that the examples lack."""
        settings = {"SERVERS": servers, "QUEUE": queue, "CONCURRENCY": concurrency, "LEASE_SECONDS": lease}
        environment = {f"FILA_{name}": str(value) for name, value in settings.items() if value != ""}
        return Worker(self._stage.start("work", self._worker, self.environment | environment))


def copy_with_stubs(language: str, folder: pathlib.Path, *more_protos: str) -> pathlib.Path:
    """Returns the folder of the language. It has the stubs too."""
    need(language)
    copy = folder / f"{language}-example" / language
    shutil.copytree(TOP / "examples" / language, copy)
    shutil.copy(TOP / "examples/service_config.json", copy.parent)
    output_of("protoc", "-Iprotos", "-Iprotos/third_party", f"--{language}_out={copy}", f"--grpc_out={copy}",
              f"--plugin=protoc-gen-grpc={need(f'grpc_{language}_plugin')}", "fila/v1/queue.proto", *more_protos,
              cwd=TOP)
    return copy


def replace_handler(source: pathlib.Path, heading: str, body: str) -> None:
    """The example's own body is the one line after the heading."""
    text, count = re.subn(rf"(?m)^( *{heading}\(.*\n).*", rf"\1{body}", source.read_text())
    assert count == 1, f"{source.name} has no `{heading}`"
    source.write_text(text)


def ruby(programs: pathlib.Path, folder: pathlib.Path) -> Any:
    copy = copy_with_stubs("ruby", folder)
    replace_handler(copy / "worker.rb", "def handle", "Handler.run(task, lease)")
    return functools.partial(Example, programs=programs,
                             worker=["ruby", f"-I{copy}", f"-r{DRIVERS / 'handler.rb'}", copy / "worker.rb"])


def java(programs: pathlib.Path, folder: pathlib.Path) -> Any:
    copy = copy_with_stubs("java", folder, "google/rpc/status.proto", "google/rpc/error_details.proto")
    replace_handler(copy / "Worker.java", "static void handle", "Handler.run(task);")
    names = "grpc-*", "netty-*", "protobuf", "guava", "gson", "perfmark-api", "geronimo-annotation-1.3-spec"
    jars = [jar for name in names for jar in sorted(pathlib.Path("/usr/share/java").glob(f"{name}.jar"))]
    path = ":".join(map(str, [*jars, copy, copy.parent]))
    frugal = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"  # short runs need less CPU with these
    output_of(need("javac"), *(f"-J{flag}" for flag in frugal), "-cp", path, "-d", copy, *copy.rglob("*.java"),
              DRIVERS / "Handler.java", seconds=600)
    for library in pathlib.Path("/usr/lib").glob("*/jni/libnetty-tcnative.so"):  # as examples/README.md says
        shutil.copy(library, copy / "libnetty_tcnative.so")
    return functools.partial(Example, programs=programs,
                             worker=["java", *frugal, f"-Djava.library.path={copy}", "-cp", path, "Worker"])


ALL = {"ruby": ruby, "java": java}  # as clients.ALL

"""fila.django with real workers, nodes and PostgreSQL. frameworks_test.py runs this in its container."""

import asyncio
import contextlib
import hashlib
import importlib
import json
import logging
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
import uuid
from datetime import timedelta

sys.path += [f"{sys.path[0]}/../..", f"{sys.path[0]}/project"]

import django
from asgiref.sync import async_to_sync, sync_to_async
from django.core.exceptions import ImproperlyConfigured
from django.core.management import call_command
from django.core.management.base import SystemCheckError
from django.db import connection, connections, migrations, transaction
from django.test import override_settings
from django.utils import timezone, translation
from harness import PATIENCE_SECONDS, TOP, free_address, main, output_of, wait_until
from postgres import Postgres

import fila.django
import fila.outbox
import fila.testing
from fila.v1 import admin_pb2

api = postgres = cluster = shop = notes = None
WORKER = [sys.executable, "-m", "django", "fila_worker"]
FILA = "/node/fila"


def setUpModule():
    global api, postgres, cluster, shop, notes
    postgres = unittest.enterModuleContext(Postgres())
    cluster = unittest.enterModuleContext(fila.testing.Cluster())
    os.environ.update(TEST_POSTGRES=postgres.folder, FILA_SERVERS=cluster.servers, DJANGO_SETTINGS_MODULE="settings")
    os.environ["PYTHONPATH"] += f":{sys.path[-1]}"
    django.setup()
    call_command("migrate", run_syncdb=True, verbosity=0)
    api = importlib.import_module("django_tasks" if "backport" in os.environ["PYTHONPATH"] else "django.tasks")
    assert (django.VERSION >= (6,)) == (api.__name__ == "django.tasks"), django.VERSION
    shop = importlib.import_module("shop.tasks")
    notes = shop.Note.objects


def ended(result):
    wait_until(f"{result.task.name} has ended", lambda: result.refresh() or result.is_finished)
    return result


def with_tasks(queues=("default", "Big Mail"), **options):
    backend = {"BACKEND": "fila.django.Backend", "QUEUES": list(queues), "OPTIONS": options}
    other = {"BACKEND": f"{api.__name__}.backends.dummy.DummyBackend"}
    return override_settings(TASKS={"default": backend, "other": other})


class Case(unittest.TestCase):
    def setUp(self):
        cluster.clear()
        notes.all().delete()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, command, **settings):
        log = self.enterContext((self.folder / "log").open("a"))
        process = self.enterContext(subprocess.Popen(command, stdout=log, stderr=log,
                                                     env={**os.environ, "TEST_SETTINGS": json.dumps(settings)}))
        self.addCleanup(process.kill)
        return process

    def worker(self, *arguments, **settings):
        return self.start([*WORKER, *arguments], **settings)

    @contextlib.contextmanager
    def working(self, concurrency=1):
        """In this process. All signals have been sent when the block ends."""
        backend = api.default_task_backend
        thread = threading.Thread(target=backend.client.run, args=backend.workers(concurrency=concurrency))
        thread.start()
        try:
            yield
        finally:
            backend.client.stop()
            thread.join()

    def listen(self, signal, receiver):
        signal.connect(receiver)
        self.addCleanup(signal.disconnect, receiver)

    def run_tasks(self, **options):
        return cluster.run_tasks(*api.default_task_backend.workers(), **options)

    def in_fila(self, result):
        queue = api.default_task_backend.queue(result.task.queue_name)
        return cluster.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=result.id)).task


class Results(Case):
    def test_follow_a_task_from_another_process_which_stops_on_sigterm(self):
        result = shop.wait_for_file.enqueue(path=str(self.folder / "go"))
        self.assertLess(len(result.id), 64)
        found = shop.wait_for_file.get_result(result.id)
        self.assertEqual((found.status, found.kwargs, found.attempts, found.started_at, found.task),
                         ("READY", result.kwargs, 0, None, shop.wait_for_file))
        worker = self.worker()
        wait_until("it reports its start", lambda: self.in_fila(result).progress.note)
        result.refresh()
        self.assertEqual((result.status, result.attempts, result.finished_at), ("RUNNING", 1, None))
        self.assertTrue(result.worker_ids[0].endswith(f"-{worker.pid}"))
        began = result.started_at
        worker.terminate()
        (self.folder / "go").touch()
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0)
        found = async_to_sync(shop.wait_for_file.aget_result)(result.id)
        self.assertEqual((found.status, found.return_value, found.kwargs, found.started_at, found.task),
                         ("SUCCESSFUL", None, result.kwargs, began, shop.wait_for_file))
        self.assertLessEqual(began, found.finished_at)
        with self.assertRaises(api.exceptions.TaskResultMismatch):
            shop.echo.get_result(result.id)

    def test_keep_all_that_django_accepts(self):
        self.worker()
        values = ["olá 😀 \0 \udc80", float("inf"), 2 ** 70, {"a": [None, True]}]
        result = ended(async_to_sync(shop.echo.aenqueue)(*values, task="mine", self_=(1, 2)))
        self.assertEqual(result.return_value, [values, {"task": "mine", "self_": [1, 2]}])
        with self.assertRaises(TypeError):
            shop.echo.enqueue(object())

    def test_show_each_failure(self):
        cluster.client.configure_queue("default", max_attempts=2, keep_done=3600)
        self.worker()
        healed, dead, long = shop.fail.enqueue(1), shop.fail.enqueue(2, "two\n  lines\nValueError: not this"), \
            shop.fail.enqueue(2, "x" * 9000)
        self.assertEqual((ended(healed).return_value, healed.attempts), ([2, healed.id], 2))
        self.assertIn("KeyError: 'key'", healed.errors[0].traceback)
        for result, kinds in ((healed, [shop.OutOfStock]), (dead, [shop.OutOfStock] * 2), (long, [shop.OutOfStock] * 2),
                              (shop.fail_async.enqueue(), [ValueError] * 2), (shop.reject.enqueue(), [fila.Reject]),
                              (shop.make.enqueue("object"), [fila.Reject])):
            self.assertEqual([error.exception_class for error in ended(result).errors], kinds)
            self.assertEqual(result.status, "SUCCESSFUL" if result is healed else "FAILED")
            self.assertLessEqual(result.started_at, result.last_attempted_at)
            self.assertIsNotNone(result.finished_at)

    def test_say_so_if_the_value_is_too_large_and_survive_large_arguments(self):
        large, with_large = shop.make.enqueue("text"), shop.count_notes.enqueue("x" * 70_000)
        self.run_tasks()
        self.assertEqual(ended(large).status, "SUCCESSFUL")
        with self.assertRaisesRegex(ValueError, "too large"):
            large.return_value
        self.assertEqual(ended(with_large).return_value, 0)

    def test_last_for_the_dedup_window_or_the_history(self):
        for name, kept in ("default", 0), ("Big Mail", 3600):
            cluster.client.configure_queue(api.default_task_backend.queue(name), dedup_window=1, keep_done=kept)
        kept, brief = shop.echo.using(queue_name="Big Mail").enqueue(1), shop.echo.enqueue(2)
        self.assertEqual(self.run_tasks(), 2)
        with self.assertRaises(api.exceptions.TaskResultDoesNotExist):
            wait_until("it is forgotten", brief.refresh)
        self.assertEqual(shop.echo.get_result(kept.id).return_value, [[1], {}])
        for wrong in "", "123", uuid.uuid4(), "default-" + "0" * 32, "elsewhere-" + "0" * 32, "a" * 500, "../\n":
            with self.assertRaises(api.exceptions.TaskResultDoesNotExist):
                shop.echo.get_result(wrong)

    def test_need_only_narrow_permissions(self):
        (self.folder / "token").write_text("secret")
        (self.folder / "auth.toml").write_text(f"""
            [[caller]]
            name = "anonymous"
            admin = ["*"]
            [[caller]]
            name = "shop"
            tokens = ["sha256:{hashlib.sha256(b"secret").hexdigest()}"]
            enqueue = ["shop-*"]
            dequeue = ["shop-*"]
            status = ["shop-*"]""")
        guarded = self.enterContext(fila.testing.Cluster(flags=["--auth_file", str(self.folder / "auth.toml"),
                                                                "--max_attempts", "1"]))
        options = {"SERVERS": guarded.servers, "PREFIX": "shop-", "TOKEN_FILE": str(self.folder / "token")}
        self.enterContext(with_tasks(**options))
        good, bad = shop.echo.enqueue(1), shop.fail_async.enqueue()
        self.assertEqual(shop.echo.get_result(good.id).status, "READY")
        self.worker(options=options)
        self.assertEqual((ended(good).return_value, shop.echo.get_result(good.id).args), ([[1], {}], [1]))
        self.assertEqual([error.exception_class for error in ended(bad).errors], [ValueError])
        self.assertEqual(guarded.client.get_queue("shop-default").dead, 1)

    def test_have_naive_times_without_use_tz(self):
        with override_settings(USE_TZ=False):
            result = shop.echo.using(run_after=timezone.now()).enqueue()
            self.worker(use_tz=False)
            times = ended(result).enqueued_at, result.started_at, result.finished_at
            self.assertTrue(all(abs(timezone.now() - each) < timedelta(minutes=5) for each in times), times)


class Options(Case):
    def test_priorities_keep_their_order_and_run_after_delays(self):
        priorities = [-100, -10, -1, 0, 1, 2, 5, 10, 50, 100]
        for priority in priorities:
            shop.note.using(priority=priority).enqueue(str(priority))
        later = shop.note.using(run_after=timezone.now() + timedelta(days=30)).enqueue("later")
        self.assertEqual(shop.note.get_result(later.id).task.run_after, later.task.run_after)
        self.assertEqual((self.run_tasks(), self.run_tasks(delayed=True)), (10, 1))
        self.assertEqual([each.text for each in notes.order_by("id")], [*map(str, reversed(priorities)), "later"])

    def test_groups_keys_and_ids_reach_the_cluster_and_other_backends_ignore_them(self):
        from fila.django import with_options
        keyed = with_options(with_options(shop.echo, group=17), replace_key="page").using(priority=100)
        first, second = keyed.enqueue(1), keyed.enqueue(2)
        self.assertEqual((self.in_fila(second).group, self.in_fila(second).priority), ("17", 9))
        self.assertIn(second.id, ended(first).errors[-1].traceback)
        self.assertEqual(first.status, "FAILED")
        with_options(shop.note, replace_key="page").enqueue("another function")
        once = [with_options(shop.echo, id="order 1").using(run_after=timezone.now()).enqueue(**named)
                for named in ({"a": 1, "b": 2}, {"b": 2, "a": 1})]
        self.assertEqual(once[0].id, once[1].id)
        self.assertEqual(self.run_tasks(), 3)
        with with_tasks():
            self.assertEqual(keyed.using(backend="other").enqueue(4).args, [4])

    def test_any_queue_works_if_none_is_listed_and_a_prefix_keeps_projects_apart(self):
        with with_tasks((), PREFIX="staging."):
            result = shop.echo.using(queue_name="Made Up").enqueue()
            self.worker("--queue=Made Up", queues=[], options={"PREFIX": "staging."})
            self.assertEqual(ended(result).status, "SUCCESSFUL")
        with with_tasks(()), self.assertRaises(api.exceptions.TaskResultDoesNotExist):
            shop.echo.get_result(result.id)

    def test_a_schedule_has_the_priority_of_its_task(self):
        client, echo = api.default_task_backend.client, {"task": "shop.tasks.echo"}
        for payload, priority in ((echo, 3), (fila.NewTask(echo, group="a"), 3), (fila.NewTask(echo, priority=0), 0),
                                  ({"task": "shop.tasks.wait_for_file"}, 6), ({**echo, "priority": 100}, 9),
                                  ({"task": "shop.broken.early"}, 3), ("for a handler", 0)):
            client.set_schedule("report", "default", payload, every=3600)
            self.assertEqual(client.list_schedules()[0].task.priority, priority, payload)

    def test_an_old_backport_works_with_a_warning(self) -> None:
        if api.__name__ != "django_tasks":
            return
        old = shutil.copytree(api.__path__[0], self.folder / "django_tasks")
        for file in old.rglob("*.py"):
            file.write_text(file.read_text().replace("SUCCESSFUL", "SUCCEEDED") + '__version__ = "0.10.0"')
        program = (f"import django, sys; sys.path.insert(0, '{self.folder}'); django.setup(); import shop.tasks; "
                   f"print(shop.tasks.echo.get_result('{shop.echo.enqueue().id}').status)")
        self.run_tasks()
        self.start([sys.executable, "-c", program]).wait(PATIENCE_SECONDS)
        self.assertRegex((self.folder / "log").read_text(), "0.12 or later, but 0.10.0 is installed\nSUCCEEDED")

    def test_the_log_of_a_finished_task_can_use_the_database(self) -> None:
        shop.signals.task_finished.disconnect(shop.note_signal)  # so that only Django listens
        self.addCleanup(shop.signals.task_finished.connect, shop.note_signal)
        logger, handler, lines = logging.getLogger(api.__name__), logging.Handler(), []
        handler.emit = lambda record: lines.append((notes.count(), record.getMessage()))
        self.addCleanup(logger.setLevel, logger.level)
        self.addCleanup(logger.removeHandler, handler)
        logger.setLevel(logging.INFO)
        logger.addHandler(handler)
        with self.working(concurrency=2):
            for result in [shop.echo.enqueue() for _ in range(5)]:
                ended(result)
        self.assertEqual(sum("SUCCESSFUL" in line for _, line in lines), 5)

    def test_mistakes_get_one_clear_line(self):
        with with_tasks(SERVER="a"), self.assertRaisesRegex(ImproperlyConfigured, "unknown option 'SERVER'"):
            shop.echo.enqueue()
        for arguments, expected in ((["--queue=mial"], "has no queue 'mial'"), (["--backend=none"], "TASKS needs"),
                                    (["--concurrency=0"], "at least 1"), (["--handler=os.getpid"], "@fila.worker")):
            done = subprocess.run([*WORKER, *arguments], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, rf"\ACommandError: .*{expected}.*\n\Z")


class Workers(Case):
    def test_run_only_what_is_declared(self):
        self.worker()
        names = ["shop.tasks.undeclared", "shop.tasks.Note", "shop.tasks.task", "shop.tasks.note.func", "os.getpid",
                 "shop.script.main", "this.s", "..", "", "shop.tasks.newer", "shop.emails.hidden",
                 "shop.reports.monthly"]
        payloads = [*({"task": name} for name in names), b"\xff", [], {"task": 1},
                    {"task": "shop.tasks.echo", "args": "a"}, {"task": "shop.tasks.echo", "priority": "high"}]
        receipts = cluster.client.enqueue_many("default", payloads)

        def fate(receipt):
            status = cluster.client.status(receipt)
            return status.state if status.state in ("done", "dead") else status.reason and "retried"

        fates = [wait_until("it was tried", lambda each=each: fate(each)) for each in receipts]
        self.assertEqual(fates, ["retried"] * 10 + ["done"] * 2 + ["dead"] * 5)
        self.assertFalse(notes.exists())
        self.assertNotIn("Beautiful is better", (self.folder / "log").read_text())

    def test_leave_to_a_newer_worker_what_they_cant_run(self):
        for payload, kind in (({"task": "shop.tasks.echo", "queue_name": "newer"}, fila.Retry),
                              *[({"task": "shop.broken.early"}, ImportError)] * 2):
            receipt = cluster.client.enqueue("default", payload)
            self.assertRaises(kind, self.run_tasks)
            self.assertEqual(cluster.client.status(receipt).state, "delayed")

    def test_keep_language_and_time_zone_from_the_next_task(self):
        self.listen(api.signals.task_finished, lambda **_: shop.travel.func())
        self.enterContext(translation.override("en-us"))
        usual = [translation.get_language(), timezone.get_current_timezone_name()]
        tasks = [shop.travel, shop.travel, shop.travel_async] * 2
        results = [task.enqueue() for task in tasks]
        self.run_tasks()
        with self.working():
            results += [task.enqueue() for task in tasks]
            self.assertEqual([ended(each).return_value for each in results], [usual] * 12)

    def test_keep_the_caches_of_a_thread(self):
        with self.working():
            for _ in range(2):
                ended(shop.use_cache.enqueue())
        self.assertEqual(len(shop.caches_seen), 1)

    def test_send_signals_whose_receivers_can_use_the_orm(self):
        self.worker()
        for task in shop.note, shop.note_async:
            result = ended(task.enqueue("with signals"))
            wait_until("both have come", lambda: notes.filter(text__startswith=result.id).count() >= 2)
            self.assertEqual([each.text for each in notes.filter(text__startswith=result.id).order_by("id")],
                             [f"{result.id} RUNNING", f"{result.id} SUCCESSFUL"])

    def test_give_each_async_task_a_connection_that_ends_with_it(self):
        self.worker("--concurrency=8", database={"CONN_MAX_AGE": None, "OPTIONS": {"application_name": "worker"}})
        self.assertEqual([ended(each).return_value for each in [shop.meet.enqueue(7) for _ in range(8)]], ["met"] * 8)

        def count():
            with connection.cursor() as cursor:
                cursor.execute("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'worker'")
                return cursor.fetchone()[0]
        wait_until("they are closed", lambda: count() == 0)


class Signals(Case):
    ENDINGS = {"done": ["SUCCESSFUL"], "large": ["SUCCESSFUL"], "retry": ["READY", "SUCCESSFUL"], "reject": ["FAILED"],
               "later": ["READY", "SUCCESSFUL"], "dead": ["READY", "FAILED"], "cancel": ["FAILED"]}

    def setUp(self):
        super().setUp()
        cluster.client.configure_queue("default", max_attempts=2, keep_done=3600)
        self.heard = []
        self.listen(api.signals.task_finished, self.hear)

    def hear(self, task_result, **_):
        self.heard.append((task_result.id, self.facts(task_result),
                           self.facts(task_result.task.get_result(task_result.id))))

    def facts(self, result):
        return result.status, result.finished_at, result._return_value, [each.exception_class for each in result.errors]

    def enqueue(self, endings, **options):
        return [(fila.django.with_options(task, **options).enqueue(how), statuses)
                for task in (shop.end, shop.end_async) for how, statuses in endings.items()]

    def check(self, expected):
        for result, statuses in expected:
            heard = [each[1:] for each in self.heard if each[0] == result.id]
            self.assertEqual(sorted(said[0] for said, _ in heard), sorted(statuses), result)
            self.assertEqual(*next(each for each in heard if each[0][0] != "READY"), result)

    def test_agree_with_the_result_in_every_ending(self):
        self.addCleanup(shop.released.set)
        expected = self.enqueue(self.ENDINGS) + self.enqueue({"hang": ["READY", "FAILED"]}, time_limit=1)
        with self.assertLogs("fila") as logs, self.assertLogs(api.__name__, "ERROR") as mails, self.working(4):
            for result, _ in expected:
                ended(result)
        self.check(expected)
        self.assertIn("OutOfStock: retry", str(logs.output))
        self.assertIn("OutOfStock: dead", str(mails.output))
        self.assertNotIn("OutOfStock: retry", str(mails.output))

    def test_do_so_in_tests_too(self):
        expected = self.enqueue({**self.ENDINGS, "lost": ["READY", "SUCCESSFUL"]})
        with self.assertLogs(api.__name__):
            for _ in expected:
                with contextlib.suppress(shop.OutOfStock, fila.Reject, fila.Later):
                    self.run_tasks(delayed=True)
        self.check(expected)

    def test_reach_djangos_log_without_another_receiver(self):
        for receiver in self.hear, shop.note_signal:
            api.signals.task_finished.disconnect(receiver)
        self.addCleanup(api.signals.task_finished.connect, shop.note_signal)
        expected = self.enqueue(self.ENDINGS)
        with self.assertLogs("fila"), self.assertLogs(api.__name__) as logs, self.working(4):
            for result, _ in expected:
                ended(result)
        for result, statuses in expected:
            said = [each.args[-1] for each in logs.records if each.args[0] == result.id and each.args[-1] != "RUNNING"]
            self.assertCountEqual(said, statuses, result)

    def test_of_one_attempt_come_on_one_thread(self):
        own, pairs = threading.local(), []
        self.listen(api.signals.task_started, lambda task_result, **_: setattr(own, "id", task_result.id))
        self.listen(api.signals.task_finished, lambda task_result, **_: pairs.append(own.id == task_result.id))
        results = [shop.echo.enqueue() for _ in range(12)]
        with self.working(4):
            list(map(ended, results))
        self.assertEqual(pairs, [True] * 12)

    def test_with_a_broken_receiver_fail_nothing_that_is_done(self):
        self.listen(api.signals.task_enqueued, lambda **_: 1 / 0)
        self.listen(api.signals.task_finished, lambda **_: sys.exit())
        with self.assertLogs("django.dispatch"), self.assertLogs("fila"):
            result = shop.echo.enqueue()
            self.run_tasks()
        self.assertEqual(ended(result).status, "SUCCESSFUL")


class RestartOfPostgres(Case):
    QUEUES = ("plain", "async", "hidden")

    def check(self, enqueue, attempts_most):
        """A connection that was open fails one attempt at most."""
        for text in "before", "after":
            receipts = [receipt for _ in range(6) for receipt in enqueue(text)]
            for receipt in receipts:
                cluster.client.wait(receipt, PATIENCE_SECONDS)
            failed = sum(cluster.client.status(receipt).attempt - 1 for receipt in receipts)
            self.assertLessEqual(failed, attempts_most * (text == "after"))
            postgres.restart()
            connections.close_all()
            self.assertEqual(notes.filter(text=text).count(), len(receipts))

    def check_tasks(self, attempts_most, **database):
        self.worker("--concurrency=2", database=database)
        tasks = shop.note, shop.note_async
        self.check(lambda text: [fila.Receipt("default", task.enqueue(text).id) for task in tasks], attempts_most)

    def check_handlers(self, attempts_most):
        self.check(lambda text: [cluster.client.enqueue(queue, text) for queue in self.QUEUES], attempts_most)

    def test_costs_tasks_no_attempt_by_default(self):
        self.check_tasks(0)

    def test_costs_a_lasting_connection_one_attempt(self):
        self.check_tasks(2, CONN_MAX_AGE=None)

    def test_costs_a_lasting_connection_with_health_checks_none(self):
        self.check_tasks(0, CONN_MAX_AGE=None, CONN_HEALTH_CHECKS=True)

    def test_leaves_a_pool_usable(self):
        self.check_tasks(4, OPTIONS={"pool": {"min_size": 1, "max_size": 2}})

    def test_costs_none_with_a_hook_that_uses_the_orm(self):
        self.worker("--concurrency=2", options={"HOOKS": ["shop.hooks.Counting"]})
        self.check(lambda text: [fila.Receipt("default", shop.note.enqueue(text).id)], 0)

    def test_costs_none_in_asyncios_threads(self):
        self.worker("--concurrency=2")
        self.check(lambda text: [fila.Receipt("default", shop.note_on_thread.enqueue(text).id)], 0)

    def test_costs_handlers_no_attempt(self):
        self.worker(*(f"--handler=shop.workers.{name}" for name in ("plain", "on_loop", "hidden")))
        self.check_handlers(0)

    def test_costs_handlers_one_attempt_for_each_thread_without_the_app(self):
        self.start([sys.executable, "-c", "import django, fila; django.setup(); from shop import workers as w; "
                    "fila.Client().run(w.plain, w.on_loop, w.hidden)"], apps=["shop"])
        self.check_handlers(3)


@contextlib.contextmanager
def rolled_back(database="default"):
    with transaction.atomic(database):
        yield
        transaction.set_rollback(True, database)


class Outbox(Case):
    def setUp(self):
        """Creates the table as the guide says."""
        super().setUp()
        self.enterContext(with_tasks(OUTBOX=True))
        (self.folder / "outbox.sql").write_text(output_of(FILA, "outbox", "schema"))
        operations, = re.findall("^operations = (.*)", (TOP / "docs/clients/django.md").read_text(), re.M)
        names = {"migrations": migrations, "Path": pathlib.Path, "__file__": self.folder / "0002_outbox.py"}
        operation, = eval(operations, names)
        editor = connection.schema_editor()
        operation.database_forwards("shop", editor, None, None)
        self.addCleanup(operation.database_backwards, "shop", editor, None, None)

    def waiting(self, database="second"):
        with connections[database].cursor() as cursor:
            cursor.execute("SELECT task_id FROM fila_outbox WHERE error IS NULL ORDER BY id")
            return [task_id for task_id, in cursor.fetchall()]

    def relay(self):
        url = f"postgres://postgres@/postgres?host={postgres.folder}"
        relay = self.start([FILA, "outbox", "run", "--database", url])
        wait_until("no row waits", lambda: not self.waiting() or relay.poll() is not None)
        relay.kill()
        self.assertEqual(self.waiting(), [], (self.folder / "log").read_text())

    def test_tasks_are_committed_and_rolled_back_with_the_transaction(self):
        def enqueue_both(text):
            return [shop.note.enqueue(text), async_to_sync(shop.note.aenqueue)(text)]

        with transaction.atomic():
            results = enqueue_both("kept")
            with rolled_back():
                lost = enqueue_both("lost")
            self.assertEqual(self.waiting(), [])
        results.append(asyncio.run(shop.note.aenqueue("kept")))
        self.assertEqual(self.waiting(), [result.id for result in results])
        self.assertRaises(api.exceptions.TaskResultDoesNotExist, lost[0].refresh)
        self.relay()
        self.assertEqual(self.run_tasks(), 3)
        self.assertEqual([ended(result).return_value for result in results], ["kept"] * 3)

    def test_the_function_takes_a_cursor_of_django(self):
        with transaction.atomic(), connection.cursor() as cursor:
            task_id = fila.outbox.enqueue(cursor, "plain", b"\xff")
            self.assertEqual(self.waiting(), [])
        self.assertEqual(self.waiting(), [task_id])

    def test_an_alias_chooses_the_transaction(self):
        with with_tasks(OUTBOX="second"):
            with rolled_back("default"):
                kept = shop.echo.enqueue()
            with rolled_back("second"):
                shop.echo.enqueue()
        self.assertEqual(self.waiting(), [kept.id])

    def test_tasks_are_the_same_as_without_it(self):
        class Origin(fila.Hook):
            def around_enqueue(self, call):
                return contextlib.nullcontext(lambda task: task.headers.update(queue=call.queue))

        later = shop.echo.using(priority=10, queue_name="Big Mail", run_after=timezone.now() + timedelta(days=1))
        found = []
        for outbox in False, True:
            with with_tasks(OUTBOX=outbox, PREFIX="shop-", HOOKS=[Origin()]):
                cluster.clear()
                result = fila.django.with_options(later, id=7, group="zé", time_limit=9).enqueue("olá \0 \udc80")
                self.relay()
                queue = api.default_task_backend.queue("Big Mail")
                task = cluster.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=result.id))
                found.append((task.payload, dict(task.headers), task.task.priority, task.task.group,
                              task.task.time_limit, task.task.due_time.seconds))
        self.assertEqual(found[1], found[0])
        self.assertEqual((found[1][1]["queue"], found[1][2]), (queue, 7))

    def test_a_row_has_a_result_even_while_the_cluster_is_down(self):
        with with_tasks(OUTBOX=True, SERVERS=free_address(), TIMEOUT=0.1):
            task = shop.echo.using(priority=5, run_after=timezone.now() + timedelta(days=1))
            result = task.enqueue(1, to="zé")
            found = task.get_result(result.id)
            self.assertEqual((found.status, found.args, found.kwargs, found.task, found.attempts, found.errors),
                             ("READY", [1], {"to": "zé"}, task, 0, []))
            self.assertLessEqual(found.enqueued_at, result.enqueued_at)
            self.assertRaises(fila.Unavailable, task.get_result, result.id[:-8] + "0" * 8)

    def test_a_result_is_found_if_the_relay_moves_its_row_between_the_two_looks(self):
        result, client = shop.echo.enqueue(), api.default_task_backend.client

        def then_relay(request, call=client.call):
            try:
                return call(request)
            finally:
                self.relay()

        with unittest.mock.patch.object(client, "call", then_relay):
            self.assertEqual(shop.echo.get_result(result.id).status, "READY")

    def test_a_refused_row_has_failed_unless_its_id_belongs_to_an_earlier_task(self):
        large = shop.echo.enqueue("x" * (2 << 20))
        first, _ = (fila.django.with_options(shop.echo, id="same").enqueue(text) for text in ("first", "conflict"))
        self.relay()
        error, = ended(large).errors
        self.assertEqual((large.status, error.exception_class), ("FAILED", fila.TaskFailed))
        self.assertIn("payload", error.traceback)
        self.assertIsNotNone(large.finished_at)
        self.run_tasks()
        self.assertEqual(ended(first).return_value, [["first"], {}])


class OutboxSettings(Case):
    def test_a_wrong_database_fails_the_check_and_the_enqueue(self):
        for alias, problem in ("sqlite", "needs PostgreSQL.* is SQLite"), ("typo", "DATABASES, not 'typo'"):
            with with_tasks(OUTBOX=alias):
                self.assertRaisesRegex(SystemCheckError, problem, call_command, "check")
                self.assertRaisesRegex(ImproperlyConfigured, problem, shop.echo.enqueue)

    def test_a_missing_table_is_explained_and_does_not_keep_migrate_from_running(self):
        with with_tasks(OUTBOX="default"):
            call_command("migrate", skip_checks=False, verbosity=0)
            self.assertRaisesRegex(ImproperlyConfigured, "`fila outbox schema`", shop.echo.enqueue)


class Testing(Case):
    def setUp(self):
        super().setUp()
        self.own = self.enterContext(fila.testing.DjangoCluster())

    @contextlib.contextmanager
    def uncommitted(self):
        """As in a TestCase."""
        with transaction.atomic():
            notes.create(text="mine")
            yield
            transaction.set_rollback(True)

    def test_tasks_see_the_rows_of_the_test(self):
        from shop import workers
        with self.uncommitted():
            results = [shop.count_notes.enqueue("mine"), shop.count_notes_async.enqueue("mine")]
            shop.chain.enqueue("more")
            self.own.client.enqueue("async", "more")
            self.assertEqual(self.own.run_tasks(workers.on_loop), 5)
            self.assertEqual([ended(result).return_value for result in results], [1, 1])
            self.assertEqual(notes.filter(text="more").count(), 2)
        self.assertFalse(notes.exists())

    def test_an_outbox_needs_no_relay_and_still_follows_rollbacks(self):
        @fila.worker("plain")
        def plain(task):
            shop.note.enqueue(task.text)

        self.enterContext(with_tasks(OUTBOX=True))
        shop.note.enqueue("committed")
        self.assertEqual(self.own.client.get_queue("default").ready, 1)
        with self.uncommitted():
            with rolled_back():
                shop.note.enqueue("lost")
            result = shop.chain.enqueue("chained")
            self.assertEqual(shop.chain.get_result(result.id).args, ["chained"])
            shop.note.using(run_after=timezone.now() + timedelta(days=1)).enqueue("delayed")
            self.assertEqual(self.own.run_tasks(delayed=True), 4)
            self.own.client.enqueue("plain", "from a handler")
            self.assertEqual(self.own.run_tasks(plain), 2)
            self.assertCountEqual([each.text for each in notes.all()],
                                  ["mine", "committed", "chained", "delayed", "from a handler"])

    def test_an_outbox_waits_for_the_commit_of_another_thread_but_not_for_that_of_a_test_case(self):
        def run_elsewhere():
            return asyncio.run(asyncio.to_thread(self.own.run_tasks))

        self.enterContext(with_tasks(OUTBOX=True))
        with transaction.atomic():
            shop.echo.enqueue()
            self.assertEqual(run_elsewhere(), 0)
        self.assertEqual(run_elsewhere(), 1)
        self.addCleanup(django.test.TestCase._rollback_atomics, django.test.TestCase._enter_atomics())
        shop.echo.enqueue()
        self.assertEqual(run_elsewhere(), 1)

    def test_an_outbox_is_listed_and_cleared(self):
        with with_tasks(OUTBOX=True), self.uncommitted():
            shop.echo.enqueue("cleared")
            self.own.clear()
            result = shop.echo.enqueue("listed")
            self.assertEqual([task.id for task in self.own.enqueued("default")], [result.id])

    def test_overridden_settings_still_use_its_node_and_their_hooks_run(self):
        with with_tasks(PREFIX="other-", HOOKS=["shop.hooks.Counting"]):
            shop.echo.enqueue()
            self.assertEqual(self.own.run_tasks(), 1)
        self.assertEqual([each.text for each in notes.all()], ["hook"])
        self.assertEqual(list(cluster.client.call(admin_pb2.ListQueuesRequest()).queues), [])

    def test_a_coroutine_that_a_task_returns_is_awaited(self):
        result = shop.hidden_async.enqueue()
        self.own.run_tasks()
        self.assertEqual(ended(result).return_value, result.id)

    def test_a_task_can_notice_its_time_limit_which_fails_the_test(self):
        fila.django.with_options(shop.until_it_is_over, time_limit=1).enqueue()
        with self.assertRaisesRegex(TimeoutError, "time limit of 1 s"):
            self.own.run_tasks()
        self.assertIsNone(fila.django.current_task())

    def test_also_in_an_async_test(self):
        async def test():
            result = await shop.count_notes_async.aenqueue("mine")
            await asyncio.sleep(0)
            await sync_to_async(self.own.run_tasks)()
            await result.arefresh()
            return result.return_value

        with self.uncommitted():
            self.assertEqual(async_to_sync(test)(), 1)

    def test_exceptions_reach_the_test_and_the_settings_come_back(self):
        result = shop.fail.enqueue(1)
        shop.fail_async.enqueue()
        for kind in shop.OutOfStock, ValueError:
            with self.assertRaises(kind), self.assertLogs(api.__name__):
                self.own.run_tasks()
        self.assertEqual(self.own.run_tasks(), 0)
        with self.assertRaises(ValueError), self.assertLogs(api.__name__):
            self.own.run_tasks(delayed=True)
        self.assertEqual(ended(result).return_value[0], 2)
        self.own.close()
        shop.echo.enqueue()
        self.assertEqual(cluster.client.get_queue("default").ready, 1)


if __name__ == "__main__":
    main()

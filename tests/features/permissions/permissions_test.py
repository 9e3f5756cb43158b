#!/usr/bin/python3
"""Calls every method of the API as every kind of caller, over gRPC and HTTP, on a real node. Needs a build.

What each method needs is written here again, by the rules of docs/operate/security.md,
so that a wrong row of the node's table fails.
"""

import collections
import hashlib
import importlib
import json
import re
import sys
import unittest
import uuid
import urllib.parse

import grpc
from google.protobuf import json_format

sys.path.append(f"{sys.path[0]}/../..")

from harness import PATIENCE_SECONDS, TOP, http, main, wait_until
from harness.cluster import Cluster, caller as entry_of

Code = grpc.StatusCode
CODES = {code.value[0]: code for code in Code}

# A valid request, the permissions that it needs as "permission:queue", and how it ends for a caller who has them.
Case = collections.namedtuple("Case", "request needs audited end", defaults=(False, Code.OK))
MAIL, NIGHT = {"queue": "mail"}, {"name": "night"}
TASK = {"task_id": "one", "payload": "c2VjcmV0"}
LEASE = {"task_id": "one", "lease_token": 1}
CHOSEN = MAIL | {"selection": {"task_ids": ["none"]}}
SCHEDULE = {"schedule": NIGHT | MAIL | {"every": "86400s"}}
ALBUM = {"name": "album"}
SEVERAL = {"queue": "-", "tasks": [MAIL, {"queue": "next"}]}
CASES = {
    "Enqueue": [Case(MAIL | {"task": TASK}, "enqueue:mail")],
    "EnqueueBatch": [Case(MAIL | {"tasks": [TASK]}, "enqueue:mail"), Case(SEVERAL, "enqueue:mail enqueue:next"),
                     Case(SEVERAL | {"atomic": True}, "enqueue:mail enqueue:next")],
    "EnqueueStream": [Case(MAIL | {"sequence": 1, "tasks": [TASK]}, "enqueue:mail"),
                      Case(SEVERAL | {"sequence": 1}, "enqueue:mail enqueue:next")],
    "WaitTask": [Case(MAIL | {"task_id": "one"}, "enqueue:mail")],
    "Dequeue": [Case(MAIL, "dequeue:mail")],
    "Consume": [Case({"start": MAIL}, "dequeue:mail")],
    "Ack": [Case(MAIL | {"leases": [LEASE]}, "dequeue:mail")],
    "Nack": [Case(MAIL | {"leases": [LEASE]}, "dequeue:mail"),
             Case(MAIL | {"leases": [LEASE], "snooze": True, "whole_group": True}, "dequeue:mail")],
    "ExtendLease": [Case(MAIL | {"leases": [LEASE]}, "dequeue:mail")],
    "CompleteAndEnqueue": [
        Case(MAIL | {"lease": LEASE, "follow_ups": [MAIL | {"task": {}}, {"queue": "next", "task": {}}]},
             "dequeue:mail enqueue:mail enqueue:next")],
    "Settle": [Case(MAIL | {"parts": [{"ack": {"leases": [LEASE]}}]}, "dequeue:mail"),
               Case(MAIL | {"parts": [{"complete": {"lease": LEASE, "follow_ups": [{"queue": "next", "task": {}}]}}]},
                    "dequeue:mail enqueue:next")],
    "Revoke": [Case({"scope": "mail", "keys": ["one"]}, "revoke:mail")],
    "CheckRevoked": [Case(MAIL | {"scope": "other", "tasks": [{"task_id": "one", "key": "one"}]}, "dequeue:mail")],
    "ListQueues": [Case({}, "monitor:*")],
    "GetQueueStats": [Case(MAIL, "monitor:mail")],
    "GetTask": [Case(MAIL | {"task_id": "one"}, "admin:mail")],
    "ListTasks": [Case(MAIL, "admin:mail")],
    "GetTaskStatus": [Case(MAIL | {"task_id": "one"}, "status:mail")],
    "ListCauses": [Case(MAIL, "admin:mail")],
    "ListFailures": [Case({}, "admin:mail")],
    "FindTask": [Case({"task_id": "one"}, "admin:mail")],
    "RerunTask": [Case(MAIL | {"task_id": "none"}, "admin:mail", True, Code.NOT_FOUND)],
    "EraseTasks": [Case(CHOSEN, "admin:mail", True)],
    "ListGroups": [Case(MAIL | {"group": "ana"}, "admin:mail"),
                   Case({"queue": "-", "group": "ana", "all_queues": True}, "admin:mail")],
    "UpdateGroup": [Case(MAIL | {"group": "ana", "settings": {"paused": True}}, "admin:mail", True)],
    "CreateQueue": [Case(MAIL | {"settings": {"max_attempts": 77}}, "admin:mail", True, Code.ALREADY_EXISTS)],
    "UpdateQueue": [Case(MAIL | {"settings": {"max_attempts": 5}, "update_mask": "maxAttempts"}, "admin:mail", True)],
    "PauseQueue": [Case(MAIL | {"deliveries": True}, "admin:mail", True)],
    "ResumeQueue": [Case(MAIL | {"deliveries": True}, "admin:mail", True)],
    "PurgeQueue": [Case(MAIL, "admin:mail", True)],
    "DeleteQueue": [Case(MAIL | {"force": True}, "admin:mail", True)],
    "CancelTasks": [Case(CHOSEN, "admin:mail", True),
                    Case(MAIL | {"selection": {"filter": {}, "dry_run": True}}, "admin:mail")],
    "ReleaseTasks": [Case(CHOSEN, "admin:mail", True)],
    "RunTasks": [Case(CHOSEN, "admin:mail", True)],
    "RedriveTasks": [Case(MAIL | {"max_tasks": 1}, "admin:mail", True),
                     Case(MAIL | {"max_tasks": 1, "dry_run": True}, "admin:mail"),
                     Case(MAIL | {"max_tasks": 1, "to_queue": "next"}, "admin:mail enqueue:next", True)],
    "CreateSchedule": [Case(SCHEDULE, "admin:mail", True), Case(SCHEDULE | {"replace": True}, "admin:mail", True)],
    "ListSchedules": [Case({}, "admin:mail")],
    "PauseSchedule": [Case(NIGHT, "admin:mail", True)],
    "ResumeSchedule": [Case(NIGHT, "admin:mail", True)],
    "RunSchedule": [Case(NIGHT, "admin:mail", True)],
    "DeleteSchedule": [Case(NIGHT, "admin:mail", True)],
    "OpenSet": [Case(ALBUM | MAIL, "enqueue:mail"),
                Case({"name": "page", "queue": "other", "task": {"set": "absent"}}, "enqueue:other", False,
                     Code.FAILED_PRECONDITION)],
    "CloseSet": [Case(ALBUM, "enqueue:mail")],
    "GetSet": [Case(ALBUM, "enqueue:mail"), Case(ALBUM | {"wait": "0.001s"}, "enqueue:mail")],
    "ListSets": [Case({}, "enqueue:mail")],
    "DeleteSet": [Case(ALBUM, "enqueue:mail", True)],
    "ListSetMembers": [Case(ALBUM, "enqueue:mail")],
    "CancelSetMembers": [Case(ALBUM, "admin:mail", True)],
    "RedriveSetMembers": [Case(ALBUM, "admin:mail", True)],
    "ListWorkers": [Case({}, "monitor:*"), Case(MAIL, "monitor:mail")],
    "Publish": [Case({"channel": "mail", "messages": [{}]}, "broadcast:mail")],
    "Listen": [Case({"channel": "mail"}, "listen:mail")],
    "GetClusterStatus": [Case({}, "")],
    "GetHealth": [Case({}, "monitor:*")],
    "WatchEvents": [Case({"recent": 1, "recent_only": True}, "monitor:*")],
    "TransferLeadership": [Case({"node_id": 9}, "admin:*", True, Code.NOT_FOUND)],
    "ReplaceMember": [Case({"node_id": 9}, "admin:*", True, Code.NOT_FOUND)],
    "AddMember": [Case({"node_id": 9}, "admin:*", True, Code.NOT_FOUND)],
    "IntroduceNode": [Case({"node_id": 9, "address": "127.0.0.1:1"}, "admin:*", True, Code.FAILED_PRECONDITION)],
    "RemoveMember": [Case({"node_id": 9}, "admin:*", True)],
    "CatchUpClock": [Case({}, "admin:*", True)],
    "VerifyReplicas": [Case({}, "admin:*", True)],
    "CreateSnapshot": [Case({}, "admin:*", True)],
}
ONLY_GRPC = {"EnqueueStream", "Consume", "CreateSnapshot", "Publish", "Listen"}
# Other fields go into the query.
BODIES = {"Enqueue": "task", "UpdateQueue": "settings", "UpdateGroup": "settings", "CreateSchedule": "schedule"}

# A caller's name lists its permissions.
ROOT = "enqueue:* dequeue:* admin:* broadcast:* listen:* revoke:*"
CALLERS = [f"{right}:{queue}" for right in ("enqueue", "dequeue", "status", "admin", "broadcast", "listen", "revoke")
           for queue in ("mail", "other", "*")]
CALLERS += ["monitor:*", "dequeue:mail enqueue:mail", "dequeue:mail enqueue:next", "admin:mail enqueue:next",
            "dequeue:mail enqueue:mail enqueue:next", "enqueue:* dequeue:other admin:other", ROOT,
            "enqueue:other status:other", "enqueue:other status:mail"]
STRANGERS = [None, "not in the file"]

MODULES = [importlib.import_module(f"fila.v1.{path.stem}_pb2") for path in sorted(TOP.glob("protos/fila/v1/*.proto"))]
MESSAGES = {name: getattr(module, name) for module in MODULES for name in module.DESCRIPTOR.message_types_by_name}
METHODS = {method.name: method for module in MODULES for service in module.DESCRIPTOR.services_by_name.values()
           for method in service.methods}


def name_of(caller):
    return re.sub(r"\W", "-", caller.replace("*", "all"))


def token_of(caller):
    return "token-" + hashlib.sha256(caller.encode()).hexdigest()


def auth_entry(caller):
    queues = collections.defaultdict(list)
    for permission, queue in (grant.split(":") for grant in caller.split()):
        queues[permission].append(queue)
    rights = {name: name == "monitor" or value for name, value in queues.items()}
    return entry_of(name_of(caller), token_of(caller), **rights)


def has(caller, need):
    permission, queue = need.split(":")
    enough = {need, f"{permission}:*"}
    if permission in ("monitor", "status"):
        enough |= {f"admin:{queue}", "admin:*"}
    return bool(enough & set(caller.split()))


def code_of(name, response):
    """Some methods end with OK, and refuse in their response."""
    if name == "EnqueueStream" and response.results:
        return CODES[response.results[0].result.error.code]
    if name in ("EnqueueBatch", "Settle"):
        return CODES[max(result.error.code for result in response.results)]
    lists = {"ListSchedules": "schedules", "ListSets": "sets", "ListFailures": "failures", "FindTask": "tasks",
             "ListGroups": "groups"}
    hidden = name in lists and not getattr(response, lists[name])
    return Code.PERMISSION_DENIED if hidden else Code.OK


class Permissions(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster((1,)).guard(token_of(ROOT), *map(auth_entry, CALLERS)))
        cls.channel = cls.enterClassContext(grpc.insecure_channel(cls.cluster.address(1)))
        paths = json.loads(cls.send("GET", "/v1/openapi.json", None, ROOT)[1])["paths"]
        cls.routes = {re.split(r"[._]", operation["operationId"])[-1]: (verb.upper(), path)
                      for path, verbs in paths.items() for verb, operation in verbs.items()}

    @classmethod
    def send(cls, verb, target, body, caller):
        return http(cls.cluster.url(1) + target, body, method=verb, token=caller and token_of(caller),
                    headers={"Content-Type": "application/json"})

    def over_http(self, name, request, caller):
        verb, path = self.routes[name]
        query = {field: value for field, value in request.items() if f"{{{field}}}" not in path}
        body = None
        if name in BODIES:
            body = json.dumps(query.pop(BODIES[name]))
        elif verb == "POST":
            body, query = json.dumps(query), {}
        text = urllib.parse.urlencode({field: "true" if value is True else value for field, value in query.items()})
        status, answer = self.send(verb, f"{path.format(**request)}?{text}", body, caller)
        if status != 200:
            return CODES[json.loads(answer)["code"]]
        if name == "WatchEvents":  # server-sent events
            return Code.OK
        if name in ("EnqueueBatch", "Settle"):  # the details of their errors have types that the stubs don't know
            return CODES[max((result.get("error") or {"code": 0})["code"] for result in json.loads(answer)["results"])]
        return code_of(name, json_format.Parse(answer, MESSAGES[METHODS[name].output_type.name]()))

    def over_grpc(self, name, request, caller):
        """On the wire, every call is two streams."""
        method = METHODS[name]
        call = self.channel.stream_stream(f"/{method.containing_service.full_name}/{name}",
                                          response_deserializer=MESSAGES[method.output_type.name].FromString)
        message = json_format.ParseDict(request, MESSAGES[method.input_type.name]())
        metadata = [("authorization", f"Bearer {token_of(caller)}")] if caller else []
        try:
            stream = call(iter([message.SerializeToString()]), PATIENCE_SECONDS, metadata)
            responses = [next(stream)] if name == "Listen" else list(stream)  # that one never ends
        except grpc.RpcError as error:
            return error.code()
        return code_of(name, responses[0] if responses else None)

    def prepare(self):
        """Puts back what an admitted call may have deleted."""
        again = TASK | {"request_id": uuid.uuid4().hex}
        self.assertEqual(self.over_grpc("Enqueue", MAIL | {"task": again}, ROOT), Code.OK)
        for name in ("CreateSchedule", "OpenSet", "UpdateGroup"):
            self.assertEqual(self.over_grpc(name, CASES[name][0].request, ROOT), Code.OK, name)

    def fail_a_task(self):
        """So that ListFailures has something to hide."""
        self.cluster.fila("enqueue", "--queue", "mail", "fails")
        self.cluster.run("work", "--queue", "mail", "--count", "1", "--exec", "false")

    def cases(self, call):
        names = METHODS.keys() - (ONLY_GRPC if call == self.over_http else set())
        return [(name, case) for name in sorted(names) for case in CASES[name]]

    def check_every_caller(self, call):
        wrong = []
        self.prepare()
        for name, case in self.cases(call):
            if name == "ListFailures":
                self.fail_a_task()
            for caller in STRANGERS + CALLERS:
                admitted = caller in CALLERS and all(has(caller, need) for need in case.needs.split())
                refusal = Code.PERMISSION_DENIED if caller in CALLERS else Code.UNAUTHENTICATED
                expected = case.end if admitted else refusal
                if (code := call(name, case.request, caller)) != expected:
                    wrong.append(f"{name} {case.request} by {caller}: {code.name}, not {expected.name}")
                if code != refusal:
                    self.prepare()
        self.assertEqual(wrong, [])

    def test_every_method_has_a_case_and_a_route(self):
        declared = {name for path in TOP.glob("protos/fila/v1/*.proto")
                    for name in re.findall(r"^\s*rpc\s+(\w+)", path.read_text(), re.MULTILINE)}
        self.assertEqual(declared, set(METHODS))
        self.assertEqual(declared, set(CASES))
        self.assertEqual(declared - ONLY_GRPC, set(self.routes))

    def test_grpc_admits_only_callers_with_the_permission(self):
        self.check_every_caller(self.over_grpc)

    def test_http_admits_only_callers_with_the_permission(self):
        self.check_every_caller(self.over_http)

    def test_every_page_admits_only_its_callers(self):
        """A 404 lists all pages. Those that are not named here need `monitor`."""
        pages = self.send("GET", "/absent", None, None)[1].split(":")[1].split()
        self.assertLessEqual({"/metrics", "/web/state", "/healthz", "/app.js"}, set(pages))
        for page in set(pages) - {"/v1/"}:
            if re.fullmatch(r"/|/healthz|/readyz|/v1/openapi\.json|(/\w+)+\.(js|css|svg)", page):
                self.assertEqual(self.send("GET", page, None, None)[0], 200, page)
                continue
            for caller in STRANGERS + CALLERS:
                expected = 401 if caller in STRANGERS else 200 if has(caller, "monitor:*") else 403
                self.assertEqual(self.send("GET", page, None, caller)[0], expected, f"{page} by {caller}")
            self.assertEqual(self.send("POST", page, "", None)[0], 405, page)

    def test_only_callers_with_some_queue_learn_that_a_name_is_free(self):
        for name in ("PauseSchedule", "ResumeSchedule", "RunSchedule", "DeleteSchedule", "GetSet", "CloseSet",
                     "DeleteSet", "ListSetMembers", "CancelSetMembers", "RedriveSetMembers"):
            some = CASES[name][0].needs.replace("mail", "other")
            for call in (self.over_grpc, self.over_http):
                self.assertEqual(call(name, {"name": "absent"}, some), Code.NOT_FOUND, name)
                self.assertEqual(call(name, {"name": "absent"}, "dequeue:*"), Code.PERMISSION_DENIED, name)

    def test_a_stream_without_messages_is_refused_only_to_a_worker_without_queues(self):
        def end_of(name, caller):
            call = self.channel.stream_stream(f"/fila.v1.QueueService/{name}")
            return call(iter([]), PATIENCE_SECONDS, [("authorization", f"Bearer {token_of(caller)}")]).code()
        self.assertEqual(end_of("Consume", "dequeue:other"), Code.OK)
        self.assertEqual(end_of("Consume", "enqueue:*"), Code.PERMISSION_DENIED)
        self.assertEqual(end_of("EnqueueStream", "enqueue:other"), Code.OK)
        self.assertEqual(end_of("EnqueueStream", "dequeue:*"), Code.OK)

    def test_a_schedule_of_another_queue_cannot_be_replaced(self):
        self.prepare()
        request = {"schedule": SCHEDULE["schedule"] | {"queue": "other"}, "replace": True}
        for call in (self.over_grpc, self.over_http):
            self.assertEqual(call("CreateSchedule", request, "admin:other"), Code.PERMISSION_DENIED)

    def call(self, path, caller, body=None):
        status, answer = self.send("GET" if body is None else "POST", f"/v1/{path}", body, caller)
        return status, json.loads(answer)

    def test_a_member_in_a_forbidden_queue_fails_the_calls_for_members(self) -> None:
        self.call("sets", ROOT, {"name": "across", "queue": "mail", "task": {}})
        for task_id in "dead", "pending":
            self.call("queues/beyond/tasks", ROOT, {"task_id": task_id, "set": "across"})
        [task] = self.call("queues/beyond/tasks:dequeue", ROOT, {})[1]["tasks"]
        lease = {"task_id": "dead", "lease_token": task["lease_token"]}
        self.call("queues/beyond/tasks:nack", ROOT, {"leases": [lease], "reject": True})
        for name in "ListSetMembers", "CancelSetMembers", "RedriveSetMembers":
            for call in self.over_grpc, self.over_http:
                self.assertEqual(call(name, {"name": "across"}, CASES[name][0].needs), Code.PERMISSION_DENIED, name)
        self.assertNotIn("beyond", str(self.call("sets/across/members", "enqueue:mail")))
        members = self.call("sets/across/members", "enqueue:*")[1]["members"]
        self.assertEqual([one["state"] for one in members], ["SET_MEMBER_STATE_DEAD", "SET_MEMBER_STATE_PENDING"])
        self.assertEqual(self.call("sets/across/members:cancel", "admin:*", {})[1]["cancelled"], "1")
        self.assertEqual(self.call("sets/across/members:redrive", "admin:*", {})[1]["redriven"], "1")
        self.assertEqual(self.over_grpc("DeleteSet", {"name": "across"}, ROOT), Code.OK)

    def test_page_tokens_name_only_what_the_caller_may_see(self):
        for kind, caller in (("sets", "enqueue:mail"), ("schedules", "admin:mail")):
            names = {f"page-{number:04}": "mail" if number in (0, 1, 1100) else "apart" for number in range(1103)}
            for name, queue in names.items():
                fields = {"name": name, "queue": queue} | ({"every": "86400s"} if kind == "schedules" else {})
                self.assertEqual(self.over_grpc(*(("OpenSet", fields) if kind == "sets" else
                                                  ("CreateSchedule", {"schedule": fields})), ROOT), Code.OK)
            pages, token = [], "page"
            while token:
                page = self.call(f"{kind}?page_size=1&page_token={token}", caller)[1]
                token = page["next_page_token"]
                pages.append(([item.get("schedule", item)["name"] for item in page[kind]], token))
            self.assertEqual(pages, [(["page-0000"], "page-0001"), (["page-0001"], "page-1100"), (["page-1100"], "")])

    def test_only_status_and_admin_reach_the_history_and_status_shows_no_content(self):
        self.call("queues", ROOT, {"queue": "other", "settings": {"keep_done": "3600s", "dedup_window": "1s"}})
        self.call("queues/other/tasks", ROOT, {"task_id": "kept", "payload_text": "hidden", "headers": {"a": "hidden"}})
        for action, fields, result in (("nack", {"stack_trace": "hidden", "delay": "0s"}, {}),
                                       ("ack", {}, {"result_text": "42"})):
            [task] = self.call("queues/other/tasks:dequeue", ROOT, {"worker_id": "hidden"})[1]["tasks"]
            lease = {"task_id": "kept", "lease_token": task["lease_token"]} | result
            self.call(f"queues/other/tasks:{action}", ROOT, {"leases": [lease]} | fields)
        wait_until("waiting for it needs the dedup window",
                   lambda: self.call("queues/other/tasks:wait", "enqueue:other", {"task_id": "kept"})[0] == 404)
        status = self.call("queues/other/statuses/kept?payloads=text", "status:other")[1]
        self.assertEqual((status["state"], status["result_text"]), ("TASK_STATE_ACKED", "42"))
        self.assertNotIn("hidden", json.dumps(status))
        for caller, result in (ROOT, "42"), ("enqueue:other status:other", "42"), ("enqueue:other status:mail", None):
            waited = self.call("queues/other/tasks:wait?payloads=text", caller, {"task_id": "kept"})[1]
            self.assertEqual(waited.get("result_text"), result, caller)

    def test_changes_and_backups_are_logged_without_secrets(self):
        log = self.cluster.folder / "1.log"
        for call in (self.over_grpc, self.over_http):
            for name, case in self.cases(call):
                self.prepare()
                before = log.stat().st_size
                call(name, case.request, "enqueue:other")
                call(name, case.request, ROOT)
                lines = re.findall(r" audit (.*)", log.read_bytes()[before:].decode())
                self.assertEqual(len(lines), int(case.audited), f"{name} {call.__name__}: {lines}")
                queue = "*" if case.needs == "admin:*" else "mail"
                for line in lines:
                    self.assertRegex(line, rf'^method={name} caller="{name_of(ROOT)}" address="127\.0\.0\.1" '
                                           rf'queue="{re.escape(queue)}"( |$)')
        self.assertNotRegex(log.read_text(), "token-[0-9a-f]|secret|" + TASK["payload"])


if __name__ == "__main__":
    main()

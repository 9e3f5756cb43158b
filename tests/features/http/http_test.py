#!/usr/bin/python3
"""Uses a node's HTTP port as real clients and proxies do."""

import concurrent.futures
import contextlib
import email.utils
import gzip
import json
import pathlib
import re
import signal
import socket
import sys
import time
import urllib.parse
import urllib.request

import grpc

sys.path.append(f"{sys.path[0]}/../..")

from harness import free_ports, http, named, need, output_of, run, wait_until
from harness.cluster import Cluster, caller
from harness.nginx import nginx
from harness.tls import TlsNode

SILENCE_SECONDS_MAX = 20  # less than a node leaves an idle connection open
BROWSER = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64) Firefox/128.0"}
CHUNKED = b"POST /v1/queues/chunks/tasks HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"

# Both stream the body, so it goes in chunks, and let their URL library write the query.
NODE_CLIENT = """
const url = process.argv[1];
const add = require("http").request(url, {method: "POST"}, async (answer) => {
  answer.resume();
  const query = new URLSearchParams({"filter.group": "a b+c", with_payload: true, payloads: "json"});
  console.log((await (await fetch(`${url}?${query}`)).json()).tasks[0].payload_json.from);
});
add.write('{"group":"a b+c",');
add.end('"payload_json":{"from":"node"}}');
"""
GO_CLIENT = """package main
import ("io"; "net/http"; "net/url"; "os"; "strings")
func main() {
    body := io.MultiReader(strings.NewReader(`{"group":"a b+c","payload_text":"from go"}`))
    if _, err := http.Post(os.Args[1], "application/json", body); err != nil { panic(err) }
    query := url.Values{"filter.group": {"a b+c"}, "with_payload": {"true"}, "payloads": {"text"}}
    answer, err := http.Get(os.Args[1] + "?" + query.Encode())
    if err != nil { panic(err) }
    io.Copy(os.Stdout, answer.Body)
}
"""


def ask(node, path, body=None, headers=None, method=None):
    """Returns the status and the text of the answer. Paths without a slash in front are below /v1/queues/."""
    return http(node.url(1) + (path if path[0] == "/" else f"/v1/queues/{path}"), body, method=method, headers=headers)


def call(node, path, body=None):
    status, text = ask(node, path, body)
    assert status == 200, (path, body, text)
    return json.loads(text)


def refused(node, path, body, cause):
    status, text = ask(node, path, body)
    assert status == 400 and cause in json.loads(text)["message"], (path, body, status, text)


def exchange(node, request):
    """Sends these bytes, and returns all that comes back until the node closes the connection."""
    with socket.create_connection(("127.0.0.1", node.http_port(1)), SILENCE_SECONDS_MAX) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read().decode()


def nothing_selects_more_than_was_meant(node):
    call(node, "few/tasks:batch", '{"tasks":[{"group":"a"},{"group":"b"},{"group":null,"headers":null}]}')
    for chosen, cause in (
            ('"states":[null]', "filter.states[0] must be one of TASK_STATE_READY"),
            ('"states":[[]]', "filter.states[0] must be"), ('"states":{}', "filter.states[0] must be"),
            ('"states":["ready"]', "one of TASK_STATE_READY"), ('"states":[99]', "one of TASK_STATE_READY"),
            ('"states":["TASK_STATE_UNSPECIFIED"]', "states"),
            ('"headers":{"a":null}', "filter.headers must have text"), ('"headers":[]', "filter.headers must be"),
            ('"headers":{"a":"1","a":"2"}', "twice"), ('"group":"a","group":""', "filter.group is given twice"),
            ('"worker_id":"a","workerId":""', "twice"), ('"group":[]', "filter.group must be text"),
            ('"gruop":null', '"gruop" is no field; there are: states'), ('"group":null', "filter.group is null"),
            ('"states":null', "filter.states is null"), ('"group":""', "filter.group is empty"),
            ('"worker_id":""', "filter.worker_id is empty"), ('"states":[]', "filter.states is empty"),
            ('"headers":{}', "filter.headers is empty")):
        refused(node, "few/tasks:cancel", '{"selection":{"filter":{%s}}}' % chosen, cause)
    for body, cause in (('{"task_ids":[null]}', "task_ids[0] must be text, not null"), ("[]", "JSON object"),
                        ('{"task_ids":[[]]}', "task_ids[0]"), ('{"task_ids":null}', "task_ids is null"),
                        ("null", "JSON object"), ('{}\0{"task_ids":["a"]}', "not valid JSON")):
        refused(node, "few/tasks:redrive", body, cause)
    group_a = '{"selection":{"task_ids":null,"filter":{"group":"a","group":"a","states":null}}}'
    refused(node, "few/tasks:cancel?selection.filter.group=b", group_a, "filter.group is given twice")
    refused(node, "few/tasks?filter.group=a&filter.group=", None, "twice")
    refused(node, "few/tasks?group=a", None, "there are: queue, filter")
    assert call(node, "few")["ready"] == "3"
    assert call(node, "few/tasks:cancel?selection.dry_run=true", group_a)["cancelled"] == "1"
    for everything in ("", '"states":[],"headers":{},"worker_id":"","group":""'):
        body = '{"selection":{"dry_run":true,"filter":{%s}}}' % everything
        assert call(node, "few/tasks:cancel", body)["cancelled"] == "3"
    assert len(call(node, "few/tasks?filter.group=")["tasks"]) == 3
    assert call(node, "few")["ready"] == "3"


def an_error_names_the_field_and_its_form(node):
    for body, cause in (
            ('{"delay":5}', "delay must be a duration in seconds"), ('{"ttl":"5m"}', "ttl must be a duration"),
            ('{"deliver_at":"tomorrow"}', "deliver_at must be a time such as"),
            ('{"task_id":7}', "task_id must be text"),
            ('{"priority":-1}', "priority must be a whole number"), ('{"priority":1.5}', "priority must be a whole"),
            ('{"priority":"high"}', "priority must be a whole"), ('{"priority":true}', "priority must be a whole"),
            ('{"payload":"hello, you"}', "payload must be text in base64"), ('{"payload":{}}', "_json"),
            ('{"payload_text":{}}', "payload_text must be text"), ('{"payload":"YQ==","payload_text":"b"}', "twice"),
            ('{"delay":"1s","deliver_at":"2030-01-01T00:00:00Z"}', "deliver_at and delay"),
            ("{}".encode("utf-16"), "UTF-16"), ("{}".encode("utf-16-le"), "UTF-16")):
        refused(node, "forms/tasks", body, cause)
    refused(node, "forms/tasks?with_payload", None, "with_payload must be true or false")
    refused(node, "forms/tasks?payloads=xml", None, "base64, text, json")
    assert ask(node, "forms/tasks", gzip.compress(b"{}"), {"Content-Encoding": "gzip"})[0] == 415
    call(node, "forms/tasks", "\ufeff{}\r\n")


def a_plus_is_a_space_only_in_text(node):
    for group in ("a b", "a+b"):
        call(node, "plus/tasks", json.dumps({"task_id": group, "group": group, "headers": {group: group}}))
    for query, found in (("group=a+b", "a b"), ("group=a%2Bb", "a+b"), ("headers.a+b=a+b", "a b")):
        assert [row["task"]["task_id"] for row in call(node, f"plus/tasks?filter.{query}")["tasks"]] == [found]
    assert call(node, "plus/tasks/a+b")["task"]["group"] == "a+b"
    day = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 2 * 86400))
    call(node, f"plus/tasks?task.deliver_at={day}T07:30:00+01:00", '{"task_id":"late"}')
    assert call(node, "plus/tasks/late")["task"]["due_time"].startswith(f"{day}T06:")


def payloads_can_be_text_or_json(node):
    exact = '{"2":12345678901234567890123,"1":[1.10,-0,null],"1":"é"}'
    call(node, "plain/tasks:batch", '{"tasks":[{"task_id":"j","payload_json":%s,"headers":{"payload":"YQ=="}},'
         '{"task_id":"t","payload_text":"é\\n"},{"task_id":"b","payload":"/w=="}]}' % exact)
    assert call(node, "plain/tasks/j?payloads=text")["payload_text"] == exact
    assert f'"payload_json":{exact},' in ask(node, "plain/tasks/j?payloads=json")[1]
    assert {key: value for key, value in call(node, "plain/tasks/t").items() if "payload" in key} == {"payload": "w6kK"}
    first, second, third = call(node, "plain/tasks:dequeue?payloads=json", '{"max_tasks":3}')["tasks"]
    assert first["headers"] == {"payload": "YQ=="} and "payload" not in first
    assert (second["payload_text"], third["payload"]) == ("é\n", "/w==")
    deep = json.loads("[" * 50 + "]" * 50)
    call(node, "plain/tasks:ack",
         json.dumps({"leases": [{"task_id": "j", "lease_token": first["lease_token"], "result_json": deep}]}))
    assert call(node, "plain/tasks:wait?payloads=json", '{"task_id":"j"}')["result_json"] == deep


def chunked_bodies_are_read_within_limits(node):
    twice = exchange(node, CHUNKED + b"\r\n1;a=b\r\n{\r\n1\r\n}\r\n0\r\nDigest: x\r\n\r\n\r\n" +
                     CHUNKED + b"Expect: 100-continue\r\nConnection: close\r\n\r\n2\r\n{}\r\n0\r\n\r\n")
    assert (twice.count(" 200 OK"), twice.count(" 100 Continue")) == (2, 1), twice
    for status, rest in ((413, b"\r\nffffffff\r\n"), (413, b"\r\n" + (b"100000\r\n" + b" " * 2**20 + b"\r\n") * 13),
                         (400, b"\r\nzz\r\n"), (400, b"\r\n1;" + b"a" * 100_000),
                         (400, b"\r\n0\r\nA: " + b"a" * 100_000 + b"\r\n\r\n"), (400, b"Content-Length: 2\r\n\r\n{}")):
        assert exchange(node, CHUNKED + rest).startswith(f"HTTP/1.1 {status}"), rest[:40]
    for status, old, new in ((501, b"chunked", b"gzip, chunked"), (400, b"chunked", b"chunked, identity"),
                             (400, b"chunked", b"xchunked"), (400, b"1.1", b"1.0"), (400, b"a\r", b"a\r\nHost: b\r")):
        assert exchange(node, CHUNKED.replace(old, new) + b"\r\n2\r\n{}\r\n0\r\n\r\n")[9:12] == str(status), new
    assert call(node, "chunks")["ready"] == "2"


def head_is_get_without_the_body(node):
    for target in ("/v1/cluster", "http://a:1/v1/cluster?", "/v1/cluster/events", "/v1/cluster/events?recent=1", "/"):
        answer = exchange(node, f"HEAD {target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".encode())
        assert answer.startswith("HTTP/1.1 200") and answer.split("\r\n\r\n")[1] == "", answer
        date = email.utils.parsedate_to_datetime(answer.split("Date: ")[1].split("\r")[0])
        assert abs(date.timestamp() - time.time()) < 600, answer


def node_go_and_curl_add_and_find_tasks(node):
    url = f"{node.url(1)}/v1/queues/%s/tasks"
    assert "receipt" in output_of(need("curl"), "-s", "-H", "Transfer-Encoding: chunked", "-H", "Expect: 100-continue",
                                  "-d", "{}", url % "curl")
    assert output_of(need("node"), "-e", NODE_CLIENT, url % "node") == "node\n"
    source = node.folder / "main.go"
    source.write_text(GO_CLIENT)
    assert '"payload_text":"from go"' in output_of(need("go"), "run", source, url % "go", seconds=300)


def a_quiet_event_stream_passes_nginx(_):
    with Cluster((1,)) as node, nginx(node.url(1), "proxy_read_timeout 19s;") as proxy:
        with urllib.request.urlopen(f"{proxy}/v1/cluster/events?logged_only=true&recent=1", timeout=30) as events:
            assert events.readline().startswith(b"data: ")
        with urllib.request.urlopen(f"{proxy}/v1/cluster/events?logged_only=true", timeout=30) as events:
            seen = b""
            while not seen.endswith(b":\n\n" * 2):  # quiet for longer than nginx waits
                line = events.readline()
                assert line and len(seen) < 10_000, seen
                seen += line


def a_wait_outlasts_the_request_timeout(_):
    def seconds_for(path, body):
        start = time.monotonic()
        call(node, path, body)
        return time.monotonic() - start

    with Cluster((1,), ("--request_timeout", "2s")) as node, concurrent.futures.ThreadPoolExecutor() as pool:
        call(node, "busy/tasks", '{"task_id":"one"}')
        took = list(pool.map(seconds_for, ("empty/tasks:dequeue", "busy/tasks:wait"),
                             ('{"wait":"5s"}', '{"task_id":"one","wait":"5s"}')))
        assert min(took) > 4.9, took


def a_request_without_a_token_needs_a_name_of_the_node(node):
    # This node has no auth file, so a token proves nothing.
    for sign in ({}, BROWSER, {"Origin": "http://other.example"}, {"Authorization": "Bearer any"}):
        for host in ("other.example", "other.example.:80", "127.0.0.1.other.example", "a.fila.example",
                     "fila.svc.example", "other.xn--p1ai", "other.example.."):
            for path in ("/", "/metrics", "/v1/cluster"):
                status, text = ask(node, path, headers=sign | {"Host": host})
                assert status == 403 and "http_allowed_hosts" in text, (sign, host, path, text)
    for host in ("10.1.2.3:80", "[::1]:80", "[::ffff:10.1.2.3]", "LOCALHOST.", "node1:80", "Fila.Example.:443",
                 socket.gethostname(), "node1.shop_default", "host.docker.internal:8080", "fila.team-a",
                 "fila.shop.svc:8080", "fila.shop.svc.cluster.local."):
        assert ask(node, "/v1/cluster", headers=BROWSER | {"Host": host})[0] == 200, host
    for path in ("/healthz", "/readyz"):
        assert ask(node, path, headers={"Host": "other.example"})[0] == 200, path
    assert " 403 " in exchange(node, b"GET http://other.example/ HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert "http_allowed_hosts" in node.log(1)


def a_pod_takes_the_short_names_of_its_services(_):
    with Cluster((1,), ("--http_advertise", "fila-1.fila-nodes.shop.svc:8080")) as node:
        statuses = {host: ask(node, "/v1/cluster", headers={"Host": host})[0]
                    for host in ("fila.shop:8080", "fila-nodes.shop", "fila-1.fila-nodes.shop", "other.shop")}
        assert list(statuses.values()) == [200, 200, 200, 403], statuses


def only_a_token_allows_any_name(_):
    known, anonymous = caller("a", "key", admin=["*"]), '[[caller]]\nname = "anonymous"\nadmin = ["*"]\n'
    # Without an anonymous caller, the page must load under any name, to ask for the token.
    for callers, of_the_page, without_token in ((known,), 200, 401), ((known, anonymous), 403, 403):
        with Cluster((1,)).guard("key", *callers) as node:
            statuses = [ask(node, "/v1/cluster", headers={"Host": "other.example"} | token)[0]
                        for token in ({"Authorization": "Bearer key"}, {"Authorization": "Bearer guess"}, {})]
            assert statuses == [200, 401, without_token], statuses
            assert ask(node, "/", headers={"Host": "other.example"})[0] == of_the_page


def a_page_that_leaves_cannot_post_to_the_legacy_port(_):
    def line(payload):
        fields = {"type": "enqueue", "source": 1, "target": None, "lamport_ts": 1, "payload": {"payload": payload}}
        return json.dumps(fields) + "\n"

    port = free_ports(1)
    with Cluster((1,), ("--json_port", port)) as node:
        node.kill(1, signal.SIGSTOP)  # so the clients have left before the node can refuse their first lines
        of_pages = [first + line("of a page") for first in ("POST / HTTP/1.1\r\nHost: a\r\n\r\n\n", "\0\3\0\n")]
        for text in *of_pages, *(first + line("of a producer") for first in ("{}\n", "\n", "hello\n")):
            with socket.create_connection(("127.0.0.1", port)) as connection:
                connection.sendall(text.encode())
        node.kill(1, signal.SIGCONT)
        wait_until("the producers' tasks are added",
                   lambda: node.run("task", "list", "--json", "--payload").stdout.count("of a producer") == 3)
        assert len(node.task_ids("default")) == 3


def a_page_cannot_post_to_the_grpc_port(node):
    def codes_of(channel):
        with channel:
            status = channel.unary_unary("/fila.v1.ClusterService/GetClusterStatus")
            return [status.future(b"", metadata=metadata).code().name
                    for metadata in ([], [("origin", "https://other.example")])]

    direct = [("grpc.enable_http_proxy", 0)]
    # Without TLS, no browser speaks HTTP/2.
    assert codes_of(grpc.insecure_channel(node.address(1), direct)) == ["OK", "OK"]
    with TlsNode() as secure:
        certificate, key = (path.read_bytes() for path in secure.authority.issue())
        credentials = grpc.ssl_channel_credentials(secure.authority.pem().encode(), key, certificate)
        assert codes_of(grpc.secure_channel(secure.address(1), credentials, direct)) == ["OK", "UNAUTHENTICATED"]


def the_description_agrees_with_the_node(node):
    description = call(node, "/v1/openapi.json")
    call(node, "described/tasks", "{}")
    call(node, "/v1/schedules", '{"name":"described","every":"3600s","queue":"described","task":{}}')
    for path, operations in description["paths"].items():
        for method, operation in operations.items():
            if "requestBody" in operation and path != "/v1/cluster:transfer":
                filled = path.format(queue="described", name="described", group="described", scope="described")
                status, text = ask(node, filled, "", method=method.upper())
                assert operation["requestBody"]["required"] == (status == 400), (path, text)
    listing = {one["name"]: one for one in description["paths"]["/v1/queues/{queue}/tasks"]["get"]["parameters"]}
    call(node, "described/tasks?" + urllib.parse.urlencode(listing["filter.headers"]["example"]))
    assert "text" in listing["payloads"]["schema"]["enum"]
    assert {"payload_text", "payload_json"} < description["components"]["schemas"]["NewTask"]["properties"].keys()


def a_duration_can_have_any_number_of_digits(node):
    call(node, "digits/tasks", "{}")
    for given, kept in (("0.30000000000000004s", "0.300s"), ("1.9999999999999998s", "2s"), ("1e-7s", "0.000001s"),
                        ("1.5e+3s", "1500s")):
        text = ask(node, "digits", json.dumps({"retry_delay": given}), method="PATCH")[1]
        assert json.loads(text)["settings"]["retry_delay"] == kept, text
    for wrong in "NaNs", "Infinitys", "undefineds", "s":
        refused(node, "digits/tasks", json.dumps({"delay": wrong}), "delay must be a duration")


def answers_name_the_cluster_and_its_leader_and_another_is_refused(_):
    with Cluster() as cluster:
        cluster.stop(1)
        cluster.start(1, "--http_advertise", "one.example:80")
        urls = ["http://one.example:80", cluster.url(2), cluster.url(3)]
        wait_until("all know all addresses", lambda: all(
            [member["http_url"] for member in cluster.view(each)["members"]] == urls for each in cluster.ids))
        wait_until("node 3 leads", lambda: all(cluster.view(each)["leader_id"] == 3 for each in cluster.ids))
        status = cluster.view(1)
        epoch = status["epoch"]
        answer = exchange(cluster, f"POST /v1/queues/own/tasks HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
                                   f"Fila-Cluster: {status['cluster_id']}\r\nContent-Length: 2\r\n\r\n{{}}".encode())
        for line in "200 OK", f"Fila-Cluster: {status['cluster_id']}", "Fila-Leader-Id: 3", "Fila-Epoch: " + epoch:
            assert f"{line}\r\n" in answer, answer
        code, text = ask(cluster, "own/tasks", "{}", {"Fila-Cluster": "0" * 32})
        assert code == 503 and "WRONG_CLUSTER" in text, text
        assert ask(cluster, "own/tasks", "{}", {"Fila-Cluster": "é"})[0] == 400
        assert call(cluster, "own")["ready"] == "1"


def answers_have_what_the_description_requires(node):
    description = call(node, "/v1/openapi.json")

    def missing(schema, value):
        schema = schema.get("allOf", [schema])[0]
        schema = description["components"]["schemas"].get(schema.get("$ref", "").rpartition("/")[2], schema)
        if isinstance(value, list):
            return [name for item in value for name in missing(schema["items"], item)]
        fields = {name: field for name, field in schema.get("properties", {}).items() if name in value}
        return [name for name in schema.get("required", ()) if name not in value] + [
            name for field in fields for name in missing(fields[field], value[field])]

    lease = {"leases": [{"task_id": "a", "lease_token": "0"}]}
    for path, body in (
            ("queues", {"queue": "required"}), ("queues/{queue}/tasks", {"task_id": "a"}),
            ("queues/{queue}/tasks:batch", {"tasks": [{}, {"priority": 10}]}), ("queues/{queue}/tasks:dequeue", {}),
            ("queues/{queue}/tasks:extend", lease), ("queues/{queue}/tasks:nack", lease | {"reject": True}),
            ("queues/{queue}/tasks:wait", {"task_id": "a"}), ("queues/{queue}/tasks:ack", lease),
            ("sets", {"name": "required", "queue": "required", "task": {}}), ("sets/{name}:close", {}),
            ("schedules", {"name": "required", "every": "3600s", "queue": "required", "task": {}}),
            ("schedules/{name}:run", {}),
            *((path[4:], None) for path, each in description["paths"].items()
              if "get" in each and "{group}" not in path
              and "application/json" in each["get"]["responses"]["200"]["content"])):
        filled = "/v1/" + path.format(queue="required", name="required", task_id="a")
        answer = call(node, filled, None if body is None else json.dumps(body))
        if path.endswith(":dequeue"):
            lease["leases"][0]["lease_token"] = answer["tasks"][0]["lease_token"]
        content = description["paths"][f"/v1/{path}"]["get" if body is None else "post"]["responses"]["200"]["content"]
        assert not missing(content["application/json"]["schema"], answer), (path, answer)
    leased = description["components"]["schemas"]["LeasedTask"]
    assert {"task_id", "lease_token", "enqueue_time"} < set(leased["required"])


def wakeups(pid, names):
    """How often the threads with these names have waited."""
    counts = {}
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # gRPC's threads come and go
            status = dict(re.findall(r"(\w+):\s(.*)", (thread / "status").read_text()))
            counts[status["Name"]] = counts.get(status["Name"], 0) + int(status["voluntary_ctxt_switches"])
    return sum(counts[name] for name in names)


def unused_ports_sleep_through_grpc_calls(_):
    threads, calls = ("http", "http_api", "http_medium", "http_large", "gateway"), 200
    with contextlib.closing(Cluster((1,), ("--json_port", free_ports(1)))) as node:
        node.start(1)
        node.wait_ready()
        node.call("queues/mail/tasks", {})  # before any gRPC connection exists
        before = wakeups(node.processes[1].pid, threads)
        for _ in range(calls):
            node.client.enqueue("mail", "hello")
        woken = wakeups(node.processes[1].pid, threads) - before
        assert woken < calls / 10, woken  # the end of the HTTP call may count
        assert node.call("queues/mail")["ready"] == str(calls + 1)
        node.stop(1)


TESTS = (a_duration_can_have_any_number_of_digits, answers_name_the_cluster_and_its_leader_and_another_is_refused,
         answers_have_what_the_description_requires,
         nothing_selects_more_than_was_meant, an_error_names_the_field_and_its_form, a_plus_is_a_space_only_in_text,
         payloads_can_be_text_or_json, chunked_bodies_are_read_within_limits, head_is_get_without_the_body,
         a_wait_outlasts_the_request_timeout, unused_ports_sleep_through_grpc_calls,
         a_request_without_a_token_needs_a_name_of_the_node, a_pod_takes_the_short_names_of_its_services,
         only_a_token_allows_any_name, a_page_that_leaves_cannot_post_to_the_legacy_port,
         a_page_cannot_post_to_the_grpc_port, the_description_agrees_with_the_node)
WITH_OTHER_PROGRAMS = (a_quiet_event_stream_passes_nginx, node_go_and_curl_add_and_find_tasks)


if __name__ == "__main__":
    with contextlib.closing(Cluster((1,), ("--http_allowed_hosts", "fila.example"))) as shared:
        shared.start(1)
        shared.wait_ready()
        sys.exit(run(named("HttpPrograms", WITH_OTHER_PROGRAMS, shared) | named("Http", TESTS, shared), jobs=3))

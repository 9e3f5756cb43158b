#!/usr/bin/env bash
# A script written against what release aae15b6 added to the HTTP API and the metrics. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "curl.sh:$LINENO: the last answer was ${answer:-}" >&2' ERR

# ask STATUS METHOD PATH [BODY]: sets `answer`.
ask() {
  answer=$(curl -sS --noproxy '*' -m 60 -w '%{http_code}' -X "$2" ${4:+-d "$4"} "$NODE_HTTP$3")
  [[ $answer == *"$1" ]]
  answer=${answer%"$1"}
}
has() { jq -e "$1" <<<"$answer" >/dev/null; }

ask 200 POST /v1/sets '{"name":"web","queue":"web-end","task":{"payload_text":"all done"},"abandon_after":"3600s"}'
has '.set | .state == "SET_STATE_OPEN" and .abandon_after == "3600s"'
ask 409 POST /v1/sets '{"name":"web"}'
has 'any(.details[]; .reason == "SET_DIFFERS")'
ask 200 POST /v1/queues '{"queue":"web","settings":{"max_leased_per_group":1,"time_limit":"900s"}}'
ask 200 POST /v1/queues/web/tasks:batch '{"tasks":[{"task_id":"a","group":"g","set":"web"},{"task_id":"b","group":"g"}]}'
ask 200 POST /v1/sets/web:close '{}'
has '.set | .state == "SET_STATE_CLOSED" and .pending == "1"'
ask 200 POST /v1/queues/web/tasks:dequeue '{"max_tasks":2,"wait":"5s","lease_duration":"600s"}'
has '.tasks | map([.task_id, .set, .time_limit]) == [["a", "web", "900s"]]'
lease=$(jq -c '{leases: [.tasks[0] | {task_id, lease_token}]}' <<<"$answer")
ask 200 POST /v1/queues/web/tasks:extend "$(jq '.leases[0].progress = {done: 3, total: 10, note: "busy"}' <<<"$lease")"
ask 200 GET /v1/queues/web/tasks/a
has '.task.progress | [.done, .total, .note] == ["3", "10", "busy"]'
ask 200 POST /v1/queues/web/tasks:ack "$lease"
ask 200 POST /v1/queues/web/tasks '{"task_id":"a"}'
has '.receipt.first_state == "FIRST_TASK_STATE_DONE"'
ask 200 GET /v1/sets/web
has '.set | .state == "SET_STATE_FINISHED" and .done == "1" and .failed == "0"'
ask 200 POST /v1/queues/web-end/tasks:dequeue '{"wait":"5s"}'
has '.tasks[0] | .payload == "YWxsIGRvbmU=" and .headers["fila-set"] == "web" and .headers["fila-set-done"] == "1"'
ask 200 GET '/v1/sets?page_size=100'
has 'any(.sets[]; .name == "web") and .next_page_token == ""'
ask 200 DELETE /v1/sets/web
ask 404 GET /v1/sets/web
ask 400 POST /v1/queues/web/tasks '{"set":"web"}'
has 'any(.details[]; .reason == "SET_NOT_OPEN")'
ask 200 GET /v1/queues/web
has '.added == "2"'

ask 200 GET /v1/openapi.json
routes=$(jq -r '.paths | to_entries[] | .key as $path | .value | keys[] | "\(.) \($path)"' <<<"$answer")
answer=$(grep -vxFf <(echo "$routes") routes.txt || true)
[[ -z $answer ]]
ask 200 GET /metrics
answer=$(grep -vxFf <(echo "$answer") metrics.txt || true)
[[ -z $answer ]]

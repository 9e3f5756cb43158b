#!/usr/bin/env bash
# A script written against the HTTP API and the metrics of release 1c5c0f4. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "curl.sh:$LINENO: the last answer was ${answer:-}" >&2' ERR

# ask STATUS METHOD PATH [BODY]: sets `answer`.
ask() {
  answer=$(curl -sS --noproxy '*' -m 60 -w '%{http_code}' -X "$2" ${4:+-d "$4"} "$NODE_HTTP$3")
  [[ $answer == *"$1" ]]
  answer=${answer%"$1"}
}
has() { jq -e "$1" <<<"$answer" >/dev/null; }

ask 200 POST /v1/queues '{"queue":"web","settings":{"max_attempts":4}}'
ask 200 PATCH /v1/queues/web '{"max_attempts":1}'
has '.settings.max_attempts == 1'
ask 200 POST /v1/queues/web/tasks '{"task_id":"a","payload":"aGk="}'
has '.receipt | .task_id == "a" and .duplicate == false and (.index | type) == "string"'
ask 200 POST /v1/queues/web/tasks:batch '{"tasks":[{"task_id":"b"}]}'
ask 200 POST /v1/queues/web/tasks:dequeue '{"max_tasks":2,"wait":"5s","lease_duration":"600s"}'
has '.tasks | map([.task_id, .payload, .attempt]) == [["a", "aGk=", 1], ["b", "", 1]]'
mapfile -t leases < <(jq -c '.tasks[] | {leases: [{task_id, lease_token}]}' <<<"$answer")
ask 200 POST /v1/queues/web/tasks:extend "${leases[0]}"
has '.results[0].status == "ACK_STATUS_OK"'
ask 200 POST /v1/queues/web/tasks:ack "${leases[0]}"
ask 200 POST /v1/queues/web/tasks:nack "${leases[1]}"
ask 200 POST /v1/queues/web/tasks:wait '{"task_id":"a"}'
has '.end == "TASK_END_DONE"'
ask 200 GET '/v1/queues/web/tasks?filter.states=TASK_STATE_DEAD&page_size=10'
has '(.tasks | map(.task.task_id)) == ["b"] and .next_page_token == "" and (.tasks[0] | has("task_id") | not)'
ask 200 POST /v1/queues/web/tasks:redrive '{"task_ids":["b"]}'
ask 200 GET /v1/queues/web/tasks/b
has '.task.state == "TASK_STATE_READY"'
ask 200 POST /v1/queues/web:pause '{"enqueues":true}'
ask 400 POST /v1/queues/web/tasks '{}'
has '.code == 9 and any(.details[]; .reason == "QUEUE_PAUSED" and .domain == "fila")'
ask 200 DELETE '/v1/queues/web?force=true'
ask 404 GET /v1/queues/web
ask 200 GET /v1/cluster
has '.members | length == 3'

ask 200 GET /v1/openapi.json
routes=$(jq -r '.paths | to_entries[] | .key as $path | .value | keys[] | "\(.) \($path)"' <<<"$answer")
answer=$(grep -vxFf <(echo "$routes") routes.txt || true)
[[ -z $answer ]]
ask 200 GET /metrics
answer=$(grep -vxFf <(echo "$answer") metrics.txt || true)
[[ -z $answer ]]

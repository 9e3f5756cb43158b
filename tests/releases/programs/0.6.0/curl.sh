#!/usr/bin/env bash
# A script that uses the HTTP API, the health checks and the metrics as the release's manual shows.
set -Eeuo pipefail
trap 'echo "curl.sh:$LINENO: the last answer was ${answer:-}" >&2' ERR

# ask STATUS METHOD PATH [BODY [HEADER]]: sets `answer`.
ask() {
  answer=$(curl -sS --noproxy '*' -m 60 -w '%{http_code}' -X "$2" ${4:+-d "$4"} ${5:+-H "$5"} "$NODE_HTTP$3")
  [[ $answer == *"$1" ]]
  answer=${answer%"$1"}
}
has() { jq -e "$1" <<<"$answer" >/dev/null; }
# with_lease FIELDS_OF_THE_LEASE [OTHER_FIELDS]: a body for the task that was leased last.
with_lease() { jq "{leases: [.tasks[0] | {task_id, lease_token} + {$1}]} + {${2:-}}" <<<"$leased"; }
lease() { ask 200 POST "/v1/queues/web/tasks:dequeue?payloads=$1" '{"wait":"20s","lease_duration":"600s"}' && leased=$answer; }
# lacks FILE: sets `answer` to the file's lines that stdin does not have.
lacks() { answer=$(grep -vxFf - "$1" || (($? == 1))); }

ask 200 POST /v1/queues/web/tasks '{"task_id":"a","payload_text":"hello"}'
has '.receipt | .task_id == "a" and .duplicate == false and (.index | type) == "string"'
ask 200 PATCH /v1/queues/web '{"max_attempts":5}'
has '.settings.max_attempts == 5'
lease text
has '.tasks | map([.queue, .task_id, .payload_text, .headers, .attempt]) == [["web", "a", "hello", {}, 1]]'
ask 200 POST /v1/queues/web/tasks:extend "$(with_lease 'checkpoint_json: {page: 7}, checkpoint_number: 1')"
ask 200 POST /v1/queues/web/tasks:nack "$(with_lease '' 'backoff: true')"
lease json
has '.tasks[0] | [.attempt, .checkpoint_json] == [2, {page: 7}]'
ask 200 POST /v1/queues/web/tasks:ack "$(with_lease 'result_text: "hi"')"
has '.results[0].status == "ACK_STATUS_OK"'
ask 200 GET /v1/queues/web/statuses/a
has '[.state, .result] == ["TASK_STATE_ACKED", "aGk="]'

ask 200 POST /v1/queues/-/tasks:batch '{"tasks":[{"queue":"web","task_id":"b","payload_json":{"to":7},"headers":{"k":"v"}}]}'
has '.results[0].receipt.task_id == "b"'
ask 200 GET '/v1/queues/web/tasks?with_payload=true&payloads=json&filter.headers.k=v'
has '.tasks | map([.task.task_id, .payload_json]) == [["b", {to: 7}]]'
lease text
ask 200 POST /v1/queues/web/tasks:nack "$(with_lease '' 'reject: true')"
ask 200 GET '/v1/queues/web/tasks?filter.states=TASK_STATE_DEAD&page_size=10'
has '(.tasks | map(.task.task_id)) == ["b"] and .next_page_token == ""'
ask 200 POST /v1/queues/web/tasks:redrive '{"task_ids":["b"]}'
ask 200 GET '/v1/queues/web/tasks/-?task_id=b'
has '.task.state == "TASK_STATE_READY"'
ask 400 POST /v1/queues/web/tasks:cancel '{"selection":{"filter":{"group":""}}}'
ask 200 POST /v1/queues/web/tasks:cancel '{"selection":{"task_ids":["b"]}}'
has '.cancelled == "1"'

ask 200 PATCH /v1/queues/web/groups/ana '{"paused":true}'
has '.settings == {paused: true}'
ask 200 PATCH '/v1/queues/web/groups/ana?update_mask=rate,maxLeased,paused' '{}'
has '.settings == {}'
ask 200 POST /v1/queues/web:pause '{"enqueues":true}'
ask 400 POST /v1/queues/web/tasks '{}'
has 'any(.details[]; .reason == "QUEUE_PAUSED")'
ask 404 GET /v1/queues/nothing
has '.code == 5 and any(.details[]; .reason == "QUEUE_NOT_FOUND" and .domain == "fila")'

read -r cluster leader < <(curl -sS --noproxy '*' -m 60 -o /dev/null -w '%header{fila-cluster} %header{fila-leader-id}\n' \
  "$NODE_HTTP/v1/queues/web")
ask 200 GET /v1/cluster '' "Fila-Cluster: $cluster"
has ".leader_id == $leader and .members[0].http_url == \"$NODE_HTTP\""
ask 503 POST /v1/queues/web/tasks '{}' "Fila-Cluster: $(tr 0-9a-f 1-9a-f0 <<<"$cluster")"
has 'any(.details[]; .reason == "WRONG_CLUSTER")'
ask 200 GET /healthz
ask 200 GET /readyz

ask 200 GET /v1/openapi.json
lacks routes.txt < <(jq -r '.paths | to_entries[] | "\(.value | keys[]) \(.key)"' <<<"$answer")
[[ -z $answer ]]
ask 200 GET /metrics
[[ $answer == *'fila_queue_tasks{queue="'*'",state="ready"}'* ]]
lacks metrics.txt <<<"${answer//# TYPE /}"
[[ -z $answer ]]

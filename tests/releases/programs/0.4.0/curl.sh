#!/usr/bin/env bash
# A script written against what release 40540e68 added to the HTTP API. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "curl.sh:$LINENO: the last answer was ${answer:-}" >&2' ERR

# ask STATUS METHOD PATH [BODY [HEADER]]: sets `answer`.
ask() {
  answer=$(curl -sS --noproxy '*' -m 60 -w '%{http_code}' -X "$2" ${4:+-d "$4"} ${5:+-H "$5"} "$NODE_HTTP$3")
  [[ $answer == *"$1" ]]
  answer=${answer%"$1"}
}
has() { jq -e "$1" <<<"$answer" >/dev/null; }

ask 200 POST /v1/queues '{"queue":"web","settings":{"keep_done":"3600s"}}'
ask 200 POST /v1/queues/-/tasks:batch '{"atomic":true,"tasks":[{"queue":"web","task_id":"a","priority":3},{"queue":"web-audit"}]}'
ask 200 GET /v1/queues/web-audit
has '.ready == "1"'
ask 200 POST /v1/queues/web/tasks:dequeue '{"wait":"5s","lease_duration":"600s"}'
has '.tasks[0].priority == 3'
ask 200 POST /v1/queues/web/tasks:nack \
  "$(jq '{leases: [.tasks[0] | {task_id, lease_token}], reject: true, reason: "status 503", stack_trace: "in send"}' <<<"$answer")"
ask 200 GET /v1/queues/web/statuses/a
has '[.state, .attempt, .reason] == ["TASK_STATE_DEAD", 1, "status 503"]'
ask 200 GET /v1/queues/web/causes
has '.causes | map([.tasks, .example_task_id]) == [["1", "a"]]'
ask 200 POST /v1/queues/web/tasks:cancel \
  "$(jq '{selection: {filter: {cause: .causes[0].id, states: ["TASK_STATE_DEAD_OF_CAUSE"]}}}' <<<"$answer")"
ask 200 GET '/v1/queues/web/tasks?filter.states=TASK_STATE_CANCELLED'
has '.tasks | map(.task | [.task_id, .history_number]) == [["a", "1"]]'
ask 200 GET '/v1/queues/web/tasks/a?history_number=1'
has '.attempts[0].stack_trace == "in send"'
ask 200 POST /v1/queues/web/tasks:rerun '{"task_id":"a","new_task_id":"b"}'
has '.task_id == "b"'
ask 200 POST /v1/queues/web/tasks:erase '{"selection":{"task_ids":["a"]}}'
has '.erased == "1"'
ask 404 POST /v1/queues/web/tasks:rerun '{"task_id":"a"}'
ask 200 PATCH '/v1/queues/web?apply_to_existing=true' '{"default_ttl":"3600s"}'
has .applied_to_existing

cluster=$(curl -sS --noproxy '*' -m 60 -o /dev/null -w '%header{fila-cluster}' "$NODE_HTTP/v1/queues/web")
ask 200 GET /v1/cluster '' "Fila-Cluster: $cluster"
has ".cluster_id == \"$cluster\""
ask 503 POST /v1/queues/web/tasks '{}' "Fila-Cluster: $(tr 0-9a-f 1-9a-f0 <<<"$cluster")"
[[ $answer == *WRONG_CLUSTER* ]]

ask 200 GET /v1/openapi.json
routes=$(jq -r '.paths | to_entries[] | .key as $path | .value | keys[] | "\(.) \($path)"' <<<"$answer")
answer=$(grep -vxFf <(echo "$routes") routes.txt || true)
[[ -z $answer ]]

#!/usr/bin/env bash
# A script written against what release 0eaba79 added to the HTTP API and the metrics. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "curl.sh:$LINENO: the last answer was ${answer:-}" >&2' ERR

# ask STATUS METHOD PATH [BODY]: sets `answer`.
ask() {
  answer=$(curl -sS --noproxy '*' -m 60 -w '%{http_code}' -X "$2" ${4:+-d "$4"} "$NODE_HTTP$3")
  [[ $answer == *"$1" ]]
  answer=${answer%"$1"}
}
has() { jq -e "$1" <<<"$answer" >/dev/null; }
has_lines() { ! grep -qvxFf <(echo "$answer") "$1"; }
# soon PATH CHECK…: for answers that can be half a second old.
soon() {
  local limit=$((SECONDS + 60))
  until ask 200 GET "$1" && "${@:2}"; do
    ((SECONDS < limit))
    sleep 0.1
  done
}

ask 200 POST /v1/queues '{"queue":"web","settings":{"rate_per_group":{"per_second":50,"burst":5}}}'
has '.settings.rate_per_group.burst == 5'
ask 200 PATCH /v1/queues/web/groups/ana '{"paused":true,"max_leased":2}'
has '.settings | .paused and .max_leased == 2'
trace=00-11111111111111112222222222222222-3333333333333333-01
ask 200 POST /v1/queues/web/tasks '{"task_id":"a","replace_key":"k","delay":"3600s","max_delay":"7200s"}'
ask 200 POST /v1/queues/web/tasks '{"task_id":"b","replace_key":"k","group":"ana","payload_text":"hi","traceparent":"'$trace'"}'
ask 200 GET /v1/queues/web/tasks/a
has '.task | .state == "TASK_STATE_CANCELLED" and .replaced_by == "b"'
ask 200 GET '/v1/queues/web/tasks?with_preview=true'
has '.tasks | map(.preview | [.text, .payload_bytes]) == [["hi", "2"]]'
ask 200 GET '/v1/queues/web/groups?only_restricted=true'
has '.groups | map([.group, .ready, .waits_for[0].kind]) == [["ana", "1", "WAIT_KIND_GROUP_PAUSE"]]'
ask 200 PATCH '/v1/queues/web/groups/ana?update_mask=rate,maxLeased,paused' '{}'
ask 200 GET /v1/queues/web
has '.demand == "1" and .oldest_task_id == "b"'

ask 200 POST /v1/queues/web/tasks:dequeue '{"wait":"5s","lease_duration":"600s","worker_id":"curl","worker_info":{"host":"pod-1"}}'
has '.tasks[0] | .group == "ana" and .traceparent == "'$trace'"'
lease=$(jq -c '{leases: [.tasks[0] | {task_id, lease_token}]}' <<<"$answer")
soon '/v1/workers?queue=web' has '.workers | map([.worker_id, .host, .tasks[0].task_id]) == [["curl", "pod-1", "b"]]'
ask 200 POST /v1/queues/web/tasks:nack "$(jq '. + {snooze: true, whole_group: true, delay: "3600s", reason: "busy"}' <<<"$lease")"
ask 200 GET /v1/queues/web/tasks/b
has '.task | [.state, .attempt, .snoozes, .snooze_reason] == ["TASK_STATE_DELAYED", 0, 1, "busy"]'

ask 200 POST /v1/sets '{"name":"web"}'
ask 200 POST /v1/sets '{"name":"web-child","task":{"set":"web"},"count_redriven":true}'
has '.set | .parent == "web" and .count_redriven'
ask 200 POST /v1/cluster:addMember '{"node_id":1}'
has '.already_member and .voters == [1, 2, 3]'
ask 200 POST /v1/cluster:removeMember '{"node_id":9}'
has .not_member

ask 200 GET /v1/openapi.json
routes=$(jq -r '.paths | to_entries[] | .key as $path | .value | keys[] | "\(.) \($path)"' <<<"$answer")
answer=$(grep -vxFf <(echo "$routes") routes.txt || true)
[[ -z $answer ]]
soon /metrics has_lines metrics.txt

#!/usr/bin/env bash
# A script written against what release 2a00ce77 added to the HTTP API. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "line $LINENO of curl.sh failed" >&2' ERR

post() { curl -fsS --noproxy '*' -m 60 -d "$2" "$NODE_HTTP/v1/$1"; }
has() { jq -e "$1" >/dev/null; }

post queues/web/tasks '{"delay":"7200s","ttl":"3600s"}' | has '.receipt.warning.reason == "EXPIRES_BEFORE_DUE"'
post queues/web/tasks '{"task_id":"a"}' >/dev/null
leased=$(post queues/web/tasks:dequeue '{"max_tasks":2,"prefetch":1,"wait":"20s"}')
has '.tasks[0] | .lease_duration == "30s" and (.last_attempt | not)' <<<"$leased"
post queues/web/tasks:nack "$(jq '{leases: [.tasks[0] | {task_id, lease_token}], backoff: true}' <<<"$leased")" >/dev/null
post queues/web/tasks:dequeue '{"wait":"20s"}' | has '.tasks[0].last_attempt'

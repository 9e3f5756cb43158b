#!/usr/bin/env bash
# A script written against what release 40540e68 added to the command line. Frozen: never edit it.
# shellcheck disable=SC2016  # the commands of workers expand their own variables
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR

# is EXPECTED FOUND
is() { [[ $2 == "$1" ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# json FILTER ARGUMENTS…: applies FILTER to what fila prints.
json() { fila "${@:2}" --json | jq -cr "$1"; }
code() { if fila "$@" >/dev/null 2>&1; then echo 0; else echo $?; fi; }

is '["604800s",5000000]' "$(json '.settings | [.keep_done, .keep_done_bytes]' queue create mail --keep-done 7d --keep-done-bytes 5000000)"
fila enqueue --queue mail --task-id bill --group ana --priority 4 x >/dev/null
is 4 "$(fila work --queue mail --exec 'echo "$FILA_PRIORITY"' --then receipts --then-keep group,priority)"
is '["ana",4]' "$(json '[.group, .priority]' task list --queue receipts)"
is TASK_STATE_ACKED "$(json .state task status --queue mail bill)"
is '["bill",1]' "$(json '[.task_id, .history_number]' task list --queue mail --state 'done' --group ana --since 1d)"
is '' "$(json .task_id task list --queue mail --state 'done' --until 1d)"
is ana "$(json .task.group task get --queue mail bill --number 1)"
is again "$(json .task_id task rerun --queue mail bill --new-id again)"
fila task erase --queue mail --all --dry-run >/dev/null
is 1 "$(json .kept queue stats mail)"
is 1 "$(json .erased task erase --queue mail --group ana)"
is true "$(json .applied_to_existing queue update mail --ttl 1h --existing)"
is 86400 "$(json '1 / .settings.rate.per_second | round' queue create daily --rate 1/day)"

printf '503 for user 17\n\n404 for user 18\n503 for user 19\n' | fila enqueue --queue hooks --skip-blank >/dev/null
is 3 "$(json .ready queue stats hooks)"
is 1 "$(code work --queue hooks --count 3 --exec 'echo in send >&2; echo "error: status $(cat)" >&2; exit 65')"
is $'2\n1' "$(json .tasks dlq causes hooks)"
busy=$(json .id dlq causes hooks --limit 1 --max-tasks 100)
is 2 "$(json .redriven dlq redrive hooks --cause "$busy")"
gone=$(json .id dlq causes hooks)
is true "$(json '.attempts[0].stack_trace | startswith("in send")' task get --queue hooks "$(json .task_id dlq list hooks --cause "$gone")")"
fila dlq cancel hooks --cause "$gone" >/dev/null
is '[2,0]' "$(json '[.ready, .dead]' queue stats hooks)"

fila apply queues.toml --dry-run --prune >/dev/null
is 3 "$(code queue stats applied)"
fila apply queues.toml >/dev/null
is '[5,"604800s"]' "$(json '.settings | [.max_attempts, .keep_done]' queue stats applied)"
is '' "$(grep -vxFf <(fila export) <(grep -v '^#' queues.toml) || true)"
fila export | fila apply - >/dev/null
is 2 "$(code apply - <<<'[unknown]')"

is 0 "$(code cluster add-member "${FILA_SERVERS%%,*}:1" --wait 1m)"
is "$NODE_HTTP" "$(json '.members[0].http_url' status)"
filad --config settings.toml --print-config >/dev/null

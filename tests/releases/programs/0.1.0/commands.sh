#!/usr/bin/env bash
# A script written against what release 1c5c0f4 added to the command line. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# is EXPECTED FOUND
is() { [[ $2 == "$1" ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# json FILTER ARGUMENTS…: applies FILTER to what fila prints.
json() { fila "${@:2}" --json | jq -cr "$1"; }
code() { if fila "$@" >/dev/null 2>&1; then echo 0; else echo $?; fi; }

is 5 "$(json .settings.max_attempts queue create mail --max-attempts 5 --retry-delay 1s --lease 1m --ttl 2d)"
is 100 "$(json .settings.max_tasks queue update mail --max-tasks 100 --ordered-groups no --expired drop)"
fila enqueue --queue mail first --task-id m1 --header to=ana >/dev/null
echo later | fila enqueue --queue mail --file - --task-id m2 --delay 2d >/dev/null
is $'m1 TASK_STATE_READY\nm2 TASK_STATE_DELAYED' "$(json '"\(.task_id) \(.state)"' task list --queue mail)"
is '["m1","first","ana"]' "$(json '[.task.task_id, .payload, .headers.to]' task list --queue mail --payload --header to=ana)"
is 1 "$(json .started task run --queue mail m2)"
is 1 "$(json .cancelled task cancel --queue mail m2)"
is TASK_STATE_CANCELLED "$(json .task.state task get --queue mail m2)"

fila queue pause mail --enqueues >/dev/null
is true "$(json .enqueues_paused queue stats mail)"
is 1 "$(code enqueue --queue mail refused)"
fila queue resume mail >/dev/null
is 1 "$(code work --queue mail --exec 'exit 65')"
is m1 "$(json .task_id dlq list mail --header to=ana)"
is 1 "$(json .redriven dlq redrive mail --to mail-again)"
is FIRST "$(fila work --queue mail-again --prefetch 0 --exec 'tr a-z A-Z')"
is FIRST "$(fila enqueue --queue mail-again first --task-id m1 --header to=ana --wait)"

seq 3 | fila enqueue --queue steps >/dev/null
fila work --queue steps --count 3 --exec 'sed s/^/step/' --then steps-next >/dev/null
is $'step1\nstep2\nstep3' "$(fila work --queue steps-next --count 3 --parallel 2 | grep . | sort)"
is 3 "$(code work --queue steps --count 0 --wait 0s)"

fila schedule create report daily --cron '30 6 1 1 *' --time-zone UTC --queue reports --missed skip >/dev/null
fila schedule pause report >/dev/null
is '["report","30 6 1 1 *",true]' "$(json '[.schedule.name, .schedule.cron, .paused]' schedule list)"
fila schedule run report >/dev/null
fila schedule delete report >/dev/null
is 1 "$(code queue delete reports)"
is 1 "$(json .cancelled queue purge reports)"
is 0 "$(code queue delete reports)"
is 3 "$(code queue stats reports)"
is 2 "$(code task cancel --queue mail)"

is '["acked","enqueued","leased"]' "$(json '.rates | keys - (keys - ["enqueued", "leased", "acked"])' status)"
is '["REPLICA_CONDITION_SAME"]' "$(json '[.replicas[].condition] | unique' cluster verify)"
fila cluster snapshot "$folder/backup" >/dev/null
[[ -s $folder/backup ]]
is '[10,0,1000]' "$(json '[.messages, .refused, .rate_asked_per_s]' bench --messages 10 --rate 1000 --queues 2 2>/dev/null)"
is 0 "$(code completion bash)"
filad --config settings.toml --print-config >/dev/null

#!/usr/bin/env bash
# A script written against what release 0eaba79 added to the command line. Frozen: never edit it.
# shellcheck disable=SC2016  # the commands of workers expand their own variables
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR

# is EXPECTED FOUND
is() { [[ $2 == "$1" ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# json FILTER ARGUMENTS…: applies FILTER to what fila prints.
json() { fila "${@:2}" --json | jq -cr "$1"; }
code() { if fila "$@" >/dev/null 2>&1; then echo 0; else echo $?; fi; }

fila enqueue --queue index --task-id draft --replace-key doc --delay 1h draft >/dev/null
fila enqueue --queue index --task-id final --replace-key doc --delay 1h --max-delay 1s final >/dev/null
is final "$(json .task.replaced_by task get --queue index draft)"
is final "$(fila work --queue index --wait 1m --grace 1m --stuck-after 1m --exec cat)"

is '[50,5]' "$(json '.settings.rate_per_group | [.per_second, .burst]' queue create calls --rate-per-group 3000/min --burst-per-group 5)"
is '[100,10,3]' "$(json '.settings | [.rate.per_second, .rate.burst, .max_leased]' group update calls ana --rate 100 --burst 10 --max-leased 3)"
fila group pause calls ana >/dev/null
trace=00-11111111111111112222222222222222-3333333333333333-01
TRACEPARENT=$trace TRACESTATE=shop=7 fila enqueue --queue calls --group ana --task-id a x >/dev/null
is 3 "$(code work --queue calls --wait 0s)"
is '["ana",1,"WAIT_KIND_GROUP_PAUSE"]' "$(json '[.group, .ready, .waits_for[0].kind]' group list calls --restricted --limit 5)"
is 0 "$(json .demand queue stats calls)"
fila group resume calls ana >/dev/null
is 1 "$(json .demand queue stats calls)"

is 0 "$(code work --queue calls --exec 'echo "group 1h: too many" >"$FILA_SNOOZE"')"
is '[1,"too many",true]' "$(json '.task | [.snoozes, .snooze_reason, any(.waits_for[]; .kind == "WAIT_KIND_SNOOZE")]' task get --queue calls a)"
is WAIT_KIND_GROUP_SNOOZE "$(json '.waits_for[0].kind' group list calls ana)"
fila group reset calls ana >/dev/null
fila task run --queue calls a >/dev/null
is "ana 1 1 $trace shop=7" "$(fila work --queue calls --exec 'echo "$FILA_GROUP $FILA_ATTEMPT $FILA_SNOOZES $TRACEPARENT $TRACESTATE"')"

fila enqueue --queue busy --task-id b --time-limit 1m x >/dev/null
is '["bob",1,"b"]' "$(fila work --queue busy --id bob --exec \
  'until fila worker list busy --tasks --json | jq -cse ".[] | select(.leased > 0) | [.worker_id, .leased, .tasks[0].task_id]"; do sleep 0.1; done')"

fila set open year --queue albums >/dev/null
is '["year",true]' "$(json '.set | [.parent, .count_redriven]' set open month --queue albums --parent year --count-redriven)"
is 1 "$(json .set.pending set close year)"
fila set close month >/dev/null
is $'month\nyear' "$(fila work --queue albums --count 2 --exec 'echo "$FILA_HEADER_FILA_SET"')"

is 0 "$(code cluster can-stop --node 1 --wait 1m)"
is 0 "$(code cluster remove-member 2 --wait 1m)"
is '[[1,3],[2]]' "$(json '[[.members[].node_id], [.non_voters[].node_id]]' --server "${FILA_SERVERS##*,}" status)"
is 1 "$(code cluster can-stop --node 1 --wait 0s)"
is 0 "$(code cluster add-member 2 --wait 1m)"
is 0 "$(code cluster can-stop --node 1 --wait 1m)"
is true "$(json '.configuration_index > 0 and (.members | all(.membership == "MEMBERSHIP_VOTER" and .feature_level >= 3))' status)"

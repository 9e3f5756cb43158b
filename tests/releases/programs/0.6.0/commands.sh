#!/usr/bin/env bash
# A script that uses `fila` and `filad` as the release's manual shows.
# shellcheck disable=SC2016  # the commands of workers expand their own variables
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# like PATTERN FOUND
# shellcheck disable=SC2053  # it is a pattern
like() { [[ $2 == $1 ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# is EXPECTED FOUND
is() { [[ $2 == "$1" ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# json FILTER ARGUMENTS…: applies FILTER to what fila prints.
json() { fila "${@:2}" --json | jq -cr "$1"; }
code() { if fila "$@" >/dev/null 2>&1; then echo 0; else echo $?; fi; }
quietly() { fila "$@" >/dev/null; }

# Tasks, receipts and exit codes.
like 'ACK task_id=welcome lamport=*' "$(fila enqueue --queue mail --task-id welcome hello)"
is FIRST_TASK_STATE_READY "$(json .first_state enqueue --queue mail --task-id welcome hello 2>/dev/null)"
is 1 "$(code enqueue --queue mail --task-id welcome other)"
is $'hello\nack sent' "$(fila work --queue mail)"
is 3 "$(code work --queue mail --wait 0s)"
is 3 "$(code task get --queue mail none)"
is 2 "$(code enqueue --queue 'Not A Name' x)"
quietly enqueue --queue late --delay '1h 30min' --ttl 2h x
printf '%s\n' ana bob | quietly enqueue --queue names
is $'Hello, ana\nHello, bob' "$(fila work --queue names --count 2 --grace 1m --exec 'echo "Hello, $(cat)"')"
printf '\377\r\n' >"$folder/binary"
quietly enqueue --queue names --file "$folder/binary"
is '["/w0K",true]' "$(json '[.payload_base64, .acked]' work --queue names)"
seq 40 | quietly enqueue --queue names
is "$(seq 40)" "$(json .payload work --queue names --count 40 --parallel 8 | sort -n)"

# Order, debouncing, results and pipelines.
printf '%s\n' ana-1 ana-2 | quietly enqueue --queue jobs --group ana
quietly enqueue --queue jobs --group bob bob-1
quietly enqueue --queue jobs --priority 5 urgent
is $'urgent\nana-1\nbob-1\nana-2' "$(fila work --queue jobs --count 4 --exec xargs)"
quietly enqueue --queue index --replace-key doc --delay 1h draft
quietly enqueue --queue index --replace-key doc --delay 1h --max-delay 1s final
is final "$(fila work --queue index --wait 1m --exec cat)"
quietly enqueue --queue texts --task-id t --group ana --priority 4 --header order-id=17 --time-limit 1h 'pass it on'
quietly work --queue texts --exec 'echo "$FILA_TASK_ID $FILA_ATTEMPT $FILA_HEADER_ORDER_ID"' --then loud --then-keep group,priority
is '["t 1 17\n","ana",4]' "$(json '[.payload, .task.group, .task.priority]' task list loud --payload)"
quietly enqueue --queue texts --task-id words 'three little words'
quietly work --queue texts --exec 'wc -w'
is 3 "$(fila enqueue --queue texts --task-id words --wait 'three little words' 2>/dev/null)"

# Progress, checkpoints and snoozes.
quietly enqueue --queue films --task-id intro --group ana --time-limit 2m x
is 0 "$(code work --queue films --exec 'echo 3/10 encoding >$FILA_PROGRESS; echo 7 >$FILA_CHECKPOINT
  until fila task get --queue films intro | grep "^progress.*3/10 encoding"; do sleep 0.1; done
  echo "group 1h: too many requests" >$FILA_SNOOZE')"
is '["TASK_STATE_DELAYED",1]' "$(json '.task | [.state, .snoozes]' task get --queue films intro)"
quietly group resume films ana
is 1 "$(json .started task run --queue films intro)"
is 7 "$(fila work --queue films --exec '[ -s $FILA_STOPPING ] || cat $FILA_CHECKPOINT')"

# Queues and groups.
is '[5,"10s","3600s",100000,"604800s",true]' "$(json '.settings |
  [.max_attempts, .retry_delay, .retry_delay_max, .max_tasks, .dead_letter_retention, .ordered_groups]' queue create calls \
  --max-attempts 5 --retry-delay 10s --retry-delay-max 1h --max-tasks 100000 --dead-retention 1w --ordered-groups yes)"
is '[10,1,5,2,3,1,1500000000]' "$(json '.settings | [.rate.per_second, .rate.burst, .max_leased, .rate_per_group.per_second,
  .rate_per_group.burst, .max_leased_per_group, .max_bytes]' queue update calls --rate 600/min --burst 1 --max-leased 5 \
  --rate-per-group 2 --burst-per-group 3 --max-leased-per-group 1 --max-bytes 1.5GB --dedup-window 1d --expired drop)"
is '[50,10]' "$(json '.settings | [.rate.per_second, .max_leased]' group update calls big --rate 50 --max-leased 10)"
quietly group reset calls big
quietly group pause calls ana
quietly enqueue --queue calls --group ana --header customer=17 ana-1
is ana "$(json .group group list calls --restricted)"
is true "$(json .applied_to_existing queue update calls --ttl 2h --existing)"
is 'would be cancelled: 1' "$(fila task cancel --queue calls --header customer=17 --dry-run)"
quietly queue pause calls --enqueues
is '[1,true]' "$(json '[.ready, .enqueues_paused]' queue stats calls)"
quietly queue resume calls
is 1 "$(code queue delete calls)"
is 1 "$(json .cancelled queue purge calls)"
quietly queue delete late --force
is calls "$(json 'select(.queue == "calls" or .queue == "late").queue' queue list)"

# Retries, dead letters and the history.
quietly queue create hooks --retry-delay 10m --keep-done 7d --keep-done-bytes 512MiB
quietly enqueue --queue hooks --task-id today --group ana x
is 1 "$(code work --queue hooks --exec 'echo gateway is down >&2; exit 1')"
is today "$(json .task_id task list hooks --retrying)"
cause() { fila failures --since 12h 2>/dev/null | awk '/gateway/ { print $1 }'; }
is '["hooks",1]' "$(json '[.queue, .started]' failure run "$(cause)")"
is 1 "$(code work --queue hooks --exec 'echo gateway is down >&2; exit 65')"
is today "$(json .task_id dlq list hooks)"
is 'redriven 1, dead 0' "$(fila dlq redrive hooks --cause "$(fila dlq causes hooks | awk 'NR == 2 { print $1 }')")"
is 1 "$(code work --queue hooks --exec 'echo gateway is down >&2; exit 65')"
is '["hooks",1]' "$(json '[.queue, .redriven]' failure redrive "$(cause)" --queue hooks)"
quietly work --queue hooks --exec 'echo sent'
is today "$(json .task_id task list hooks --state 'done' --group ana --since 1d)"
is hooks "$(json .queue task find today)"
is 'added task again' "$(fila task rerun --queue hooks today --new-id again)"
is TASK_STATE_READY "$(json .state task status --queue hooks again)"
is 'erased: 1' "$(fila task erase --queue hooks --group ana 2>/dev/null)"
is 1 "$(code work --queue hooks --exec 'exit 65')"
is 1 "$(json .redriven dlq retry hooks --task-id again --to old)"
fila task list --queue old --limit 0 --json --payload >"$folder/tasks.jsonl"
is '[1,0,0]' "$(json '[.added, .conflicts, .stopped_at_line]' task import --queue new --include-dead "$folder/tasks.jsonl")"
is 1 "$(json .cancelled task cancel --queue new again)"

# Sets and schedules.
quietly set open year index --queue zips
is 'open: 0 pending, 0 done, 0 failed' "$(fila set open album zip --queue zips --parent year --count-redriven --abandon-after 1d)"
printf '%s\n' a.jpg b.jpg | quietly enqueue --queue photos --set album
is 'closed: 2 pending, 0 done, 0 failed' "$(fila set close album)"
quietly work --queue photos --count 2 --exec true
is 'album 2 0' "$(fila work --queue zips --exec 'echo $FILA_HEADER_FILA_SET $FILA_HEADER_FILA_SET_DONE $FILA_HEADER_FILA_SET_FAILED')"
is 1 "$(json 'select(.name == "year").done' set list)"
quietly set delete year
is 3 "$(code set show year)"
quietly schedule create report --every 10d --queue reports x
quietly schedule create report --cron '30 6 L 7 ?' --time-zone Europe/Lisbon --overlap skip --missed all --replace --queue reports sales
is '30 6 L 7 ?' "$(json '.schedule | select(.name == "report").cron' schedule list)"
quietly schedule run report
is sales "$(fila work --queue reports --exec cat)"

# Settings in files.
quietly apply queues.toml --dry-run
is 3 "$(code queue stats applied)"
quietly apply queues.toml --reset
fila export >"$folder/exported.toml"
is '' "$(grep -vxFf "$folder/exported.toml" <(grep -v -e '^#' -e '^rate' queues.toml) || true)"
is 0.5 "$(json .settings.rate.per_second group list applied ana)"
is 'nothing to change' "$(fila apply queues.toml)"
is 'nothing to change' "$(fila apply "$folder/exported.toml")"
filad --config settings.toml --print-config >/dev/null
help=$(filad --help)
while read -r name _; do like "*--$name *" "$help"; done <settings.toml

# The cluster.
is '[[1,2,3],true]' "$(json '[[.members[].node_id], .leader_id > 0]' status)"
quietly health --ready --direct --server "${FILA_SERVERS%%,*}"
is true "$(json .can_stop cluster can-stop --node 1 --wait 1m)"
is true "$(json .already_member cluster add-member "${FILA_SERVERS%%,*}:1")"
is true "$(json .not_member cluster remove-member 9)"
like '*election_win*' "$(fila cluster events)"
quietly cluster verify
quietly cluster catch-up --dry-run
quietly cluster snapshot "$folder/backup"
[[ -s $folder/backup ]]
quietly worker list mail --tasks
is '[10,0]' "$(json '[.messages, .errors]' bench --mode cycle --messages 10 --concurrency 2 --payload-bytes 8 2>/dev/null)"
like '*complete*' "$(fila completion bash)"

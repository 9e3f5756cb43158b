#!/usr/bin/env bash
# A script written against the command line of release ffd9fe8. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "commands.sh:$LINENO: failed: $BASH_COMMAND" >&2' ERR

# all FILTER: the objects on stdin, as one array, make FILTER true.
all() { jq -es "if $1 then true else error(tojson) end" >/dev/null; }
# exits CODE COMMAND…
exits() {
  local code=0
  "${@:2}" 2>/dev/null || code=$?
  ((code == $1))
}

[[ $(fila --version) == 'fila '[0-9]* && $(filad --version) == 'filad '[0-9]* ]]
fila health --live >/dev/null
fila --timeout 1m --direct --server "${FILA_SERVERS%%,*}" health --ready >/dev/null

[[ $(fila enqueue --queue sh --payload hello --id 7) == ACK*task_id=*lamport=* ]]
[[ $(fila work --queue sh --id me --lease 1m --wait 1m) == $'hello\nack sent' ]]
fila enqueue --queue sh --payload one --task-id t1 --id 7 --json |
  all '.[0] | .task_id == "t1" and .duplicate == false and .index > 0 and .replicas_synced >= 2 and .epoch != null'
fila enqueue --queue sh --payload one --task-id t1 --id 7 --json | all '.[0].duplicate'
exits 1 fila enqueue --queue sh --payload other --task-id t1
fila work --queue sh --no-ack --lease 1h --id me --json |
  all '.[0] | .payload == "one" and .acked == false and .attempt == 1 and .headers.source == "7" and .lease_token > 0'
fila task get --queue sh --task-id t1 --json |
  all '.[0] | .payload == "one" and .task.state == "TASK_STATE_LEASED" and .task.worker_id == "me" and .attempts == []'
fila enqueue --queue sh --file commands.sh --delay 1h --count 2 >/dev/null
fila queue stats --queue sh --json | all '.[0] | [.queue, .ready, .leased, .delayed, .dead] == ["sh", 0, 1, 2, 0]'
fila queue list --json | all 'map(select(.queue == "sh") | .delayed) == [2]'

seq 40 | fila enqueue --queue sh-many --payload - --json | all 'length == 40'
fila work --queue sh-many --count 40 --parallel 8 --json |
  all 'all(.acked == true) and (map(.payload | tonumber) | sort) == [range(1; 41)]'
printf '\377' | fila enqueue --queue sh-many --payload - >/dev/null
fila work --queue sh-many --no-ack --parallel 2 --json | all '.[0] | .payload_base64 == "/w==" and .acked == false'

fila enqueue --queue sh-dead --payload bad --task-id d1 >/dev/null
exits 1 fila work --queue sh-dead --count 2 --wait 1m --id me --exec false --json | all 'map(.acked) == [false, false]'
fila dlq list --queue sh-dead --json |
  all 'map([.task_id, .attempt, .last_attempt.worker_id, .last_attempt.end]) == [["d1", 2, "me", "ATTEMPT_END_NACKED"]]'
[[ $(fila dlq list --queue sh-dead | awk 'NR == 2 { print $1, $3 }') == 'd1 2' ]]
fila dlq redrive --queue sh-dead --task-id d1 --task-id d2 --json | all '.[0] | [.redriven, .not_found, .dead] == [1, 1, 0]'
exits 3 fila dlq redrive --queue sh-dead | grep -qx 'redriven 0, dead 0'
[[ $(fila work --queue sh-dead --exec "echo \$FILA_QUEUE \$FILA_TASK_ID \$FILA_ATTEMPT \$(cat)") == 'sh-dead d1 3 bad' ]]

exits 2 fila enqueue --queue 'Not A Name' --payload x
exits 2 fila work --parallel 0
exits 3 fila work --queue sh-dead --wait 0s
exits 3 fila task get --queue sh --task-id none
exits 3 fila queue stats --queue sh-none
exits 2 fila inspect --data-dir ./none

fila status --json | all '.[0] | .cluster_id != "" and .commit_index > 0 and (.queues | length) > 0 and
  (.members | map(.node_id) == [1, 2, 3] and all(.address and .role and .committed_index and .prepared_index))'
fila cluster events --json | all 'any(.name == "election_win") and all(.node_id and .lamport and .detail)'
fila cluster replace-member --node 1 --json | all '.[0].already_member'
fila cluster transfer --to "$(fila status --json | jq .leader_id)" --json | all '.[0].leader_id > 0'
for mode in library unary stream 'batch --batch 5' cycle; do
  read -ra words <<<"$mode"
  fila bench --mode "${words[@]}" --messages 10 --concurrency 2 --payload-bytes 8 --json |
    all '.[0] | .messages == 10 and .errors == 0 and .throughput_per_s > 0 and
      ([.mode, .avg_ms, .p50_ms, .p90_ms, .p95_ms, .p99_ms, .p999_ms, .max_ms, .longest_gap_ms] | all)'
done

# Every setting is still known, in a file and as a flag.
filad --config settings.toml --print-config >/dev/null 2>&1
help=$(filad --help)
while read -r name _; do
  [[ $help == *"--$name "* ]]
done <settings.toml
[[ $(FILA_MAX_ATTEMPTS=9 filad --print_config --lease-default=1m) == *'lease_default = "1m"'*'max_attempts = 9'* ]]
exits 2 filad --port none

#!/usr/bin/env bash
# A script written against what release aae15b6 added to the command line. Frozen: never edit it.
# shellcheck disable=SC2016  # the commands of workers expand their own variables
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# is EXPECTED FOUND
is() { [[ $2 == "$1" ]] || { echo "expected '$1', found '$2'" >&2; false; }; }
# json FILTER ARGUMENTS…: applies FILTER to what fila prints.
json() { fila "${@:2}" --json | jq -cr "$1"; }
code() { if fila "$@" >/dev/null 2>&1; then echo 0; else echo $?; fi; }

counts='.set | [.state, .pending, .done, .failed]'
is '["SET_STATE_OPEN",0,0,0]' "$(json "$counts" set open album zip --queue zips --header to=ana --abandon-after 1d)"
printf '%s\n' a b | fila enqueue --queue photos --set album >/dev/null
is '["SET_STATE_CLOSED",2,0,0]' "$(json "$counts" set close album)"
is zips "$(json 'select(.name == "album").queue' set list)"
is album "$(fila work --queue photos --exec 'echo "$FILA_SET"')"
is 1 "$(code work --queue photos --exec 'exit 65')"
is 1 "$(code set wait album)"
is '["SET_STATE_FINISHED",0,1,1]' "$(json "$counts" set show album)"
is 'album 1 1 ana' "$(fila work --queue zips --exec \
  'echo "$FILA_HEADER_FILA_SET $FILA_HEADER_FILA_SET_DONE $FILA_HEADER_FILA_SET_FAILED $(printenv FILA_HEADERS | jq -r .to)"')"
is 1 "$(code enqueue --queue photos --set album late)"
is 0 "$(code set delete album)"
is 3 "$(code set show album)"

is 1 "$(json .settings.max_leased_per_group queue create fair --max-leased-per-group 1 --time-limit 1h)"
printf '%s\n' ana-1 ana-2 | fila enqueue --queue fair --group ana >/dev/null
fila enqueue --queue fair --group bob bob-1 >/dev/null
fila enqueue --queue fair --priority 5 urgent >/dev/null
is $'urgent\nana-1\nbob-1' "$(json .payload work --queue fair --no-ack --lease 1h --count 3)"
is 3 "$(code work --queue fair --wait 0s)"
is '[4,1,3]' "$(json '[.added, .ready, .leased]' queue stats fair)"

fila queue create slow --max-attempts 1 >/dev/null
fila enqueue --queue slow --task-id s --time-limit 1s x >/dev/null
is 1 "$(code work --queue slow --exec 'sleep 600')"
is 1 "$(code enqueue --queue slow --task-id s --time-limit 1s x --wait)"
is ATTEMPT_END_TIMED_OUT "$(json '.attempts[0].end' task get --queue slow s)"
is FIRST_TASK_STATE_DEAD "$(json .first_state enqueue --queue slow --task-id s x 2>/dev/null)"

fila enqueue --queue films --task-id intro --time-limit 2m x >/dev/null
is '[3,10,"encoding"]' "$(fila work --queue films --exec 'echo 3/10 encoding >"$FILA_PROGRESS"
  until fila task get --queue films intro --json | jq -ce ".task.progress // empty | [.done, .total, .note]"; do sleep 0.1; done')"

printf 'one\r\n' | fila enqueue --queue lines --text >/dev/null
printf 'two\r\n' | fila enqueue --queue lines --raw >/dev/null
is $'"one"\n"two\\r"' "$(json '.payload | tojson' task list --queue lines --payload)"

fila schedule create monthly x --cron '0 3 * * *' --queue reports >/dev/null
fila schedule create monthly x --cron '0 3 L * ?' --queue reports --overlap skip --time-limit 1h --replace >/dev/null
is '["0 3 L * ?","OVERLAP_SKIP",0]' \
  "$(json 'select(.schedule.name == "monthly") | [.schedule.cron, .schedule.overlap, .skipped]' schedule list)"

is true "$(json '.members | all(.feature_level >= 2 and (.version | test("^[0-9]+[.][0-9]+[.][0-9]+")))' status)"
fila cluster snapshot --local "$folder/backup" >/dev/null 2>&1
[[ -s $folder/backup ]]
filad --config settings.toml --print-config >/dev/null

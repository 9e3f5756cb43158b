#!/usr/bin/env bash
# A script written against what release 2a00ce77 added to the command line. Frozen: never edit it.
set -Eeuo pipefail
trap 'echo "line $LINENO of commands.sh failed" >&2' ERR

# shows FILTER ARGUMENTS…: FILTER is true of the list of objects that fila prints.
shows() { fila "${@:2}" --json | jq -es "$1" >/dev/null; }

[[ $(fila enqueue --queue late --delay 2h --ttl 1h x 2>&1) == *EXPIRES_BEFORE_DUE* ]]
fila enqueue --queue saved --task-id bad x >/dev/null
fila work --queue saved --count 1 --exec 'exit 65' 2>/dev/null || (($? == 1))
fila enqueue --queue saved --task-id good --group ana y >/dev/null
shows 'map(.queue) | contains(["late", "saved"])' task list --all-queues
saved=$(fila task list saved --json --payload)
fila task import --queue copied <<<"$saved" >/dev/null
shows 'map([.task_id, .group]) == [["good", "ana"]]' task list copied
fila task import --file - --queue copied --include-dead --keep-replace-keys <<<"$saved" >/dev/null
shows '.[0].ready == 2' queue stats copied

fila queue update copied --max-tasks 7 >/dev/null
printf '[queues.copied]\nmax_attempts = 4\n' | fila apply - --reset >/dev/null
shows '.[0].settings | .max_attempts == 4 and (.max_tasks // 0) == 0' queue stats copied
[[ $(fila cluster recover --help) == *recover* && $(filad --help) == *stop_delay* ]]

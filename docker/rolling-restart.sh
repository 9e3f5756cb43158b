#!/usr/bin/env bash
# Replaces the nodes' containers one by one, to change their image or settings. No call fails.
#
# usage: docker/rolling-restart.sh [--wait 120] [NODE…]     such as node1 node2; without names, all nodes
#
# First change the compose file or .env, or build a new image with `docker compose build`. The script replaces a node once the
# others can go on without it, and waits until it is back. If either takes longer than --wait seconds, it exits with 1 and leaves
# the remaining nodes as they are. Fix the cause, and run it again. Compose's variables (COMPOSE_PROJECT_NAME, COMPOSE_FILE, …)
# work here too.
set -o pipefail # not -u: the bash of macOS takes an empty array for unset
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.." || exit 1
# shellcheck source=docker/one-by-one.sh
source docker/one-by-one.sh

readonly lag_entries_max=100
wait_seconds=120 nodes=()
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p;}' docker/rolling-restart.sh; exit 0 ;;
    --wait) [[ ${2-} =~ ^[1-9][0-9]{0,4}$ ]] || wrong "--wait takes a number of seconds"; wait_seconds=$2; shift ;;
    -*) wrong "there is no option $1" ;;
    *) nodes+=("$1") ;;
  esac
  shift
done

if docker compose version >/dev/null 2>&1; then
  compose() { docker compose "$@"; }
else
  compose() { docker-compose "$@"; }
fi

inside() {
  local container
  container=$(compose ps -q "$1") && docker exec "$container" sh -c "$2"
}

replace() { compose up -d --no-deps --no-build --force-recreate "$1"; }

# Prints the ids of the nodes that node $1 sees as down, lagging, damaged or without a vote. Fails if it is not ready itself.
# The address of a node that it has never met is "-".
out_of_step() {
  inside "$1" "fila health --ready $this_node >/dev/null && fila status $this_node" 2>/dev/null | awk -v most="$lag_entries_max" '
    $1 ~ /^[0-9]+$/ && ($2 ~ /:[0-9]+$/ || $2 == "-") { nodes++; if ($3 ~ /blank|joining|removed/ || $4 != "yes" || $5 + 0 > most) print $1 }
    $1 == "node" && /wiped|damaged/ { print $2 + 0 }
    END { exit !nodes }'
}

is_back() {
  local ids
  ids=$(out_of_step "$1") && ! grep -qx "$(id_of "$1")" <<<"$ids"
}

last_words() { compose logs --no-color --tail 5 "$1"; }

services=$(compose config --services) || exit 1
read -rd '' -a all < <(grep -E '^node[0-9]+$' <<<"$services" | sort -V)
((${#nodes[@]})) || nodes=("${all[@]}")
for node in "${nodes[@]}"; do
  [[ " ${all[*]} " == *" $node "* ]] || wrong "there is no node $node; there are: ${all[*]}"
done
replace_one_by_one "${nodes[@]}"

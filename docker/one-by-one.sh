# shellcheck shell=bash
# Replaces nodes one by one, and keeps the majority. Sourced by rolling-restart.sh and kubernetes/roll-out.sh, which set
# `all` (the names of all nodes, each ending in its id) and `wait_seconds`, and define these functions:
#
#   inside NODE COMMAND   runs a shell command in the node's container
#   replace NODE          replaces the container
#   is_back NODE          true if the node serves and votes
#   last_words NODE       prints the end of its log
declare -a all
declare wait_seconds
# For `fila` inside a container, whose shell expands them.
# shellcheck disable=SC2016
readonly this_node='--timeout 5s --server "127.0.0.1:$FILA_PORT"' other_nodes='${FILA_SERVERS:+--server "$FILA_SERVERS"}'

wrong() { echo "${0##*/}: $1 ($0 --help)" >&2; exit 2; }

id_of() { echo "${1##*[!0-9]}"; }

# True if node $1 can stop; else sets `why`. Tries the check in each container, because some may be down or cut off.
can_stop() {
  local node said
  why=
  for node in "${all[@]}"; do
    said=$(inside "$node" "fila cluster can-stop --node $(id_of "$1") --wait 0s --json $this_node $other_nodes" 2>/dev/null) && return
    # Waiting won't help the only voter. Only its own word counts, because another node may not know that the cluster grew.
    [[ $node != "$1" || $said != *'"nodes":1,'* ]] || return 0
    [[ ! $said =~ \"reason\":\"(.*)\" ]] || why=${why:-${BASH_REMATCH[1]}}
  done
  why=${why:-"fila cluster can-stop got no answer in any container"}
  return 1
}

give_up() { echo "${0##*/}: $1 after $wait_seconds s; nothing else was touched. $2" >&2; }

# True if node $1 has found the leader, but is joining or removed. Such a node never gets ready.
follows_without_vote() {
  local said
  said=$(inside "$1" "fila status --json $this_node" 2>/dev/null) && [[ $said =~ \"leader_id\":[1-9] ]] &&
    grep -oE '\{[^{}]*"MEMBERSHIP_(JOINING|REMOVED)"[^{}]*\}' <<<"$said" | grep "\"node_id\":$(id_of "$1")[,}]" >/dev/null
}

wait_until_back() {
  local deadline=$((SECONDS + wait_seconds))
  until is_back "$1"; do
    if follows_without_vote "$1"; then
      echo "$1 runs, but does not vote; to add it: fila cluster add-member $(id_of "$1")"
      return
    fi
    if ((SECONDS > deadline)); then
      give_up "$1 is not ready and in step" "Its log ends with:"
      last_words "$1" >&2
      exit 1
    fi
    sleep 0.2
  done
}

# Sets `next` to the first of these nodes that can stop. So a broken node gets its turn before those that it holds up.
wait_for_next() {
  local deadline=$((SECONDS + wait_seconds)) reasons
  # The first gets two tries, so that a change of leader does not upset the order.
  next=$1
  can_stop "$next" && return
  while true; do
    reasons=
    for next in "$@"; do
      can_stop "$next" && return
      reasons+=$'\n'"Without $next: $why"
    done
    if ((SECONDS > deadline)); then
      give_up "no node can stop" "$reasons"
      exit 1
    fi
    sleep 0.2
  done
}

replace_one_by_one() {
  local node left
  while (($#)); do
    wait_for_next "$@"
    replace "$next" || exit 1
    wait_until_back "$next"
    echo "$next is back"
    left=()
    for node in "$@"; do
      [[ $node == "$next" ]] || left+=("$node")
    done
    set -- "${left[@]}"
  done
}

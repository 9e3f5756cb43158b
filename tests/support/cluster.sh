# What the tests that are scripts need of a cluster. Sourced by them.
# shellcheck source=tests/support/results.sh
source "$(dirname "${BASH_SOURCE[0]}")/results.sh"

ports_program=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../harness/ports.py")

# base_port [--local]: prints the first of 100 ports that no other test gets while this script runs.
base_port() { "$ports_program" $$ "$@"; }

# leader FILA SERVERS SECONDS: prints the id of the node that leads, waiting for one as long as that, because leadership may
# be changing hands; nothing if none does.
leader() {
  local id='' until=$((SECONDS + $3))
  while [[ -z $id ]] && ((SECONDS < until)); do
    id=$("$1" --server "$2" status --json | sed -n 's/.*"leader_id": *\([1-9][0-9]*\).*/\1/p' | head -n 1)
    [[ -n $id ]] || sleep 0.05
  done
  echo "$id"
}

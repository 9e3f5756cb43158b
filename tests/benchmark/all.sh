#!/usr/bin/env bash
# Measures the figures of docs/operate/performance.md, except Celery's, and draws its charts. README.md says what it needs.
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 1
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
readonly here=tests/benchmark port=19551
failed=0

# measure COMMAND…: goes on after a failure, because the others take long.
measure() {
  printf '\n## %s\n\n' "$*"
  "$@" || { echo "failed: $*" >&2; failed=1; }
}

# on_cluster COMMAND…: for a benchmark that starts no nodes.
# shellcheck disable=SC2317,SC2329  # measure calls it
on_cluster() (
  local place=(--base-port "$port" --data-dir build/benchmark-nodes)
  trap './run-local.sh --clean "${place[@]}" >&2' EXIT
  ./run-local.sh --no-build --detach "${place[@]}" >&2 && FILA_SERVERS=127.0.0.1:$port "$@"
)

fila_build_for_tests release filad fila bench_floor >&2 || exit 1
measure $here/ratios.py --rounds 3 --seconds 3 --stored 3000000 --listed 1000000 --chart docs/pictures/compare.svg
measure $here/compare/run --no-build --rounds 3 --seconds 8 --systems fila,rabbitmq,nats,river \
  --loads light-100,connections-64
measure $here/service.py --chart docs/pictures/service.svg
measure $here/history.py
measure on_cluster $here/group_rate.py --concurrency 1 --beside nothing ungrouped --handler-ms 0 10 --prefetch default
measure $here/group_share.py
measure $here/group_share.py --other-groups 100000 --orders slow-first steady
measure $here/sweep/run.py --against last --rounds 3
measure $here/sweep/run.py clients '*.work.limit-*' 'py.work.1.*' --rounds 3 --scale 4 --payload-bytes 256
measure $here/sweep/run.py 'cli.work.8*' cli.add.lines --rounds 3 --scale 10 --payload-bytes 256
measure $here/applications/run.py
measure $here/outbox.py
measure $here/typescript.py
measure $here/post_compare.py
measure $here/memory.py
measure $here/waiting.py
measure $here/holding.py
measure $here/failover.py
measure $here/full_link.py
exit "$failed"

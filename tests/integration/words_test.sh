#!/usr/bin/env bash
# The words test: adds every line of a word list to three nodes, with mixed priorities and groups, while two workers take them.
# Meanwhile the web page is open on every node, and the leader is killed and restarted twice. In the end, the workers must have
# acknowledged exactly the list.
#
# usage: words_test.sh [LIST]     needs a build (./run-local.sh or ./run-tests.sh makes one); prints gtest's words at the end
set -u
usage() { sed -n '2,/^# usage/{s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage; exit 0 ;;
  -*) echo "words_test.sh: there is no option $1 (words_test.sh --help)" >&2; exit 2 ;;
esac
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/support/cluster.sh
source "$top/tests/support/cluster.sh"
fila=$top/build/release/bin/fila
list=${1:-/usr/share/dict/american-english}
readonly nodes=3 waves=5 parallel=64 drain_seconds_max=300
kinds=('' '--priority 9' '--group a' '--group b' '--priority 5 --group a' '--priority 5 --group b')
pids=() workers=() producers=() killed=

cluster() { "$top/run-local.sh" --no-build --nodes "$nodes" --base-port "$port" --data-dir "$work/data" "$@"; }
server() { echo "127.0.0.1:$((port + $1 - 1))"; }

clean_up() {
  kill -KILL "${pids[@]}" 2>/dev/null
  cluster --stop >/dev/null
}
script_is_test Words.EveryWordIsDeliveredAndAcknowledged

lines_of() { wc -l <"$1"; }

receipts() { cat "$work"/receipts-* | wc -l; }

# produce KIND FILE: adds the lines of the file, with the options of this kind.
produce() {
  local options
  read -ra options <<<"${kinds[$1]}"
  touch "$work/receipts-${2##*/}"
  "$fila" --server "$servers" enqueue "${options[@]}" --payload - <"$2" >"$work/receipts-${2##*/}" 2>>"$work/enqueue.err" &
  producers+=($!) pids+=($!)
}

# Starts to add the next part of the list, with one producer for each kind.
send_wave() {
  local kind
  for kind in "${!kinds[@]}"; do produce "$kind" "${parts[kind]}"; done
  parts=("${parts[@]:${#kinds[@]}}")
}

wait_for_waves() {
  local pid
  for pid in "${producers[@]}"; do
    wait "$pid" || fail "enqueue ended with $?: $(tail -n 3 "$work/enqueue.err")"
  done
  producers=()
}

# A restart would hide a crash.
expect_no_crash() {
  local i
  ! grep -h invariant_broken "$work"/data/*.log || fail "a node broke an invariant"
  for ((i = 1; i <= nodes; i++)); do
    [[ $i == "$killed" ]] || kill -0 "$(cat "$work/data/$i.pid")" || fail "node $i ended by itself"
  done
}

# Kills the leader as soon as it has confirmed the first words of a new wave.
kill_leader() {
  local id before
  expect_no_crash
  id=$(leader "$fila" "$servers" "$drain_seconds_max")
  [[ -n $id ]] || fail "there is no leader"
  before=$(receipts)
  send_wave
  while (($(receipts) == before)) && kill -0 "${producers[@]}" 2>/dev/null; do sleep 0.01; done
  kill -KILL "$(cat "$work/data/$id.pid")" || fail "node $id was not running"
  killed=$id
  echo "killed node $id, the leader, after $(receipts) receipts and $(cat "$work"/worker-*.out | wc -l) deliveries"
}

restart() {
  expect_no_crash
  cluster --detach >"$work/restart.log" 2>&1 || fail "the killed node does not start again: $(tail -n 1 "$work/restart.log")"
  killed=
}

[[ -r $list ]] || fail "no word list $list (apt install wamerican)"
total=$(lines_of "$list")
port=$(base_port --local)
servers=$(server 1),$(server 2),$(server 3)

cluster --detach >"$work/start.log" 2>&1 || fail "the cluster does not start: $(tail -n 1 "$work/start.log")"
echo "$total words in $waves waves, workers at nodes 2 and 3, node $(leader "$fila" "$servers" "$drain_seconds_max") leads"
mapfile -t http_ports < <(sed -n 's/.*, HTTP on \([0-9]*\).*/\1/p' "$work/start.log")
((${#http_ports[@]} == nodes)) || fail "not every node has an HTTP port: $(cat "$work/start.log")"
python3 "$top/tests/integration/open_page.py" "$work/seen" "${http_ports[@]}" >"$work/page.out" 2>&1 &
page=$!
pids+=("$page")

# The first word waits until the page has shown it, so the page meets a priority and a group however fast the workers are.
head -n 1 "$list" >"$work/first"
produce -1 "$work/first"
deadline=$((SECONDS + drain_seconds_max))
until [[ -e $work/seen ]]; do
  expect_no_crash
  kill -0 "$page" || fail "the page failed: $(tail -n 1 "$work/page.out")"
  ((SECONDS < deadline)) || fail "the page does not show the first word: $(cat "$work/enqueue.err")"
  sleep 0.1
done

touch "$work"/worker-{2,3}.out
for i in 2 3; do
  "$fila" --server "$(server $i)" work --count 0 --parallel "$parallel" --json >"$work/worker-$i.out" 2>"$work/worker-$i.err" &
  workers+=($!) pids+=($!)
done
# The words go in waves, so that some are left for each kill, however fast the nodes are.
tail -n +2 "$list" | split -d -a 2 -n "r/$((waves * ${#kinds[@]}))" - "$work/part-"
parts=("$work"/part-*)

send_wave
for _ in first second; do
  wait_for_waves
  kill_leader
  send_wave
  wait_for_waves
  restart
done
(($(receipts) == total)) || fail "$(receipts) receipts for $total words"
echo "all $total words are acknowledged as enqueued"

deadline=$((SECONDS + drain_seconds_max))
until "$fila" --server "$servers" queue stats --json >"$work/stats" 2>"$work/stats.err" &&
  grep -q '"ready": *0[,}].*"leased": *0[,}].*"delayed": *0[,}]' "$work/stats"; do
  ((SECONDS < deadline)) || fail "the queue is not empty after $drain_seconds_max s: $(cat "$work/stats" "$work/stats.err")"
  sleep 0.2
done
for pid in "${workers[@]}"; do
  kill -INT "$pid" || fail "a worker ended before it was stopped: $(tail -n 1 "$work"/worker-*.err)"
done
for pid in "${workers[@]}"; do
  wait "$pid"
  code=$?
  ((code == 0)) || fail "a worker ended with $code: $(tail -n 1 "$work"/worker-*.err)"
done
kill -TERM "$page"
wait "$page" || fail "the page failed: $(tail -n 1 "$work/page.out")"
cat "$work/page.out"
expect_no_crash

python3 - "$list" "$work"/worker-*.out <<'PY' || fail "the delivered words are not the list"
import collections, json, sys
words = collections.Counter(open(sys.argv[1], "rb").read().decode().split("\n")[:-1])
delivered, attempts = collections.Counter(), collections.defaultdict(list)
for path in sys.argv[2:]:
    for line in open(path, encoding="utf-8"):
        task = json.loads(line)
        if task["task_id"] not in attempts:
            delivered[task["payload"]] += 1
        attempts[task["task_id"]].append(task["attempt"])
again = [sorted(tries) for tries in attempts.values() if len(tries) > 1]
unmarked = [tries for tries in again if tries[0] == tries[1] or tries[-1] == 1]
missing, invented = words - delivered, delivered - words
print(f"{sum(words.values())} words, {sum(delivered.values())} delivered, {sum(missing.values())} missing, "
      f"{sum(invented.values())} invented, {len(again)} delivered again, all of them with attempt > 1: {not unmarked}")
for title, found in (("missing", list(missing)), ("invented", list(invented)), ("unmarked", unmarked)):
    if found:
        print(title, found[:20])
sys.exit(1 if missing or invented or unmarked else 0)
PY
pass

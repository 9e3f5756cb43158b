#!/usr/bin/env bash
# Tests the Debian package as its users see it: builds it, then installs, upgrades, breaks, removes and purges it in a container
# that runs systemd. It also upgrades from the packaging of 0.6.0, around today's programs. Then it installs the release archive
# there, as the manual says. Prints gtest's words.
#
# usage: package_test.sh     needs a Docker engine and the image debian:bookworm-slim (docker/make-base.sh makes it)
set -u
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/support/results.sh
source "$top/tests/support/results.sh"
readonly image=fila-package-test container=fila-package-test-$$ wait_seconds=60
readonly older=0.1.0+test1 newer=0.1.0+test2
# 0.6.0's package brought /etc/fila/fila.toml, and started a node with it.
readonly self_starting=0.1.0+test0 self_starting_commit=5f0090015eb675cf931c6743200f37c1e92ce7e9
# What systemd needs to manage services in a container.
readonly rights=(--cap-add SYS_ADMIN --security-opt seccomp=unconfined --cgroupns host -v /sys/fs/cgroup:/sys/fs/cgroup
  --tmpfs /run --tmpfs /run/lock)
failures=0

inside() { docker exec "$container" "$@"; }
# As an ordinary user.
fila() { docker exec -u nobody "$container" fila "$@"; }
service() { inside systemctl show fila --property "$1" --value; }
install() { inside apt-get -qq -o Dpkg::Use-Pty=0 install -y --no-install-recommends "/packages/fila_$1_$architecture.deb"; }

# wait_until COMMAND…
wait_until() {
  local deadline=$((SECONDS + wait_seconds))
  until "$@"; do
    ((SECONDS < deadline)) || { echo "after $wait_seconds s still not: $*"; return 1; }
    sleep 0.2
  done
}

is() { [[ $(service "$1") == "$2" ]]; }

has_booted() { [[ $(inside systemctl is-system-running 2>/dev/null) == @(running|degraded) ]]; }
reboot() { docker restart "$container" && wait_until has_booted; }
purge() { inside apt-get -qq -o Dpkg::Use-Pty=0 purge -y fila; }
runs_no_node() { is ActiveState inactive && inside test ! -e /var/lib/fila; }

# code_in HEADING [LANGUAGE]: the blocks of that section of servers.md, for root.
code_in() {
  awk -v heading="## $1" -v fence="\`\`\`${2:-}" '/^## / { here = $0 == heading }
    /^```/ { wanted = !code && $0 == fence; code = !code; next } here && wanted' "$top/docs/operate/servers.md" | sed 's/sudo //'
}

# run NAME: runs the test, which ends at the first command that fails.
run() {
  local code result=OK
  begin_test "Package.$1"
  (set -ex; "$1") 2>&1
  code=$?
  ((code == 0)) || { result=FAILED failures=$((failures + 1)); inside journalctl -u fila -n 20 --no-pager 2>&1; }
  end_test "$result"
}

LintianFindsNoErrors() { inside lintian --fail-on error "/packages/fila_${newer}_$architecture.deb"; }

ItStartsNoNodeUntilItIsConfigured() {
  [[ $(install "$older") == *'runs no node here until'* ]]
  runs_no_node
  reboot
  runs_no_node
  inside systemctl start fila
  runs_no_node
  install "$newer"
  runs_no_node
  purge
}

ItServesOnceConfigured() {
  install "$older"
  inside bash -ec "$(code_in 'The service')"
  is ActiveState active
  fila enqueue --queue kept hello
  [[ $(service StatusText) == 'node 1 '* ]]
}

# The endpoint is the node's own API, where the payload adds another task.
ItPostsTasks() {
  fila enqueue --queue to-post '{"payload_text": "posted"}'
  fila work --queue to-post --post http://127.0.0.1:8080/v1/queues/posted/tasks
  [[ $(fila work --queue posted) == posted* ]]
}

# Nothing listens on port 1, and only libpq can say so.
ItBringsLibpq() { [[ $(fila outbox status --database postgres://127.0.0.1:1 2>&1) == *'connection to server'* ]]; }

AnUpgradeKeepsSettingsAndTasks() {
  local before
  before=$(service MainPID)
  inside sed -i 's/^#max_attempts = .*/max_attempts = 7/' /etc/fila/fila.toml
  install "$newer"
  is ActiveState active
  [[ $(service MainPID) != "$before" ]]
  inside grep -qx 'max_attempts = 7' /etc/fila/fila.toml
  fila task list --queue kept | grep -q ready
}

ItComesBackAfterAReboot() {
  reboot
  is ActiveState active
  fila task list --queue kept | grep -q ready
}

AnUpgradeLeavesAStoppedNodeStopped() {
  inside systemctl stop fila
  inside dpkg --install "/packages/fila_${newer}_$architecture.deb"
  is ActiveState inactive
  inside systemctl start fila
}

AKilledNodeComesBack() {
  inside systemctl kill --signal KILL fila
  wait_until is NRestarts 1
  wait_until is ActiveState active
}

WrongSettingsStopItForGood() {
  inside sh -c 'echo "port = 0" >>/etc/fila/fila.toml'
  if inside systemctl restart fila; then exit 1; fi
  is ActiveState failed
  is ExecMainStatus 2
  inside sed -i '/^port = 0$/d' /etc/fila/fila.toml
  inside systemctl restart fila
}

RemovingKeepsTheData() {
  inside apt-get -qq -o Dpkg::Use-Pty=0 remove -y fila
  is ActiveState inactive
  inside test -d /var/lib/fila
  install "$newer"
  inside systemctl start fila
  fila task list --queue kept | grep -q ready
}

PurgingLeavesNothing() {
  purge
  inside test ! -e /var/lib/fila
  inside test ! -e /etc/fila
}

OneCommandSetsUpANodeForOtherMachines() {
  local address
  address=$(inside hostname -i)
  install "$newer"
  inside bash -ec "cd /srv; $(code_in 'The service' bash | sed "s/10.0.0.1/$address/")"
  [[ $(fila --server "$address:50051" --tls-ca /etc/fila/ca.pem enqueue hello 2>&1) == *UNAUTHENTICATED* ]]
  purge
  inside rm -r /etc/fila /srv/pki
}

# upgrade_keeps_the_node_of_060 COMMAND: the command can change its settings. Nobody is there to answer a question of dpkg's.
upgrade_keeps_the_node_of_060() {
  local before settings
  install "$self_starting"
  fila enqueue --queue kept hello
  inside sh -c "$1"
  before=$(service MainPID) settings=$(inside cat /etc/fila/fila.toml)
  install "$newer"
  is ActiveState active
  [[ $(service MainPID) != "$before" && $(inside cat /etc/fila/fila.toml) == "$settings" ]]
  ItComesBackAfterAReboot
  PurgingLeavesNothing
}

ANodeThat060StartedRunsOn() { upgrade_keeps_the_node_of_060 true; }
ANodeOf060KeepsItsOwnSettings() { upgrade_keeps_the_node_of_060 "echo 'data_dir = \"/var/lib/fila\"' >/etc/fila/fila.toml"; }

TheArchiveInstallsAsTheManualSays() {
  inside bash -ec "cp -r /packages/download /tmp; cd /tmp/download; $(code_in 'Install from the archive')"
  runs_no_node
  inside make-certificates.sh cluster /srv/pki fila.example
  inside bash -ec "$(code_in 'The service' | sed 's|/usr/share|/opt/fila/share|')"
  is ActiveState active
  [[ $(service ExecStart) == */opt/fila/bin/filad* ]]
  fila enqueue hello
  ItPostsTasks
  inside test -e /var/lib/fila/LOCK
}

need_image Package bookworm
architecture=$(dpkg --print-architecture) || skip_suite Package "this is not Debian"
trap 'docker rm -f "$container" >/dev/null 2>&1; rm -rf "$packages"' EXIT
packages=$(mktemp -d "${TMPDIR:-/tmp}/fila-package-XXXXXX")
for version in "$older" "$newer"; do
  "$top/scripts/make-deb.sh" --programs "$top/build/release/bin" "$version" && mv "$top/build/fila_${version}_$architecture.deb" "$packages" || exit 1
done
"$top/scripts/make-release.sh" --programs "$top/build/release/bin" --output "$packages/download" || exit 1
tests_of_060=(ANodeThat060StartedRunsOn ANodeOf060KeepsItsOwnSettings)
if git -C "$top" cat-file -e "$self_starting_commit" 2>/dev/null; then
  mkdir "$packages/0.6.0" && git -C "$top" archive "$self_starting_commit" | tar -xC "$packages/0.6.0" || exit 1
  "$packages/0.6.0/scripts/make-deb.sh" --programs "$top/build/release/bin" --output "$packages" "$self_starting" || exit 1
else
  for test in "${tests_of_060[@]}"; do (skip_suite "Package.$test" "git does not have 0.6.0; try git fetch --unshallow"); done
  tests_of_060=()
fi
docker build -q -t "$image" - <<'DOCKERFILE' || exit 1
FROM debian:bookworm-slim
RUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends systemd systemd-sysv dbus lintian man-db >/dev/null
STOPSIGNAL SIGRTMIN+3
CMD ["/lib/systemd/systemd"]
DOCKERFILE
docker run -d --name "$container" "${rights[@]}" -v "$packages:/packages:ro" "$image" >/dev/null || exit 1
wait_until inside systemctl is-system-running 2>/dev/null
for test in LintianFindsNoErrors ItStartsNoNodeUntilItIsConfigured ItServesOnceConfigured ItPostsTasks ItBringsLibpq \
  AnUpgradeKeepsSettingsAndTasks ItComesBackAfterAReboot AnUpgradeLeavesAStoppedNodeStopped AKilledNodeComesBack \
  WrongSettingsStopItForGood RemovingKeepsTheData PurgingLeavesNothing OneCommandSetsUpANodeForOtherMachines \
  "${tests_of_060[@]}" TheArchiveInstallsAsTheManualSays; do
  run "$test"
done
((failures == 0))

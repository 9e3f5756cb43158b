#!/usr/bin/env bash
# Tests the Debian package as its users see it: builds it, then installs, upgrades, breaks, removes and purges it in a container
# that runs systemd. Then it installs the release archive there, as the manual says. Prints gtest's words.
#
# usage: package_test.sh     needs a Docker engine and the image debian:bookworm-slim (docker/make-base.sh makes it)
set -u
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/support/results.sh
source "$top/tests/support/results.sh"
readonly image=fila-package-test container=fila-package-test-$$ wait_seconds=60
readonly older=0.1.0+test1 newer=0.1.0+test2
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

ItServesOnceInstalled() {
  install "$older"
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
  inside test -d /var/lib/fila
  install "$newer"
  fila task list --queue kept | grep -q ready
}

PurgingLeavesNothing() {
  inside apt-get -qq -o Dpkg::Use-Pty=0 purge -y fila
  inside test ! -e /var/lib/fila
  inside test ! -e /etc/fila
}

TheArchiveInstallsAsTheManualSays() {
  local commands
  commands=$(awk '/^## / { here = /from the archive/ } /^```/ { code = !code; next } here && code' "$top/docs/operate/servers.md")
  inside bash -ec "cp -r /packages/download /tmp; cd /tmp/download; ${commands//sudo /}"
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
docker build -q -t "$image" - <<'DOCKERFILE' || exit 1
FROM debian:bookworm-slim
RUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends systemd systemd-sysv dbus lintian man-db >/dev/null
CMD ["/lib/systemd/systemd"]
DOCKERFILE
docker run -d --name "$container" "${rights[@]}" -v "$packages:/packages:ro" "$image" >/dev/null || exit 1
wait_until inside systemctl is-system-running 2>/dev/null
for test in LintianFindsNoErrors ItServesOnceInstalled ItPostsTasks ItBringsLibpq AnUpgradeKeepsSettingsAndTasks \
  AKilledNodeComesBack WrongSettingsStopItForGood RemovingKeepsTheData PurgingLeavesNothing TheArchiveInstallsAsTheManualSays; do
  run "$test"
done
((failures == 0))

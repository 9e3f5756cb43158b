#!/usr/bin/env bash
# usage: scripts/when-idle.sh COMMAND…
# Runs the command in a session of its own, with the processor time that nothing else wants. On SIGTERM to its process
# group, this ends only after the command has.
#
# With autogroups, Linux first divides the time between sessions, whatever the priorities of their processes. Tests start
# sessions too, so the whole session needs the lowest priority.
# shellcheck disable=SC2016  # for the inner shell
exec setsid bash -c '
  trap exit TERM
  echo 19 2>/dev/null >/proc/self/autogroup
  nice -n 19 chrt --idle 0 "$@"' when-idle "$@"

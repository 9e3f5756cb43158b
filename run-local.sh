#!/usr/bin/env bash
# A cluster on this machine: builds, starts the nodes, waits for a leader. `./run-local.sh --help` has the options.
# The release archive and the Debian package have this script too, beside programs that need no build.
set -u
# Real paths all through: /proc names a process's program and a node's data by them.
top=$(dirname "$(realpath "${BASH_SOURCE[0]}" 2>/dev/null || echo "$0")")
# shellcheck source=scripts/packages.sh
source "$top/scripts/packages.sh"
filad=$top/build/release/bin/filad
fila=$top/build/release/bin/fila
data_dir=$top/data build=yes
readonly state_dir=${XDG_STATE_HOME:-${HOME:-}/.local/state}/fila
if [[ ! -e $top/CMakeLists.txt && -e $top/bin/filad ]]; then
  filad=$top/bin/filad fila=$top/bin/fila build=no
  [[ -w $top || -w $data_dir ]] || data_dir=$state_dir
elif [[ ! -e $top/CMakeLists.txt && $top == */share/doc/fila ]]; then
  filad=${top%/share/doc/fila}/bin/filad fila=${top%/share/doc/fila}/bin/fila build=no data_dir=$state_dir
fi
readonly nodes_max=9 stop_seconds_max=10 leader_seconds_max=60

usage() {
  cat <<'HELP'
usage: ./run-local.sh [--nodes 3] [--base-port 50051] [--data-dir data] [--detach] [--no-build] [--stop] [--clean]
                      [-- NODE FLAGS]
       ./run-local.sh --sandbox [--nodes 3] [--base-port 50051] [--no-build] [-- NODE FLAGS]

Installs missing packages with apt, builds filad and fila, starts the nodes, waits for a leader, and prints the addresses.
ENTER or Ctrl-C stops the nodes. In the release archive and the Debian package, it installs and builds nothing.

  --nodes N        number of nodes: 1, 3, 5, 7 or 9 (default: as many as last time, or 3). To change it, see below
  --base-port P    node 1 listens on port P of 127.0.0.1 (default 50051), node 2 on the next, and so on. Legacy JSON
                   clients use ports from 8000, and HTTP from 8080; another P shifts them by the same amount, or turns
                   them off if that is no valid port
  --data-dir DIR   node i keeps its data in DIR/i, its log in DIR/i.log, its process id in DIR/i.pid (default data;
                   in the Debian package, or an archive that you can't write to, ~/.local/state/fila)
  --detach         leave the nodes running; if some run already, start only the others
  --no-build       use the programs in build/release as they are
  --stop           stop the nodes of DIR
  --clean          stop the nodes of DIR and delete their data and logs; with --detach, then start new ones
  --sandbox        start a throwaway cluster of 3 or 5 nodes instead, and a page on which you can break it, with a
                   guided tour. The page is on port 8070, shifted like HTTP. Needs Python 3.11; leaves DIR alone
  -- FLAGS         flags for every node (see `filad --help`)

To grow or shrink a cluster, give another number, odd or even. Nodes that run get the new list, one restart at a time.
This script always runs nodes 1 to N, so remove the highest ids.

  grow             ./run-local.sh --detach --nodes 5 && fila cluster add-member 4 5
  shrink           fila cluster remove-member 4 5 && ./run-local.sh --detach --nodes 3
HELP
}

wrong() { echo "run-local.sh: $1 (see ./run-local.sh --help)" >&2; exit 2; }

nodes='' nodes_before=0 base_port=50051 detach=no stop=no clean=no sandbox=no not_for_sandbox=
node_flags=()

number() { [[ $2 =~ ^[0-9]{1,5}$ ]] || wrong "$1 takes a number, not '$2'"; }

# Prints how many nodes the cluster in the data directory had last; 0 if there is none.
last_size() {
  local id
  for ((id = nodes_max; id > 0; id--)); do [[ ! -e $data_dir/$id/LOCK ]] || break; done
  ((id > 0)) && grep -sx -m 1 '[1-9]' "$data_dir/nodes" || echo "$id"
}

parse() {
  local flag value
  while (($#)); do
    flag=$1
    case $flag in
      --nodes=* | --base-port=* | --data-dir=*) value=${flag#*=} flag=${flag%%=*} ;;
      --nodes | --base-port | --data-dir)
        (($# > 1)) || wrong "$flag needs a value"
        value=$2
        shift ;;
    esac
    [[ ! $flag =~ ^--(data-dir|detach|stop|clean)$ ]] || not_for_sandbox=$flag
    case $flag in
      --nodes) number "$flag" "$value"; nodes=$((10#$value)) ;;
      --base-port) number "$flag" "$value"; base_port=$((10#$value)) ;;
      --data-dir) [[ -n $value ]] || wrong "--data-dir is empty"; data_dir=$value ;;
      --detach) detach=yes ;;
      --no-build) build=no ;;
      --stop) stop=yes ;;
      --clean) clean=yes ;;
      --sandbox) sandbox=yes ;;
      --help | -h) usage; exit 0 ;;
      --) shift; node_flags=("$@"); break ;;
      *) wrong "unknown argument '$flag'" ;;
    esac
    shift
  done
  if [[ $sandbox == yes ]]; then
    [[ -z $not_for_sandbox ]] || wrong "the sandbox keeps nothing and runs until ENTER or Ctrl-C, so it takes no $not_for_sandbox"
    [[ ${nodes:=3} == [35] ]] || wrong "the sandbox has 3 or 5 nodes, not $nodes"
    return
  fi
  data_dir=$(realpath -m -- "$data_dir")
  [[ $clean == yes ]] || nodes_before=$(last_size)
  nodes=${nodes:-$((nodes_before > 0 ? nodes_before : 3))}
  ((nodes >= 1 && nodes <= nodes_max && (nodes % 2 || nodes_before > 0))) ||
    wrong "--nodes is odd, 1 to $nodes_max, not $nodes"
  ((base_port >= 1 && base_port + nodes - 1 <= 65535)) || wrong "--base-port $base_port leaves no ports for $nodes nodes"
  [[ $stop == no || $detach == no ]] || wrong "--stop and --detach exclude each other"
  [[ ! -e $data_dir || -d $data_dir ]] || wrong "--data-dir $data_dir is no directory"
  [[ ! -d $data_dir || -x $data_dir ]] || wrong "--data-dir $data_dir belongs to another user; try sudo"
}

# True if process $1 has the file $2 open. This finds a node whose folder was moved while it ran.
has_open() {
  local file
  for file in "/proc/$1/fd"/*; do [[ ! $file -ef $2 ]] || return 0; done
  return 1
}

# Prints the process id of node $1, if the process that the pid file names really is that node.
running_pid() {
  local pid exe
  pid=$(cat "$data_dir/$1.pid" 2>/dev/null) || return 1
  [[ $pid =~ ^[0-9]+$ ]] || return 1
  exe=$(readlink "/proc/$pid/exe" 2>/dev/null) || return 1
  # Any filad, because archives of two versions can share a data directory.
  [[ ${exe%' (deleted)'} == */filad ]] || return 1
  tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | grep -qxF -- "$data_dir/$1" || has_open "$pid" "$data_dir/$1/LOCK" || return 1
  echo "$pid"
}

# Ends with an error if node $1 runs, but as another user: then nothing here may be changed.
refuse_strangers() {
  local pid
  [[ ! -e $data_dir/$1.pid || -r $data_dir/$1.pid ]] || wrong "node $1 belongs to another user; try sudo"
  pid=$(cat "$data_dir/$1.pid" 2>/dev/null) || return 0
  [[ $(cat "/proc/$pid/comm" 2>/dev/null) == filad ]] || return 0
  readlink "/proc/$pid/exe" >/dev/null 2>&1 && return 0
  # A process that has just died shows no program either, but its command line is empty.
  grep -qs . "/proc/$pid/cmdline" || return 0
  wrong "node $1 (process $pid) belongs to another user; try sudo"
}

# Prints the ids that have a pid file.
known_nodes() {
  local id
  for ((id = 1; id <= nodes_max; id++)); do [[ ! -e $data_dir/$id.pid ]] || echo "$id"; done
}

# Ends the named nodes: SIGTERM to all, then SIGKILL to what is left after stop_seconds_max.
stop_nodes() {
  local id pid stopped=0 deadline=$((SECONDS + stop_seconds_max))
  for id in "$@"; do refuse_strangers "$id"; done
  for id in "$@"; do
    pid=$(running_pid "$id") && kill -TERM "$pid" && stopped=$((stopped + 1))
  done
  for id in "$@"; do
    while pid=$(running_pid "$id"); do
      if ((SECONDS > deadline)); then
        echo "node $id did not stop within $stop_seconds_max s: killed" >&2
        kill -KILL "$pid" 2>/dev/null
      fi
      sleep 0.05
    done
    rm -f "$data_dir/$id.pid"
  done
  case $stopped in
    0) echo "no node is running with its data in $data_dir" ;;
    1) echo "stopped 1 node" ;;
    *) echo "stopped $stopped nodes" ;;
  esac
}

stop_all() {
  local ids
  mapfile -t ids < <(known_nodes)
  stop_nodes "${ids[@]}"
}

# Every directory that was a node's has its LOCK; others are left alone, whatever their names.
clean_data() {
  local id
  for ((id = 1; id <= nodes_max; id++)); do
    rm -f "$data_dir/$id.log"
    [[ ! -e $data_dir/$id/LOCK ]] || rm -rf "${data_dir:?}/$id"
  done
  ! grep -sqx '[1-9]' "$data_dir/nodes" || rm -f "$data_dir/nodes"
  rmdir "$data_dir" 2>/dev/null
  echo "deleted the data in $data_dir"
}

build() {
  if [[ $build == no ]]; then
    [[ -x $filad && -x $fila ]] || wrong "--no-build needs filad and fila in ${filad%/*}; build them first, without it"
    [[ $("$filad" --version 2>&1) != *GLIBC_*'not found'* ]] ||
      { fila_advise_docker "These programs need a newer C library than $(fila_system PRETTY_NAME) has" && exit 1; }
    return
  fi
  # shellcheck source=scripts/configure.sh
  source "$top/scripts/configure.sh"
  cd "$top" && fila_build_programs || exit 1
  fila_install "${fila_example_packages[@]}" || echo "the nodes run without them, but the README's examples need them" >&2
}

port_of() { echo $((base_port + $1 - 1)); }
# The port that the flag --$2_port of node $1 gets, where that of node 1 is $3 by default; 0: none, or as NODE FLAGS have it.
side_port_of() {
  local port=$((base_port - 50051 + $3 + $1 - 1))
  [[ " ${node_flags[*]}" != *" --$2"[-_]port* ]] || port=0
  ((port >= 1 && port <= 65535 && (port < base_port || port >= base_port + nodes))) || port=0
  echo "$port"
}
json_port_of() { side_port_of "$1" json 8000; }
http_port_of() { side_port_of "$1" http 8080; }
# Sets `side_flags` to those of node $1's ports beside gRPC's.
side_flags_of() { side_flags=(--json_port "$(json_port_of "$1")" --http_port "$(http_port_of "$1")"); }
port_in_use() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

peers_of() {
  local id peers=
  for ((id = 1; id <= nodes; id++)); do
    ((id == $1)) || peers+=${peers:+,}127.0.0.1:$(port_of "$id"):$id
  done
  echo "$peers"
}

# Sets `flags` to those that make a process node $1 of this cluster.
flags_of() {
  flags=(--id "$1" --host 127.0.0.1 --port "$(port_of "$1")" --data_dir "$data_dir/$1" --peers "$(peers_of "$1")")
}

# Prints arguments one a line, and those that mean the same alike: `--mutex-mode=classic` as `--mutex_mode classic`.
plain_flags() {
  local argument name
  for argument; do
    name=${argument%%=*}
    [[ $argument == --* ]] || { printf '%s\n' "$argument" && continue; }
    printf '%s\n' "${name//-/_}"
    [[ $argument != *=* ]] || printf '%s\n' "${argument#*=}"
  done
}

# Nodes wait for a backup that is missing, so they would report a typo only after --clean has deleted their data.
check_backup() {
  local file
  file=$(plain_flags "${node_flags[@]}" | sed -n '/^__restore$/{n;p}' | tail -n 1)
  [[ -n $file ]] || return 0
  [[ $build == no || $file == /* ]] || file=$top/$file  # after a build, the nodes start there
  [[ -f $file && -r $file ]] || wrong "can't read the backup $file, so nothing was deleted"
}

# Ends the script if process $2 was not started as node $1 of this cluster: with the same port, peers and NODE FLAGS.
check_alike() {
  local flags side_flags running wanted
  flags_of "$1"
  mapfile -d '' -t running 2>/dev/null <"/proc/$2/cmdline"
  [[ ${running[*]:1:${#flags[@]}} == "${flags[*]}" ]] ||
    wrong "node $1 of $data_dir runs with another port or other peers; --stop it first"
  running=("${running[@]:1+${#flags[@]}}")
  side_flags_of "$1"
  wanted=("${side_flags[@]}" "${node_flags[@]}")
  [[ $(plain_flags "${running[@]}") == "$(plain_flags "${wanted[@]}")" ]] ||
    wrong "node $1 of $data_dir runs with other flags (${running[*]}, not ${wanted[*]}); --stop it first"
}

# True if process $2 was started as node $1 of this cluster when that had another size.
has_old_list() {
  local size
  size=$(($(tr '\0' '\n' 2>/dev/null <"/proc/$2/cmdline" | sed -n '/^--peers$/{n;y/,/ /;p}' | wc -w) + 1))
  ((size != nodes)) && (nodes=$size check_alike "$1" "$2") 2>/dev/null
}

start_node() {
  local id=$1 flags side_flags
  flags_of "$id"
  side_flags_of "$id"
  # A session of its own, so that Ctrl-C reaches this script only. The demonstration shows each time_sync, which needs GLOG_v.
  GLOG_v=${GLOG_v:-1} setsid "$filad" "${flags[@]}" "${side_flags[@]}" "${node_flags[@]}" </dev/null >>"$data_dir/$id.log" 2>&1 &
  echo $! >"$data_dir/$id.pid"
  started+=("$id:$!")
}

# Ends the script if port $4, by the flag $3 for node $1's $2, is in use.
check_side_port() {
  if (($4 != 0)) && port_in_use "$4"; then
    wrong "port $4 for node $1's $2 is in use: free it, or do without: -- $3 0"
  fi
}

# One or two voters never can stop safely, so their calls wait for a moment.
restart_node() {
  "$fila" --server "127.0.0.1:$(port_of "$1")" cluster can-stop --node "$1" --wait 20s >/dev/null 2>&1
  stop_nodes "$1" >/dev/null
  start_node "$1"
  echo "restarted node $1 with the new list of peers"
}

# Closes what an older version left open to other users, also of nodes that no longer start. A folder that holds other
# things too keeps its own mode.
make_data_private() {
  local path name shared=no
  while IFS= read -rd '' path; do
    name=${path##*/}
    if [[ $name =~ ^([1-9]\.(log|pid)|nodes)$ && -f $path || $name == [1-9] && -e $path/LOCK ]]; then
      [[ -L $path || ! -O $path ]] || chmod go= "$path" 2>/dev/null
    else
      shared=yes
    fi
  done < <(find "$data_dir" -mindepth 1 -maxdepth 1 -print0)
  [[ $shared == yes || ! -O $data_dir ]] || chmod go= "$data_dir" 2>/dev/null
}

# Starts what is down, and restarts what has an old list. What is in the way is found before anything is started.
start_nodes() {
  local id pid down=() outdated=()
  { mkdir -p "$data_dir" && [[ -w $data_dir ]]; } || wrong "can't write to --data-dir $data_dir"
  make_data_private
  for ((id = 1; id <= nodes; id++)); do
    if pid=$(running_pid "$id"); then
      if has_old_list "$id" "$pid"; then outdated+=("$id"); else check_alike "$id" "$pid"; fi
      continue
    fi
    port_in_use "$(port_of "$id")" && wrong "port $(port_of "$id") for node $id is in use"
    check_side_port "$id" "JSON lines" --json_port "$(json_port_of "$id")"
    check_side_port "$id" "HTTP" --http_port "$(http_port_of "$id")"
    down+=("$id")
  done
  for id in "${down[@]}"; do ((id > nodes_before)) || start_node "$id"; done
  for id in "${outdated[@]}"; do restart_node "$id"; done
  for id in "${down[@]}"; do ((id <= nodes_before)) || start_node "$id"; done
}

# For wait_for_leader. Ends with the node's own last words and exit code if one that was just started is gone.
check_started() {
  local index entry id code
  for index in "${!started[@]}"; do
    entry=${started[index]}
    id=${entry%%:*}
    kill -0 "${entry#*:}" 2>/dev/null && continue
    wait "${entry#*:}"
    code=$?
    # The default ports are among those that Linux gives to outgoing connections, and keeps for a minute after them.
    if [[ $(tail -n 1 "$data_dir/$id.log") == *'no program listens'* ]] && ((port_waits++ < 70 * nodes)); then
      ((port_waits > 1)) || echo "waiting for an outgoing connection to free a port of node $id" >&2
      sleep 1
      unset 'started[index]'
      start_node "$id"
      deadline=$((SECONDS + leader_seconds_max))
      continue
    fi
    echo "node $id ended: $(tail -n 1 "$data_dir/$id.log")" >&2
    stop_nodes "${started[@]%%:*}" >/dev/null
    exit "$code"
  done
}

# Sets `leader` to the node that says of itself that it leads.
find_leader() {
  local id
  for ((id = 1; id <= nodes; id++)); do
    timeout 5 "$fila" --server "127.0.0.1:$(port_of "$id")" --timeout 2s status --json 2>/dev/null |
      grep -qE "\"leader_id\": *${id}[,}]" && leader=$id && return
  done
  return 1
}

# True if every node takes connections.
all_listen() {
  local id
  for ((id = 1; id <= nodes; id++)); do port_in_use "$(port_of "$id")" || return 1; done
}

wait_for_leader() {
  local deadline=$((SECONDS + leader_seconds_max)) port_waits=0
  until all_listen && find_leader; do
    check_started
    if ((SECONDS > deadline)); then
      echo "no leader of $nodes nodes within $leader_seconds_max s; see $data_dir/*.log" >&2
      [[ $detach == yes ]] || stop_all
      exit 1
    fi
    sleep 0.1
  done
  check_started
}

# Prints the ids of the nodes that the leader lists, but that don't vote, each with a space before and after it.
non_voters() {
  "$fila" --server "127.0.0.1:$(port_of "$leader")" status 2>/dev/null |
    awk '$1 ~ /^[0-9]+$/ && $3 ~ /^(joining|removed|absent)$/ { printf " %s ", $1 }'
}

# Stops the nodes above --nodes, unless they vote. Only a running cluster can tell, so it first starts at its old size.
shrink() {
  local id idle surplus=() voting=()
  nodes=$nodes_before start_nodes
  nodes=$nodes_before wait_for_leader
  idle=$(non_voters)
  for ((id = nodes + 1; id <= nodes_before; id++)); do
    surplus+=("$id")
    [[ $idle == *" $id "* ]] || voting+=("$id")
  done
  if ((${#voting[@]})); then
    stop_nodes "${started[@]%%:*}" >/dev/null
    wrong "--nodes $nodes leaves out voters. While all $nodes_before run, use: fila cluster remove-member ${voting[*]}"
  fi
  stop_nodes "${surplus[@]}"
  started=()
}

report() {
  local id role json http idle waiting=() command
  idle=$(non_voters)
  command="$(printf %q "$fila") --server 127.0.0.1:$base_port"
  for ((id = 1; id <= nodes; id++)); do
    role=
    [[ $id != "$leader" ]] || role=' leads'
    [[ $idle != *" $id "* ]] || role=' does not vote' waiting+=("$id")
    json=$(json_port_of "$id")
    if ((json != 0)); then json=", JSON lines on $json"; else json=; fi
    http=$(http_port_of "$id")
    if ((http != 0)); then http=", HTTP on $http"; else http=; fi
    echo "node $id listens on 127.0.0.1:$(port_of "$id")$json$http  pid $(running_pid "$id")  data $data_dir/$id$role"
  done
  if (($(http_port_of 1) == 0)) && [[ " ${node_flags[*]}" != *" --http"[-_]port* ]]; then
    echo "HTTP and the web page are off: they need a --base-port of $((50051 - 8080 + 1024)) or more"
  fi
  echo "node $leader leads. Try: $command enqueue hello"
  ((${#waiting[@]} == 0)) || echo "To let all nodes vote: $command cluster add-member ${waiting[*]}"
}

# Returns at ENTER, or at end of file on a terminal; a signal ends it through the trap.
wait_for_enter() {
  local line=
  echo "ENTER or Ctrl-C stops the nodes"
  if read -r line 2>/dev/null || [[ -n $line ]] || [[ -t 0 ]]; then return; fi
  while :; do
    sleep 86400 &
    sleeper=$!
    wait "$sleeper"
  done
}

# Stops the nodes, even if nobody reads any more what is said (Ctrl-C ends a `| tee` as well).
leave() {
  trap '' INT TERM HUP PIPE
  [[ -z $sleeper ]] || kill "$sleeper" 2>/dev/null
  echo
  stop_all
  exit 0
}

# Hands this process over to the sandbox's program.
run_sandbox() {
  local python port=$((base_port - 50051 + 8070))
  ((port >= 1024 && port <= 65535)) || port=0
  for python in python3 /usr/bin/python3; do
    "$python" -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null &&
      exec "$python" -BEs "$top/client/sandbox" "$filad" "$fila" "$nodes" "$port" "${node_flags[@]}"
  done
  wrong "the sandbox needs Python 3.11 or later; on Debian, install the package python3"
}

parse "$@"
if [[ $clean == yes ]]; then
  [[ $detach == no ]] || check_backup
  stop_all
  clean_data
  [[ $detach == yes ]] || exit 0
elif [[ $stop == yes ]]; then
  stop_all
  exit 0
fi
build
umask 077  # for data and logs, but not for what was built
[[ $sandbox == no ]] || run_sandbox
started=() sleeper="" leader=""
[[ $detach == yes ]] || trap leave INT TERM HUP
((nodes >= nodes_before)) || shrink
start_nodes
wait_for_leader
echo "$nodes" >"$data_dir/nodes"
report
[[ $detach == yes ]] && exit 0
wait_for_enter
leave

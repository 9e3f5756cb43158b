#!/usr/bin/env bash
# Generates client stubs from the public API in protos/fila/v1. `--help` has the usage.
set -euo pipefail

usage() {
  cat <<'HELP'
usage: scripts/make-stubs.sh python [DIR]
       scripts/make-stubs.sh go [DIR IMPORT_PATH]

Generates client stubs into DIR; without it, those that are committed in client/python and client/go. Installs what is
missing with apt: protoc, and for Python also its gRPC plugin and python3-grpcio. Go must be installed already.

python   put DIR on PYTHONPATH, then: from fila.v1 import queue_pb2, queue_pb2_grpc
go       IMPORT_PATH is the import path of DIR, for example example.com/shop/fila; then run `go mod tidy`

examples/README.md has the protoc commands for other languages.
HELP
}

fail() {
  echo "make-stubs.sh: $1" >&2
  exit "${2:-1}"
}

language=${1:-}
case $language/$# in
  -h/* | --help/*) usage; exit 0 ;;
  python/1 | python/2 | go/1 | go/3) ;;
  *) usage >&2; exit 2 ;;
esac
top=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/..
# shellcheck source=scripts/packages.sh
source "$top/scripts/packages.sh"
directory=${2:+$(realpath -m -- "$2")}
cd "$top"
readonly protos=(fila/v1/queue.proto fila/v1/admin.proto fila/v1/cluster.proto)
readonly python_protos=("${protos[@]}" fila/v1/{schedule,set,broadcast,worker}.proto)
readonly imports=(-I protos -I protos/third_party)

# Python has one registry of messages per process, and googleapis-common-protos registers google/rpc/status.proto there too.
# Two versions of it would clash, so the stubs have their own copy, as fila/rpc/status.proto. On the wire, it is the same.
python_stubs() {
  local out=${directory:-client/python}
  command -v grpc_python_plugin >/dev/null || fail "grpc_python_plugin is missing; install gRPC's protoc plugins"
  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  mkdir -p "$out" "$copy/fila/rpc"
  cp -r protos/fila/v1 "$copy/fila/"
  cp protos/third_party/google/rpc/*.proto "$copy/fila/rpc/"
  sed -i 's|google/rpc/|fila/rpc/|; s|google\.rpc\b|fila.rpc|g' "$copy"/fila/*/*.proto
  protoc -I "$copy" --python_out="$out" --pyi_out="$out" "${python_protos[@]}" fila/rpc/status.proto fila/rpc/error_details.proto
  protoc -I "$copy" --grpc_out="$out" --plugin=protoc-gen-grpc="$(command -v grpc_python_plugin)" "${python_protos[@]}"
  name_details >>"$out/fila/rpc/error_details_pb2.py"
  echo "generated Python stubs in $out"
}

# The details of an error carry the name of their type, so their classes must answer to Google's name.
name_details() {
  cat <<'PYTHON'


# Added by make-stubs.sh. Any.Unpack, Any.Is and Any.Pack go by DESCRIPTOR.full_name, and nodes send google.rpc.ErrorInfo.
# The types stay registered as fila.rpc, so they can't clash with any copy of google/rpc/error_details.proto.
class _NamedAsOnTheWire:
  def __init__(self, descriptor):
    self._descriptor = descriptor
    self.full_name = 'google.rpc.' + descriptor.name

  def __getattr__(self, name):
    return getattr(self._descriptor, name)


for _name, _type in DESCRIPTOR.message_types_by_name.items():
  globals()[_name].DESCRIPTOR = _NamedAsOnTheWire(_type)
PYTHON
}

go_stubs() {
  local out=${directory:-client/go/filapb} path=${1:-fila.example/fila/filapb} options proto
  local -r services=(fila/v1/{admin,broadcast,cluster,queue,schedule,set,worker}.proto)
  command -v go >/dev/null || fail "Go is missing; install version 1.27 or later from https://go.dev/dl"
  export GOBIN=$PWD/.cache/bin
  go install google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12
  go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2
  options=module=$path
  for proto in "${services[@]}"; do options+=,M$proto=$path; done
  mkdir -p "$out"
  PATH=$GOBIN:$PATH protoc "${imports[@]}" --go_out="$out" --go_opt="$options" --go-grpc_out="$out" --go-grpc_opt="$options" \
    "${services[@]}"
  echo "generated Go stubs in $out"
}

needed=()
# Debian has protoc and the protos of google/protobuf, which ours import, in two packages.
protoc "${imports[@]}" -o /dev/null "${protos[@]}" 2>/dev/null || needed+=(protobuf-compiler libprotobuf-dev)
if [[ $language == python ]]; then
  command -v grpc_python_plugin >/dev/null || needed+=(protobuf-compiler-grpc)
  python3 -c 'import grpc' 2>/dev/null || needed+=(python3-grpcio)
fi
((${#needed[@]} == 0)) || fila_install "${needed[@]}"
command -v protoc >/dev/null || fail "protoc is missing; see https://protobuf.dev/installation"
case $language in
  python) python_stubs ;;
  go) go_stubs "${3:-}" ;;
esac

#!/usr/bin/env bash
# Repairs two faults of the Python packages in Debian's experimental, which keep grpcio and protobuf from loading at all.
# Run it as root in the image. It leaves a package alone if that works, so drop a repair once Debian has made it.
set -euo pipefail

readonly python=/usr/bin/python3 packages=/usr/lib/python3/dist-packages

# grpcio's extension calls more of Abseil than it is linked to. Links each library that has one of the missing symbols.
repair_grpcio() {
  local extension missing abseil library
  extension=$packages/grpc/_cython/cygrpc$($python -c 'import sysconfig; print(sysconfig.get_config_var("EXT_SUFFIX"))')
  missing=$(ldd -r "$extension" | awk '/^undefined symbol: .*absl/ { print $3 }')
  [[ -n $missing ]] || return 0
  command -v patchelf >/dev/null || { apt-get -qq update && apt-get -qq install patchelf; }
  abseil=$(ldd "$extension" | awk '$1 ~ /^libabsl_base\./ { print $3 }')
  for library in "${abseil%/*}"/libabsl_*.so."${abseil##*.so.}"; do
    if grep -qxFf <(echo "$missing") <(nm --dynamic --defined-only --just-symbols "$library"); then
      patchelf --add-needed "${library##*/}" "$extension"
    fi
  done
}

# protobuf lacks a module that its own build generates: the default features of each edition. protoc knows them too.
repair_protobuf() {
  local module=$packages/google/protobuf/internal/python_edition_defaults.py defaults
  [[ ! -e $module ]] || return 0
  defaults=$(mktemp)
  protoc -I /usr/include --edition_defaults_out="$defaults" google/protobuf/descriptor.proto
  $python -c 'import sys; print("_PROTOBUF_INTERNAL_PYTHON_EDITION_DEFAULTS =", sys.stdin.buffer.read())' \
    <"$defaults" >"$module"
  rm "$defaults"
}

repair_grpcio
repair_protobuf
$python -c 'import grpc, google.protobuf.duration_pb2'

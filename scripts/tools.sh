# Programs for the tests that we don't install as packages. They go to .cache/bin. Sourced by run-tests.sh after packages.sh, at
# the top of the tree.

# PACKAGE@VERSION, by Go's name. The program is called as the package's last part.
fila_go_tools=(
  github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4
  github.com/bojand/ghz/cmd/ghz@v0.121.0
  github.com/bufbuild/buf/cmd/buf@v1.76.0
)
readonly fila_go_version=1.27 fila_go_seconds_max=1800
fila_tool_directory=$PWD/.cache/bin
# For what takes long to make, and is the same in every clone.
fila_shared_cache=${XDG_CACHE_HOME:-${HOME:-$PWD}/.cache}/fila

# Puts on PATH where this file, Go's installer and `go install` put programs.
fila_find_tools() {
  PATH+=:$fila_tool_directory:/usr/local/go/bin:${HOME:-}/go/bin
  if command -v go >/dev/null; then PATH+=:$(go env GOPATH)/bin:$(go env GOBIN); fi
  PATH=${PATH%:}
}

# fila_has_go VERSION: true if Go is there, in that version or a later one.
fila_has_go() {
  local version
  version=$(GOTOOLCHAIN=local go env GOVERSION 2>/dev/null) || return 1
  printf 'go%s\n%s\n' "$1" "$version" | sort -VC
}

# fila_install_go_tools NAME…: builds those that are not at hand, and says why if it can't.
fila_install_go_tools() {
  local tool name
  for tool in "${fila_go_tools[@]}"; do
    name=$(basename "${tool%@*}")
    [[ " $* " == *" $name "* ]] || continue
    command -v "$name" && continue
    fila_has_go "$fila_go_version" || { echo "not installed: $name, which needs Go $fila_go_version or later"; continue; }
    GOBIN=$fila_tool_directory GOTOOLCHAIN=local go install "$tool" || echo "not installed: $name, because go install failed"
  done
}

# fila_unpack PACKAGE PATTERN [NAME]: adds the package's matching files to the tools. NAME renames a single one.
fila_unpack() {
  local work
  fila_is_offered "$1" || fila_update_lists
  fila_is_offered "$1" || { echo "this system has no package $1"; return 0; }
  work=$(mktemp -d) && mkdir -p "$fila_tool_directory" || return
  # Lists that are out of date name versions that the mirror no longer has.
  # shellcheck disable=SC2086 # the pattern must expand
  (cd "$work" && { apt-get -qq download "$1" || { fila_update_lists && apt-get -qq download "$1"; }; } &&
    dpkg-deb --extract ./*.deb . && mv $2 "$fila_tool_directory/${3:-}") || echo "not installed: $1"
  rm -rf "$work"
}

# The names of its libraries differ from one release of Debian to the next.
fila_unpack_haproxy() {
  local libraries
  fila_unpack haproxy usr/sbin/haproxy || return
  mapfile -t libraries < <(LC_ALL=C apt-cache depends haproxy | sed -n 's/^ *Depends: \(lib.*\)/\1/p')
  ((${#libraries[@]} == 0)) || fila_install "${libraries[@]}" || echo "not installed: the libraries of haproxy"
}

# Takes these programs out of their packages, because installing those would start servers, mostly on every address.
fila_unpack_servers() {
  fila_has_apt || return 0
  local program php
  for program in prometheus promtool nginx; do  # on Debian 12, the first package has promtool too
    command -v "$program" || fila_unpack "$program" "usr/*bin/${program:0:4}*" || return
  done
  haproxy -v 2>/dev/null || fila_unpack_haproxy || return
  # Installing this module would install nginx.
  [[ -e $fila_tool_directory/ngx_stream_module.so ]] ||
    fila_unpack libnginx-mod-stream 'usr/lib/nginx/modules/*.so' || return
  # The names of PHP-FPM's package and program contain the version. It uses the libraries that php-cli has brought.
  php=$(php -r 'echo PHP_MAJOR_VERSION, ".", PHP_MINOR_VERSION;' 2>/dev/null) || return 0
  command -v php-fpm || fila_unpack "php$php-fpm" "usr/sbin/php-fpm$php" php-fpm
}

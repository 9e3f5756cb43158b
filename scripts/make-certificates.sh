#!/usr/bin/env bash
# Creates an authority, certificates, tokens and settings for a cluster. `--help` lists the commands, and
# docs/operate/production.md shows how to use the files.
set -euo pipefail

usage() {
  cat <<'HELP'
usage: make-certificates.sh cluster DIR HOST… [--also HOST[,HOST…]]
       make-certificates.sh pack DIR ID
       make-certificates.sh token DIR NAME PERMISSION[=QUEUE,…]…
       make-certificates.sh token DIR NAME
       make-certificates.sh ca DIR
       make-certificates.sh node DIR ID HOST[,HOST…]
       make-certificates.sh client DIR NAME
       make-certificates.sh revoke DIR (NAME | FILE)

cluster creates all that a new cluster needs. Give one name or IP address for each node; the first is node 1. --also adds
        names to every new certificate, such as a load balancer's. DIR then has:
          ca.pem, ca.key              the authority. Every client needs ca.pem; nobody but you needs ca.key
          node-ID.pem, .key, .toml    each node's certificate, key and settings
          auth.toml                   the callers and their permissions
          app.token, ops.token        tokens for an application and for an operator
        To add nodes, repeat the command with their hosts at the end. It creates only what is missing, and updates `peers`
pack    prints a tar archive of the files that one node needs; unpack it there with `sudo tar -xC /etc/fila`
token   creates DIR/NAME.token, and adds that caller to DIR/auth.toml, which you then copy to the nodes. The permissions
        are enqueue, dequeue, status, admin, broadcast, listen, revoke and monitor. Each covers all queues, unless you
        list some: enqueue=invoices,mail-*
        Without permissions, it gives an existing caller a new token. The old one stops working when the nodes get the file
ca      creates an authority: DIR/ca.pem, which everybody may have, and DIR/ca.key, which only you may have
node    creates DIR/node-ID.pem and .key for one node, valid for the names or addresses HOST and the URI
        spiffe://fila/node/ID. Use them for --tls_cert, --tls_key and --peer_tls_*
client  creates DIR/client-NAME.pem and .key for `fila --tls-cert` and `--tls-key`; in an auth file, its name is
        spiffe://fila/client/NAME
revoke  revokes the current certificate NAME, which is node-ID or client-NAME, or the one in FILE, such as an old one
        that you moved away: copy the new DIR/ca.pem to the nodes, and they reject it within seconds

Certificates are valid for 365 days (set FILA_CERTIFICATE_DAYS to change this), the authority for ten years. The script
overwrites no key, certificate or token: to renew one, move its files away first. Then repeat the command for a
certificate, or run `token DIR NAME`.
HELP
}

fail() {
  echo "make-certificates.sh: $1" >&2
  exit "${2:-2}"
}

[[ ${1:-} == --help || ${1:-} == -h ]] && { usage; exit 0; }
(($# >= 2)) || { usage >&2; exit 2; }
command -v openssl >/dev/null || fail "the program openssl is needed (Debian: apt-get install openssl)"

readonly command=$1 dir=$2
readonly days=${FILA_CERTIFICATE_DAYS:-365} ca_days=3650 nodes_max=10
[[ -n $dir && $dir != -* ]] || fail "$command takes a directory first (see --help)"
[[ $days =~ ^[1-9][0-9]*$ ]] || fail "FILA_CERTIFICATE_DAYS is \"$days\": give a number of days"
export MSYS2_ARG_CONV_EXCL=/CN=  # or Git Bash would take a subject for a path
umask 077
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# What openssl says goes to nobody unless it fails.
run() { "$@" >"$scratch/said" 2>&1 || { cat "$scratch/said" >&2; fail "$1 $2 failed" 1; }; }

need_ca() {
  [[ -r $dir/ca.pem && -r $dir/ca.key ]] || fail "$dir has no authority yet: $0 ca $dir"
}

# issue NAME COMMON_NAME SUBJECT_ALT_NAMES
issue() {
  local name=$1 common_name=$2 names=$3
  need_ca
  [[ ! -e $dir/$name.pem && ! -e $dir/$name.key ]] || fail "$dir/$name.pem or .key is there already: move the old files away to renew it"
  run openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$common_name" \
    -keyout "$scratch/key" -out "$scratch/request"
  printf '%s\n' "subjectAltName=$names" "basicConstraints=CA:FALSE" "keyUsage=digitalSignature" \
    "extendedKeyUsage=serverAuth,clientAuth" >"$scratch/extensions"
  run openssl x509 -req -in "$scratch/request" -CA "$dir/ca.pem" -CAkey "$dir/ca.key" -days "$days" -sha256 \
    -set_serial "0x$(openssl rand -hex 16)" -extfile "$scratch/extensions" -out "$scratch/certificate"
  mv "$scratch/key" "$dir/$name.key"
  mv "$scratch/certificate" "$dir/$name.pem"
  chmod 644 "$dir/$name.pem"
  echo "made $dir/$name.pem and $dir/$name.key"
}

make_ca() {
  mkdir -p "$dir"
  [[ ! -e $dir/ca.pem && ! -e $dir/ca.key ]] || fail "$dir has an authority already"
  run openssl req -x509 -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "$ca_days" -sha256 \
    -subj "/CN=Fila $(openssl rand -hex 4)" -addext "basicConstraints=critical,CA:TRUE" \
    -addext "keyUsage=critical,keyCertSign,cRLSign" -keyout "$scratch/key" -out "$scratch/certificate"
  mv "$scratch/key" "$dir/ca.key"
  mv "$scratch/certificate" "$dir/ca.pem"
  chmod 644 "$dir/ca.pem"
  echo "made $dir/ca.pem and $dir/ca.key"
}

# alt_name HOST: prints the entry that names this host in a certificate.
alt_name() {
  if [[ $1 =~ ^[0-9.]+$ || $1 == *:* ]]; then
    echo "IP:$1"
  elif [[ $1 =~ ^[A-Za-z0-9*]([A-Za-z0-9.-]*[A-Za-z0-9])?$ ]]; then
    echo "DNS:$1"
  else
    fail "\"$1\" is no name or address of a host"
  fi
}

# make_node ID HOST[,HOST…]
make_node() {
  local names="URI:spiffe://fila/node/$1" hosts host
  IFS=, read -ra hosts <<<"$2"
  for host in "${hosts[@]}"; do names+=",$(alt_name "$host")"; done
  issue "node-$1" "Fila node $1" "$names"
}

# Reads openssl's description of a certificate or request, and prints its names, one a line.
names_in() { sed -n '/Subject Alternative Name/{n;p;}' | tr , '\n' | tr '[:upper:]' '[:lower:]' | sed 's/^ *//'; }

# spelling_of HOST: prints the host as names_in would, so that two ways to write an address compare equal. Fails on a bad host.
spelling_of() {
  local byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])' label='[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?' form
  case $1 in
    *:*:*) form='^[0-9A-Fa-f:.]+$' ;;
    *[!0-9.]*) form="^(\\*\\.)?$label(\\.$label)*\$" ;;
    *) form="^$byte(\\.$byte){3}\$" ;;
  esac
  [[ $1 =~ $form ]] && openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$scratch/unused" \
    -subj /CN=host -addext "subjectAltName=$(alt_name "$1")" -text -noout 2>/dev/null | names_in && return
  fail "\"$1\" is not a host name or an IP address; give it without a port or brackets"
}

hash_of() { tr -d '\n' <"$1" | openssl dgst -sha256 -r | cut -c 1-64; }

# caller_entry NAME PERMISSION…: prints the caller's part of the auth file, for the token in DIR/NAME.token.
caller_entry() {
  local hash
  hash=$(hash_of "$dir/$1.token")
  printf '\n[[caller]]\nname = "%s"\ntokens = ["sha256:%s"]\n' "$1" "$hash"
  shift
  permission_lines "$@"
}

permission_lines() {
  local queue='([a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?|([a-z0-9][a-z0-9._-]{0,78})?\*)' given name queues seen=' '
  for given; do
    name=${given%%=*} queues='*'
    [[ $given != *=* ]] || queues=${given#*=}
    [[ $seen != *" $name "* ]] || fail "the permission $name is given twice; list its queues with commas"
    seen+="$name "
    case $name in
      monitor)
        [[ $given == monitor ]] || fail "monitor covers the whole cluster, and takes no queues"
        echo 'monitor = true'
        ;;
      enqueue | dequeue | status | admin | broadcast | listen | revoke)
        [[ $queues =~ ^$queue(,$queue)*$ ]] || fail "\"$given\" needs names of queues, or prefixes that end in *"
        echo "$name = [\"${queues//,/\", \"}\"]"
        ;;
      *) fail "there is no permission \"$name\" (see --help)" ;;
    esac
  done
}

make_token() {
  openssl rand -hex 32 >"$scratch/token"
  mv "$scratch/token" "$dir/$1.token"
  echo "made $dir/$1.token"
}

# The auth file comes last and whole, so that a run that was interrupted can be repeated.
make_first_callers() {
  local name
  for name in app ops; do [[ -s $dir/$name.token ]] || make_token $name; done
  {
    echo '# The callers of this cluster. Give all nodes the same file; they reload it when it changes.'
    caller_entry app enqueue dequeue status
    caller_entry ops enqueue dequeue admin
  } >"$scratch/auth"
  mv "$scratch/auth" "$dir/auth.toml"
  echo "made $dir/auth.toml"
}

address_of() { if [[ $1 == *:* ]]; then echo "[$1]:50051"; else echo "$1:50051"; fi; }

# settings_of ID HOST PEERS_LINE: a later node also gets what the operator has set for node 1.
settings_of() {
  local listen=$2
  # A machine's own name often resolves to loopback there, so a node with a name listens on all addresses.
  [[ $(alt_name "$2") == IP:* || $2 == localhost ]] || listen=::
  cat <<TOML
id = $1
host = "$listen"
$3
tls_cert = "/etc/fila/node-$1.pem"
tls_key = "/etc/fila/node-$1.key"
peer_tls_cert = "/etc/fila/node-$1.pem"
peer_tls_key = "/etc/fila/node-$1.key"
TOML
  if [[ -e $dir/node-1.toml ]]; then
    sed -E '/^ *(id|host|peers|(http_)?advertise|(peer_)?tls_(cert|key)) *=/d' "$dir/node-1.toml"
  else
    printf '%s\n' 'peer_tls_ca = "/etc/fila/ca.pem"' 'auth_file = "/etc/fila/auth.toml"' 'data_dir = "/var/lib/fila"' \
      'port = 50051' 'http_port = 8080'
  fi
}

# write_settings ID HOST PEERS_LINE
write_settings() {
  local file=$dir/node-$1.toml verb=made
  if [[ -e $file ]]; then
    verb='updated peers in'
    sed "s/^ *peers *=.*/$3/" "$file" >"$scratch/settings"
    ! cmp -s "$scratch/settings" "$file" || return 0
  else
    settings_of "$@" >"$scratch/settings"
  fi
  mv "$scratch/settings" "$file"
  echo "$verb $file"
}

# replace_token NAME: only the hash in that caller's `tokens` changes.
replace_token() {
  local hash
  openssl rand -hex 32 >"$scratch/token"
  hash=$(hash_of "$scratch/token")
  awk -v name="$1" -v hash="$hash" '
    /^ *\[/ { is_it = 0 }
    /^ *name *=/ { split($0, words, /["\047]/); is_it = words[2] == name }
    is_it && /^ *tokens *=.*\]/ { $0 = "tokens = [\"sha256:" hash "\"]"; replaced = 1 }
    { print }
    END { exit !replaced }' "$dir/auth.toml" >"$scratch/auth" ||
    fail "$dir/auth.toml has no caller $1 with a line of \`tokens\` below its name; for a new one, give a name and permissions"
  mv "$scratch/token" "$dir/$1.token"
  cat "$scratch/auth" >"$dir/auth.toml"  # keeps its owner and mode, and follows a link
  echo "made $dir/$1.token, and replaced the old one in $dir/auth.toml; give that file to all nodes"
}

# check_nodes ALSO_SPELLINGS HOST…: fails unless these hosts make a cluster, and fit what DIR has of one already.
check_nodes() {
  local also_spellings=$1 id=0 host spelling seen=$'\n' node names lacking
  shift
  (($# >= 1 && $# <= nodes_max)) || fail "cluster takes a directory and 1 to $nodes_max hosts, one for each node (see --help)"
  for host; do
    node=$dir/node-$((++id))
    spelling=$(spelling_of "$host")
    [[ ! $spelling =~ \*|^ip\ address:[0:.]+$ ]] || fail "nobody can connect to \"$host\": give the node's own name or address"
    [[ $seen != *$'\n'$spelling$'\n'* ]] || fail "$host is given twice: each node needs a host of its own"
    seen+=$spelling$'\n'
    [[ ! -e $node.toml ]] || grep -q '^ *peers *=.*]' "$node.toml" || fail "$node.toml needs its \`peers\` on one line"
    [[ -e $node.pem || -e $node.key ]] || continue
    [[ -e $node.pem && -e $node.key ]] || fail "only one of $node.pem and .key is there: move it away to get a new pair"
    # New tokens would give the new nodes other callers than the old ones have.
    [[ -e $dir/auth.toml ]] || fail "$dir has certificates of nodes, but no auth.toml: copy theirs there, or choose a new directory"
    names=$(openssl x509 -in "$node.pem" -noout -text | names_in)
    grep -qxF "$spelling" <<<"$names" ||
      fail "$node.pem is not for $host: list the hosts in the order of their ids, or move that certificate and its key away"
    lacking=$(grep -vxF "$names" <<<"$also_spellings" | grep -m 1 .) || continue
    fail "$node.pem is not for ${lacking#*:}: move that certificate and its key away to get a new pair"
  done
  node=$dir/node-$(($# + 1)).toml
  [[ ! -e $node ]] || fail "$dir has more than $# nodes: list all their hosts, or move $node away if that node was removed"
  [[ -e $dir/auth.toml ]] || (($# % 2)) || fail "a new cluster needs an odd number of nodes, such as 1, 3 or 5, not $#"
}

# Checks all input before it writes a file.
make_cluster() {
  local nodes=() also='' also_spellings='' extra host id=0 peers=''
  while (($#)); do
    case $1 in
      --also)
        [[ -n ${2:-} ]] || fail "--also takes names or addresses, separated by commas"
        IFS=, read -ra extra <<<"$2"
        for host in "${extra[@]}"; do
          also_spellings+=$(spelling_of "$host")$'\n'
          also+=,$host
        done
        shift
        ;;
      -*) fail "cluster has no option $1 (see --help)" ;;
      *) nodes+=("$1") ;;
    esac
    shift
  done
  set -- ${nodes[@]+"${nodes[@]}"}  # the bash of macOS takes an empty array for unset
  check_nodes "$also_spellings" "$@"
  for host; do
    id=$((id + 1))
    peers+="${peers:+, }\"$(address_of "$host"):$id\""
    [[ -e $dir/node-$id.pem || -r $dir/ca.key || ! -e $dir/ca.pem ]] || fail "node $id needs a certificate: put ca.key back into $dir"
    # A second authority would issue certificates that the other nodes reject.
    [[ ! -e $dir/node-$id.pem || -e $dir/ca.pem ]] || fail "$dir has node-$id.pem, but no ca.pem: put the authority back"
  done
  [[ -e $dir/ca.pem ]] || make_ca
  [[ -e $dir/auth.toml ]] || make_first_callers
  id=0
  for host; do
    id=$((id + 1))
    [[ -e $dir/node-$id.pem ]] || make_node $id "$host$also"
    write_settings $id "$host" "peers = [$peers]"
  done
  cat <<NEXT

Install each new node's files on its machine, which needs Fila's service, and start it. For node 1:
  $0 pack $dir 1 | ssh $1 'sudo tar -xC /etc/fila && sudo systemctl enable --now fila'
Then call the cluster:
  fila --server $(address_of "$1") --tls-ca $dir/ca.pem --token-file $dir/ops.token status
NEXT
}

# pack ID: the service's group can read the files, and only root can change them.
pack() {
  local file
  mkdir "$scratch/node"
  for file in ca.pem auth.toml "node-$1".{pem,key,toml}; do
    [[ -r $dir/$file ]] || fail "there is no $dir/$file; the command cluster creates it (see --help)"
    cp "$dir/$file" "$scratch/node"
  done
  [[ ! -t 1 ]] || fail "pack prints an archive with a key: pipe it to \`sudo tar -xC /etc/fila\` on the node"
  cd "$scratch/node"
  mv "node-$1.toml" fila.toml
  chmod 640 ./*
  chmod 644 ca.pem
  tar -cf - --owner=root:0 --group=fila:0 -- *
}

case $command in
  cluster) make_cluster "${@:3}" ;;
  pack)
    [[ $# == 3 && $3 =~ ^[1-9][0-9]*$ ]] || fail "pack takes a directory and a node's id (see --help)"
    pack "$3"
    ;;
  token)
    (($# >= 3)) || fail "token takes a directory, a name and permissions (see --help)"
    [[ $3 =~ ^[A-Za-z0-9][A-Za-z0-9._-]{0,60}$ ]] || fail "\"$3\" can't name a caller: use letters, digits, . _ -"
    [[ $3 != anonymous ]] || fail "anonymous stands for callers without a token: choose another name"
    permission_lines "${@:4}" >/dev/null
    [[ -w $dir/auth.toml ]] || fail "there is no $dir/auth.toml to add to; the command cluster creates it (see --help)"
    [[ ! -e $dir/$3.token ]] || fail "$dir/$3.token is there already"
    (($# > 3)) || { replace_token "$3"; exit; }
    ! grep -Eq "^ *name *= *[\"']${3//./\\.}[\"']" "$dir/auth.toml" || fail "$dir/auth.toml has a caller $3 already; to replace its token, give no permissions"
    make_token "$3"
    caller_entry "${@:3}" >"$scratch/entry"
    cat "$scratch/entry" >>"$dir/auth.toml"
    echo "added $3 to $dir/auth.toml; give that file to all nodes"
    ;;
  ca)
    (($# == 2)) || fail "ca takes a directory (see --help)"
    make_ca
    ;;
  node)
    (($# == 4)) || fail "node takes a directory, an id and hosts (see --help)"
    id=$3
    [[ $id =~ ^[1-9][0-9]{0,6}$ ]] || fail "\"$id\" is no node's id"
    make_node "$id" "$4"
    ;;
  client)
    (($# == 3)) || fail "client takes a directory and a name (see --help)"
    [[ $3 =~ ^[A-Za-z0-9][A-Za-z0-9._-]{0,60}$ ]] || fail "\"$3\" is no name of a client: letters, digits, . _ -"
    issue "client-$3" "$3" "URI:spiffe://fila/client/$3"
    ;;
  revoke)
    (($# == 3)) || fail "revoke takes a directory and the certificate's name or file (see --help)"
    need_ca
    certificate=$dir/$3.pem
    [[ -r $certificate ]] || certificate=$3
    [[ -r $certificate ]] || fail "there is no $dir/$3.pem, and no file $3"
    # openssl would put any certificate on the list, to no effect.
    issuer=$(openssl x509 -noout -issuer_hash -in "$certificate" 2>/dev/null) || fail "$certificate is not a certificate"
    [[ $issuer == "$(openssl x509 -noout -subject_hash -in "$dir/ca.pem")" ]] || fail "$dir/ca.pem did not issue $certificate"
    touch "$dir/revoked.txt"
    printf '%s\n' '[ca]' 'default_ca=fila' '[fila]' "database=$dir/revoked.txt" "default_md=sha256" \
      "default_crl_days=$ca_days" >"$scratch/config"
    run openssl ca -config "$scratch/config" -cert "$dir/ca.pem" -keyfile "$dir/ca.key" -revoke "$certificate"
    run openssl ca -config "$scratch/config" -cert "$dir/ca.pem" -keyfile "$dir/ca.key" -gencrl -out "$scratch/list"
    { run openssl x509 -in "$dir/ca.pem" -out "$scratch/ca"; cat "$scratch/ca" "$scratch/list"; } >"$dir/ca.pem.new"
    chmod 644 "$dir/ca.pem.new"
    mv "$dir/ca.pem.new" "$dir/ca.pem"
    echo "revoked $certificate; $dir/ca.pem says so"
    ;;
  *) fail "there is no command \"$command\" (see --help)" ;;
esac

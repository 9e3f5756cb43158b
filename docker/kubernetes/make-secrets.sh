#!/usr/bin/env bash
# Creates the CA, certificates and tokens for fila.yaml in DIR, and stores what the pods need as Secrets.
#
# usage: docker/kubernetes/make-secrets.sh [--namespace NAMESPACE] [--also HOST[,HOST…]] DIR
#
#   fila-nodes        for the nodes alone: their keys, the auth file, and the operator's token for `kubectl exec`
#   fila-app          for applications: ca.pem, and a token that can add tasks and work on them
#   fila-prometheus   ca.pem, and a token that can only monitor
#   fila-keda         the same, with the client certificate that KEDA needs
#   fila-NAME         ca.pem and the token of each caller that you add with `make-certificates.sh token`
#
# The CA's key stays in DIR. --also adds names to new certificates, such as that of an ingress. Run the script again after any
# change in DIR: it creates only what is missing, and updates the Secrets.
set -eo pipefail # not -u: the bash of macOS takes an empty array for unset
certificates=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../scripts/make-certificates.sh
# Every pod gets the same Secret, so spare certificates expose nothing more, and the cluster can grow without the CA's key.
readonly nodes_max=9

wrong() { echo "${0##*/}: $1 ($0 --help)" >&2; exit 2; }

namespace='' dir='' also=()
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p;}' "${BASH_SOURCE[0]}"; exit 0 ;;
    -n | --namespace) [[ ${2-} =~ ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$ ]] || wrong "--namespace takes a name"; namespace=$2; shift ;;
    --also) [[ -n ${2-} ]] || wrong "--also takes names or addresses"; also+=(--also "$2"); shift ;;
    -*) wrong "there is no option $1" ;;
    *) [[ -z $dir ]] || wrong "name only one directory"; dir=$1 ;;
  esac
  shift
done
[[ -n $dir ]] || wrong "name a directory for the keys and tokens, such as pki"
[[ -n $namespace ]] || namespace=$(kubectl config view --minify -o 'jsonpath={..namespace}')
namespace=${namespace:-default}

kube() { kubectl --namespace "$namespace" "$@"; }

# Another cluster's files, or new ones, would lock out every client. The first line of a certificate has its random serial number.
check_that_it_is_the_same_cluster() {
  local serials
  serials=$(kube get secret/fila-nodes --ignore-not-found -o 'jsonpath={.data.ca\.pem}' | openssl base64 -d -A |
    sed -n '/BEGIN CERTIFICATE/{n;p;}')
  [[ -z $serials ]] || { grep -qsxF -- "$serials" "$dir/ca.pem" && [[ -e $dir/auth.toml ]]; } ||
    wrong "the Secret fila-nodes in $namespace was not made from $dir: name the directory that has its CA and auth.toml"
}

make_files() {
  local id name hosts=() is_new=true
  [[ ! -e $dir/auth.toml ]] || is_new=false
  for ((id = 1; id <= nodes_max; id++)); do hosts+=("fila-$id.fila-nodes.$namespace.svc"); done
  # Loopback is for `kubectl exec` and `kubectl port-forward`.
  "$certificates" cluster "$dir" "${hosts[@]}" "${also[@]}" \
    --also "fila,fila.$namespace,fila.$namespace.svc,fila.$namespace.svc.cluster.local,localhost,127.0.0.1" >/dev/null
  for name in prometheus keda; do
    [[ -e $dir/$name.token ]] || "$certificates" token "$dir" $name monitor >/dev/null
  done
  [[ -e $dir/client-keda.pem ]] || "$certificates" client "$dir" keda >/dev/null
  ! $is_new || echo "made the CA, certificates and tokens in $dir; keep that directory safe, because you need it for every change"
}

# store SECRET [KEY=]FILE…: on the server's side, because kubectl would otherwise copy the contents into an annotation.
store() {
  local file options=()
  for file in ca.pem "${@:2}"; do options+=("--from-file=${file%%=*}=$dir/${file#*=}"); done
  kube create secret generic "$1" "${options[@]}" --dry-run=client -o yaml | kube apply --server-side -f -
}

store_all() {
  local id file name keys=()
  for ((id = 1; id <= nodes_max; id++)); do keys+=("node-$id".{pem,key}); done
  store fila-nodes auth.toml ops.token "${keys[@]}"
  for file in "$dir"/*.token; do
    name=$(basename "$file" .token)
    case $name in
      ops) ;;
      keda) store fila-keda token=keda.token client-keda.{pem,key} ;;
      *) store "fila-$name" "token=$name.token" ;;
    esac
  done
}

check_callers() {
  local file name
  for file in "$dir"/*.token; do
    name=$(basename "$file" .token)
    [[ $name != nodes && $name =~ ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$ ]] ||
      wrong "$file can't get the Secret fila-$name: rename it, with small letters, digits and -, and not to \"nodes\""
  done
}

check_that_it_is_the_same_cluster
make_files
check_callers
store_all

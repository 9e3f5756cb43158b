#!/usr/bin/env bash
# Replaces the StatefulSet's outdated pods one by one, and waits until all voters are ready. Run it after `kubectl apply`.
#
# usage: docker/kubernetes/roll-out.sh [--wait 300] [--namespace NAMESPACE] [--all-at-once] [NAME]
#
# NAME is the StatefulSet, fila by default.
#
# The script deletes a pod once the others can go on without it, and waits until it is back. If either takes longer than --wait
# seconds, it exits with 1 and leaves the remaining pods as they are. Fix the cause or apply the old file, and run it again.
#
# --all-at-once does not wait for a quorum, so the cluster stops for a moment. Turning TLS on or off needs that.
set -o pipefail # not -u: the bash of macOS takes an empty array for unset
# shellcheck source=docker/one-by-one.sh
source "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../one-by-one.sh"

wait_seconds=300 namespace=() name='' all_at_once=false
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p;}' "${BASH_SOURCE[0]}"; exit 0 ;;
    --wait) [[ ${2-} =~ ^[1-9][0-9]{0,4}$ ]] || wrong "--wait takes a number of seconds"; wait_seconds=$2; shift ;;
    -n | --namespace) [[ ${2-} =~ ^[a-z0-9] ]] || wrong "--namespace takes a name"; namespace=(--namespace "$2"); shift ;;
    --all-at-once) all_at_once=true ;;
    -*) wrong "there is no option $1" ;;
    *) [[ -z $name ]] || wrong "name only one StatefulSet"; name=$1 ;;
  esac
  shift
done
name=${name:-fila}

kube() { kubectl "${namespace[@]}" "$@"; }
inside() { kube exec "$1" -- sh -c "$2"; }
replace() { kube delete pod "$1" --timeout "${wait_seconds}s"; }
# Asks Kubernetes, not the node: the service sends clients only to pods that it knows to be ready.
is_back() { kube wait --for=condition=Ready "pod/$1" --timeout 0 >/dev/null 2>&1; }
last_words() { kube logs --tail 5 "$1"; }

# Until the controller has seen the last change, the set's status names the revision before it.
fields='{.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.updateStrategy.type}'
fields+=',{.spec.ordinals.start},{.spec.replicas},{.spec.template.spec.volumes[*].secret.secretName}'
fields+=',{.spec.template.spec.containers[*].env[*].name}'
deadline=$((SECONDS + wait_seconds))
while true; do
  asked=$SECONDS # a slow answer can be as old as its question
  found=$(kube get "statefulset/$name" -o "jsonpath=$fields") || exit 1
  IFS=, read -r generation observed wanted strategy first replicas secrets variables <<<"$found"
  [[ $observed != "$generation" ]] || break
  ((asked <= deadline)) || { give_up "Kubernetes has not seen the change" "Is its controller running?"; exit 1; }
  sleep 0.2
done
[[ $strategy == OnDelete ]] || wrong "$name has the updateStrategy $strategy, so Kubernetes replaces its pods itself; set OnDelete"
[[ $first == 1 ]] || wrong "the numbers of $name's pods must be their nodes' ids; set ordinals.start to 1"

# A new pod would wait for its Secret forever. Without the right to get Secrets, kubectl fails, and we can't tell.
if [[ " $secrets " == *' fila-nodes '* ]] && found=$(kube get secret/fila-nodes --ignore-not-found -o name 2>/dev/null); then
  [[ -n $found ]] || wrong "the Secret fila-nodes is missing, so no pod was replaced. make-secrets.sh creates it.
If the cluster has no TLS yet, read \"Turn on TLS\" in docker/kubernetes/README.md, or apply the old file"
fi

# tls_in VARIABLES: whether a pod with these variables uses TLS with the other nodes.
tls_in() { if [[ " $1 " == *' FILA_PEER_TLS_CERT '* ]]; then echo on; else echo off; fi; }

fields='{.metadata.labels.controller-revision-hash},{.status.containerStatuses[*].state.running.startedAt}'
fields+=',{.spec.containers[*].env[*].name}'
all=() stopped=() outdated=() switching=0
for ((id = 1; id <= replicas; id++)); do
  pod=$name-$id
  all+=("$pod")
  found=$(kube get "pod/$pod" --ignore-not-found -o "jsonpath=$fields") || exit 1
  case $found in
    '' | "$wanted",*) ;; # a missing pod will be created from the new revision
    *,,*) stopped+=("$pod") ;;
    *)
      outdated+=("$pod")
      [[ $(tls_in "${found##*,}") == "$(tls_in "$variables")" ]] || switching=$((switching + 1))
      ;;
  esac
done

if $all_at_once; then
  stopped+=("${outdated[@]}") outdated=()
elif ((2 * switching > replicas)); then
  # Nodes with and without TLS can't talk to each other, so the first new pod would never get ready.
  wrong "this change turns TLS $(tls_in "$variables"), which stops the cluster and cuts off its clients, so no pod was replaced.
Read \"Turn on TLS\" in docker/kubernetes/README.md, or apply the old file"
fi

# Pods that don't run need no check. They go together, because without a majority none would get ready alone.
for pod in "${stopped[@]}"; do replace "$pod" || exit 1; done
for pod in "${stopped[@]}"; do wait_until_back "$pod"; done
replace_one_by_one "${outdated[@]}"
for pod in "${all[@]}"; do wait_until_back "$pod"; done
echo "all pods of $name are up to date, and those that vote are ready"

#!/usr/bin/env bash
# Replaces the StatefulSet's outdated pods one by one, and waits until all voters are ready. Run it after `kubectl apply`.
#
# usage: docker/kubernetes/roll-out.sh [--wait 300] [--namespace NAMESPACE] [NAME]     NAME: the StatefulSet, fila by default
#
# The script deletes a pod once the others can go on without it, and waits until it is back. If either takes longer than --wait
# seconds, it exits with 1 and leaves the remaining pods as they are. Fix the cause or apply the old file, and run it again.
set -o pipefail # not -u: the bash of macOS takes an empty array for unset
# shellcheck source=docker/one-by-one.sh
source "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../one-by-one.sh"

wait_seconds=300 namespace=() name=
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p;}' "${BASH_SOURCE[0]}"; exit 0 ;;
    --wait) [[ ${2-} =~ ^[1-9][0-9]{0,4}$ ]] || wrong "--wait takes a number of seconds"; wait_seconds=$2; shift ;;
    -n | --namespace) [[ ${2-} =~ ^[a-z0-9] ]] || wrong "--namespace takes a name"; namespace=(--namespace "$2"); shift ;;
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
fields+=',{.spec.ordinals.start},{.spec.replicas}'
deadline=$((SECONDS + wait_seconds))
while true; do
  asked=$SECONDS # a slow answer can be as old as its question
  found=$(kube get "statefulset/$name" -o "jsonpath=$fields") || exit 1
  IFS=, read -r generation observed wanted strategy first replicas <<<"$found"
  [[ $observed != "$generation" ]] || break
  ((asked <= deadline)) || { give_up "Kubernetes has not seen the change" "Is its controller running?"; exit 1; }
  sleep 0.2
done
[[ $strategy == OnDelete ]] || wrong "$name has the updateStrategy $strategy, so Kubernetes replaces its pods itself; set OnDelete"
[[ $first == 1 ]] || wrong "the numbers of $name's pods must be their nodes' ids; set ordinals.start to 1"

all=() stopped=() outdated=()
for ((id = 1; id <= replicas; id++)); do
  pod=$name-$id
  all+=("$pod")
  found=$(kube get "pod/$pod" --ignore-not-found \
    -o 'jsonpath={.metadata.labels.controller-revision-hash},{.status.containerStatuses[*].state.running.startedAt}') || exit 1
  case $found in
    '' | "$wanted",*) ;; # a missing pod will be created from the new revision
    *,) stopped+=("$pod") ;;
    *) outdated+=("$pod") ;;
  esac
done

# Pods that don't run need no check. They go together, because without a majority none would get ready alone.
for pod in "${stopped[@]}"; do replace "$pod" || exit 1; done
for pod in "${stopped[@]}"; do wait_until_back "$pod"; done
replace_one_by_one "${outdated[@]}"
for pod in "${all[@]}"; do wait_until_back "$pod"; done
echo "all pods of $name are up to date, and those that vote are ready"

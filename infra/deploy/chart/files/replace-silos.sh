#!/usr/bin/env bash
# Replaces the outdated silos of a release of the Helm chart. The chart's rollout Job runs it, and so can you: see usage below.
set -euo pipefail

readonly wrong_usage=64 not_finished=75

# A turn covers the window for evictions, a check of the links, the 40 s that a silo may need to stop, and a readiness probe elsewhere.
readonly turn_seconds=90 window_seconds=20

usage() {
    cat <<'END'
usage: replace-silos.sh RELEASE [--timeout SECONDS] [--pause SECONDS] [--turn INDEX/COUNT] [--ignore-links] [OPTION OF KUBECTL...]

Run it after the chart's manifests have been applied. It evicts one outdated silo at a time, and only while all silos are ready and
could reconnect after a restart. It needs no Helm release. You can interrupt it and run it again.

  --timeout       gives up after this time. Default: 3600
  --pause         how long all silos must be ready before the next eviction. Default: 30
  --turn          for COUNT Kubernetes clusters that may upgrade at once: the number of this one, from 0. They take turns by the clock
  --ignore-links  continues although a link is at risk. Use it if the new values fix that link
  the rest        goes to kubectl, such as --context east --namespace shop

exit codes: 0 done; 1 kubectl failed; 64 wrong usage; 75 not finished in time.
END
}

refuse_usage() { usage >&2 && exit $wrong_usage; }

# The UID protects a successor with the same name.
evict() {
    local pod=$1 uid=$2 answer
    if answer=$("${kubectl[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" --filename - 2>&1 <<END
{ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "$pod" }, "deleteOptions": { "preconditions": { "uid": "$uid" } } }
END
    ); then
        echo "evicted $pod"
        return
    fi
    case $answer in
        *TooManyRequests* | *Conflict* | *NotFound*) state="$pod cannot be evicted yet: $answer" ;;
        *) echo "replace-silos.sh: $answer" >&2 && exit 1 ;;
    esac
}

# Readiness leaves out links that work only until a restart. Not every API server can reach pods, so only the silo's own refusal counts.
has_link_at_risk() {
    local answer route="/api/v1/namespaces/$namespace/pods/https:$1:8090/proxy/health/safe?links"
    if $ignores_links || answer=$("${kubectl[@]}" get --raw "$route" --request-timeout 15s 2>&1); then
        return 1
    fi
    if [[ $answer != *"currently unable to handle the request"* ]]; then
        echo "warning: the links of $1 cannot be checked: $answer"
        return 1
    fi
}

# Each cluster has its own disruption budget, so nothing else keeps two of them from evicting a silo at the same moment.
is_our_turn() {
    local now
    now=$(date +%s)
    [ "$turns" -eq 1 ] || { [ $((now / turn_seconds % turns)) -eq "$turn" ] && [ $((now % turn_seconds)) -lt $window_seconds ]; }
}

# Sets "revisions" to the current revision of each StatefulSet, and "wanted" to the number of silos.
read_sets() {
    local format sets generation observed revision replicas space
    format='{.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.metadata.namespace}'
    sets=$("${kubectl[@]}" get statefulsets --selector "$selector" --output "jsonpath={range .items[*]}$format{'\n'}{end}")
    [ -n "$sets" ] || { echo "replace-silos.sh: release $release has no StatefulSets in this namespace" >&2 && exit 1; }
    revisions=' ' wanted=0 is_observed=true
    while IFS=, read -r generation observed revision replicas space; do
        [ "$generation" = "$observed" ] || is_observed=false
        revisions+="$revision " wanted=$((wanted + replicas)) namespace=$space
    done <<<"$sets"
}

# Sets "ready" and "unready" to lists of pods, and "next" to the name and UID of an outdated one.
read_pods() {
    local format pods pod uid revision deleted is_ready phase started
    format='{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},{.metadata.deletionTimestamp}'
    format+=',{.status.conditions[?(@.type=="Ready")].status},{.status.phase},{.status.containerStatuses[?(@.name=="silo")].started}'
    pods=$("${kubectl[@]}" get pods --selector "$selector" --output "jsonpath={range .items[*]}$format{'\n'}{end}")
    ready='' ready_count=0 unready='' next=''
    while IFS=, read -r pod uid revision deleted is_ready phase started; do
        [ -n "$pod" ] || continue
        if [ "$is_ready" = True ] && [ -z "$deleted" ]; then
            ready+=" $uid" ready_count=$((ready_count + 1))
        else
            unready+=" $pod"
        fi
        if [[ $revisions == *" $revision "* ]] || [ -n "$deleted" ]; then
            continue
        fi
        next=${next:-"$pod $uid"}
        # A silo that cannot start would block the change that fixes it. It is down already, so deleting it takes nothing away.
        if [ "$phase" = Pending ] || [ "$started" = false ]; then
            "${kubectl[@]}" delete pod "$pod" --wait=false --ignore-not-found
        fi
    done <<<"$pods"
}

# Readiness lags by a few seconds, so the same pods must stay ready for a while before it proves that the system is safe.
take_step() {
    if [ -n "$unready" ] || [ $ready_count -ne $wanted ]; then
        state="$ready_count of $wanted silos are ready${unready:+; waiting for$unready}" steady=''
    elif [ "$ready" != "$steady" ]; then
        state="all silos are ready; watching them for $pause s" steady=$ready steady_since=$SECONDS
    elif [ $((SECONDS - steady_since)) -lt "$pause" ]; then
        return
    elif [ -z "$next" ]; then
        echo "all silos are up to date and ready"
        exit
    elif ! is_our_turn; then
        state="waiting for the turn of this cluster"
    elif has_link_at_risk "${next% *}"; then
        state="a link is at risk, which \"multidc status\" explains. If the new values fix it, use --ignore-links or rollout.ignoreLinks"
    else
        evict "${next% *}" "${next#* }"
    fi
}

case ${1:-} in
    help | --help | -h) usage && exit ;;
    "" | -*) refuse_usage ;;
esac
release=$1 timeout=3600 pause=30 turn=0 turns=1 ignores_links=false kubectl=(kubectl)
shift
while [ $# -gt 0 ]; do
    case $1 in
        --timeout) [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || refuse_usage; timeout=$2 && shift ;;
        --pause) [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || refuse_usage; pause=$2 && shift ;;
        --turn)
            [[ ${2:-} =~ ^(0|[1-9][0-9]*)/[1-9][0-9]*$ ]] || refuse_usage
            turn=${2%/*} turns=${2#*/} && shift
            [ "$turn" -lt "$turns" ] || refuse_usage
            ;;
        --ignore-links) ignores_links=true ;;
        *) kubectl+=("$1") ;;
    esac
    shift
done

selector=app.kubernetes.io/name=multidc,app.kubernetes.io/instance=$release,app.kubernetes.io/component=silo
state='' told='' steady='' steady_since=0
while [ $SECONDS -lt "$timeout" ]; do
    read_sets
    # Until Kubernetes has seen a change, it names the revision before.
    if $is_observed; then
        read_pods
        take_step
    fi
    [ "$state" = "$told" ] || echo "$state"
    told=$state
    sleep 2
done
echo "replace-silos.sh: not finished after $timeout s. \"multidc status\" shows what is down, here or in another datacenter" >&2
exit $not_finished

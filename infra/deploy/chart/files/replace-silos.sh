#!/usr/bin/env bash
# Replaces the outdated silos of a release of the Helm chart. The chart's rollout Job runs it, and so can you: see usage below.
set -euo pipefail

readonly wrong_usage=64 missing=69 not_finished=75

# A turn covers the window for evictions, the 45 s that a silo may need to stop, and a readiness probe elsewhere.
readonly turn_seconds=90 window_seconds=20

# Longer than the 30 s after which the API server gives up on a pod behind a firewall.
readonly link_seconds=45

# A missing secret looks the same as a slow download of the image. Only time tells them apart.
readonly pending_seconds=600

usage() {
    cat <<'END'
usage: replace-silos.sh RELEASE [--context NAME]... [--timeout SECONDS] [--pause SECONDS] [--turn INDEX/COUNT] [--ignore-links]
                        [--only-stuck] [OPTION OF KUBECTL...]

Run it after the chart's manifests have been applied. It evicts one outdated silo at a time, and only while all silos are ready and
could reconnect after a restart. It needs no Helm release. You can interrupt it and run it again.

  --context       a Kubernetes cluster. Repeat it if the system spans several. Default: the current one
  --timeout       gives up after this time. Default: 3600
  --pause         how long all silos must be ready before the next eviction. Default: 30
  --turn          for COUNT Kubernetes clusters that may upgrade at once: the number of this one, from 0. They take turns by the clock
  --ignore-links  continues although a link is at risk. Use it if the new values fix that link
  --only-stuck    replaces only the outdated silos that cannot start, and ends when all other outdated silos have started
  the rest        goes to kubectl, such as --namespace shop

exit codes: 0 done; 1 kubectl failed; 64 wrong usage; 69 a program is missing; 75 not finished in time.
END
}

refuse_usage() { usage >&2 && exit $wrong_usage; }

# fail EXIT_CODE MESSAGE
fail() { echo "replace-silos.sh: $2" >&2 && exit "$1"; }

# Sets "kubectl" to the command for the cluster with this index.
use_cluster() {
    kubectl=(kubectl "${options[@]}")
    [ -z "${contexts[$1]}" ] || kubectl+=(--context "${contexts[$1]}")
}

# list KIND FIELD...: prints a line for each object in each cluster, with the cluster's index and these fields.
list() {
    local cluster field format=''
    for field in "${@:2}"; do format+=",{$field}"; done
    for cluster in "${!contexts[@]}"; do
        use_cluster "$cluster"
        "${kubectl[@]}" get "$1" --selector "$selector" --output "jsonpath={range .items[*]}$cluster$format{'\n'}{end}" || return
    done
}

# remove VERB PATH BODY: succeeds if the pod is going, and fails if Kubernetes says "not now".
remove() {
    local answer
    answer=$("${kubectl[@]}" "$1" --raw "$2" --filename - 2>&1 <<<"$3") && return
    case $answer in
        *TooManyRequests* | *Conflict* | *NotFound*) state="a silo cannot be replaced yet: $answer" && return 1 ;;
        *) fail 1 "$answer" ;;
    esac
}

# evict CLUSTER NAMESPACE POD UID. The UID protects a successor with the same name.
evict() {
    local eviction="{ \"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": { \"name\": \"$3\" },"
    eviction+=" \"deleteOptions\": { \"preconditions\": { \"uid\": \"$4\" } } }"
    use_cluster "$1"
    if remove create "/api/v1/namespaces/$2/pods/$3/eviction" "$eviction"; then
        echo "evicted $3"
    fi
}

# delete_stuck CLUSTER NAMESPACE POD VERSION REASON. This bypasses the disruption budget, so the pod must be as it was read.
delete_stuck() {
    use_cluster "$1"
    if remove delete "/api/v1/namespaces/$2/pods/$3" "{ \"preconditions\": { \"resourceVersion\": \"$4\" } }"; then
        echo "deleted $3, which cannot start: $5"
    fi
}

# check_links CLUSTER NAMESPACE POD UID: readiness leaves out links that work only until a restart. Every unknown answer means "wait".
check_links() {
    local answer was_unreachable=$unreachable
    if $ignores_links; then
        return 0
    fi
    unreachable=''
    use_cluster "$1"
    # With --request-timeout, kubectl would ignore the pod's service account.
    if answer=$(timeout $link_seconds "${kubectl[@]}" get --raw "/api/v1/namespaces/$2/pods/https:$3:8090/proxy/health/safe?links" 2>&1) &&
        [ "${answer##*$'\n'}" = safe ]; then
        has_answered[$1]=true
        return 0
    fi
    # A broken connection gives the same error as a firewall. But a firewall stops every attempt, to every silo of its cluster.
    if [[ $answer == *"(ServiceUnavailable): error trying to reach service"* ]] && [ -z "${has_answered[$1]:-}" ]; then
        unreachable=$4
        if [ "$was_unreachable" != "$4" ]; then
            echo "warning: the API server cannot reach $3. If this lasts for $pause s, its links are not checked: $answer"
            unreachable_since=$SECONDS
            return 1
        fi
        # The attempt may have taken half a minute, so look at the pods again.
        [ $((SECONDS - unreachable_since)) -ge "$pause" ] && read_pods && [ "$ready" = "$steady" ]
        return
    fi
    case $answer in
        *"(ServiceUnavailable): the server is currently unable to handle the request"*)
            has_answered[$1]=true
            state='a link is at risk, which "multidc status" explains. If the new values fix it'
            ;;
        *) state="the links of $3 cannot be checked: ${answer:-no answer in $link_seconds s}. To continue without this check" ;;
    esac
    state+=", use --ignore-links or rollout.ignoreLinks"
    return 1
}

# Each cluster has its own disruption budget, so nothing else keeps two of them from evicting a silo at the same moment.
is_our_turn() {
    local now
    now=$(date +%s)
    [ "$turns" -eq 1 ] || { [ $((now / turn_seconds % turns)) -eq "$turn" ] && [ $((now % turn_seconds)) -lt $window_seconds ]; }
}

# Sets "revisions" to the current revision of each StatefulSet, and "wanted" to the number of silos.
read_sets() {
    local sets cluster generation observed revision replicas
    sets=$(list statefulsets .metadata.generation .status.observedGeneration .status.updateRevision .spec.replicas)
    for cluster in "${!contexts[@]}"; do
        [[ $'\n'$sets == *$'\n'$cluster,* ]] ||
            fail 1 "release $release has no StatefulSets in this namespace${contexts[cluster]:+ of ${contexts[cluster]}}"
    done
    revisions=' ' wanted=0 is_observed=true
    while IFS=, read -r cluster generation observed revision replicas; do
        [ "$generation" = "$observed" ] || is_observed=false
        revisions+="$revision " wanted=$((wanted + replicas))
    done <<<"$sets"
}

# find_failure WAITING UNSCHEDULED PHASE CREATED: prints why a pod cannot start, or nothing if it may still do so.
# That it has not started is no evidence, because this is also true after every restart.
find_failure() {
    local long_ago
    long_ago=$(TZ=UTC0 printf '%(%Y-%m-%dT%H:%M:%SZ)T' $(($(date +%s) - pending_seconds)))
    if [[ $1 =~ ^(CrashLoopBackOff|ImagePullBackOff|ErrImageNeverPull|InvalidImageName|CreateContainer(Config)?Error)$ ]]; then
        echo "$1"
    elif [ "$2" = Unschedulable ]; then
        echo "$2"
    elif [ "$3" = Pending ] && [[ $4 < $long_ago ]]; then
        echo "pending for more than $pending_seconds s"
    fi
}

# Sets these variables:
#   ready, unready  the UIDs of the ready pods, and the names of the others
#   present         the number of pods that are not being deleted
#   unproven        the pods that are being deleted, or have the current revision and have not started
#   unready_updated the pods that have the current revision and are not ready
#   ready_updated   those that are ready
#   unstarted       the UIDs of the outdated pods that have not started
#   next            an outdated pod, as arguments for evict
#   stuck           the youngest outdated pod that has not started, as arguments for delete_stuck, and its UID. A rollout has stopped there
read_pods() {
    local pods cluster space pod uid version created revision deleted phase is_ready unscheduled started waiting youngest=''
    local silo='.status.containerStatuses[?(@.name=="silo")]'
    pods=$(list pods .metadata.{namespace,name,uid,resourceVersion,creationTimestamp,labels.controller-revision-hash,deletionTimestamp} \
        .status.phase '.status.conditions[?(@.type=="Ready")].status' '.status.conditions[?(@.type=="PodScheduled")].reason' \
        "$silo.started" "$silo.state.waiting.reason")
    ready='' unready='' present=0 unproven='' unready_updated='' ready_updated='' unstarted='' next=() stuck=()
    while IFS=, read -r cluster space pod uid version created revision deleted phase is_ready unscheduled started waiting; do
        [ -n "$pod" ] || continue
        if [ -n "$deleted" ]; then
            unready+=" $pod" unproven+=" $pod"
            continue
        fi
        present=$((present + 1))
        if [ "$is_ready" = True ]; then ready+=" $uid"; else unready+=" $pod"; fi
        if [[ $revisions == *" $revision "* ]]; then
            [ "$started" = true ] || unproven+=" $pod"
            if [ "$is_ready" = True ]; then ready_updated+=" $pod"; else unready_updated+=" $pod"; fi
            continue
        fi
        [ ${#next[@]} -gt 0 ] || next=("$cluster" "$space" "$pod" "$uid")
        [ "$started" = true ] || unstarted+=" $uid"
        if [ "$started" != true ] && [[ $created > $youngest ]]; then
            youngest=$created
            stuck=("$cluster" "$space" "$pod" "$version" "$(find_failure "$waiting" "$unscheduled" "$phase" "$created")" "$uid")
        fi
    done <<<"$pods"
    unstarted_at_first=${unstarted_at_first-$unstarted}
}

# A silo that cannot start would block the change that fixes it. But that change may be bad too, so only one silo at a time gets it.
replace_stuck() {
    # The new values were not meant to fix a silo that has failed during the run.
    local is_new_failure=false
    [[ $unstarted_at_first == *" ${stuck[5]}"* ]] || is_new_failure=true
    if [ -n "$unproven" ] || [ $present -ne $wanted ]; then
        state="${stuck[2]} has not started, but is left alone until${unproven:- the missing pods} can start with the new values"
    elif $is_new_failure && [ -n "$unready_updated" ]; then
        # A silo can start and still never join.
        state="${stuck[2]} has stopped, but is left alone until$unready_updated can become ready with the new values"
        state+=". If they are right, run this again"
    elif $is_new_failure && [ "$turns" -gt 1 ] && [ -z "$ready_updated" ]; then
        # The pods of the other clusters cannot be seen, and a silo that is down cannot be asked about them.
        state="${stuck[2]} has stopped, but is left alone, because the new values may have failed in another cluster"
        state+=". If \"multidc status\" there shows that they work, delete this pod"
    elif [ -z "${stuck[4]}" ]; then
        state="waiting for ${stuck[2]} to start"
    else
        delete_stuck "${stuck[@]}"
    fi
}

# Readiness lags by a few seconds, so the same pods must stay ready for a while before it proves that the system is safe.
take_step() {
    if [ ${#stuck[@]} -gt 0 ]; then
        steady=''
        replace_stuck
    elif $only_stuck; then
        exit 0
    elif [ -n "$unready" ] || [ $present -ne $wanted ]; then
        state="not all of the $wanted silos are ready${unready:+; waiting for$unready}" steady=''
    elif [ "$ready" != "$steady" ]; then
        state="all silos are ready; watching them for $pause s" steady=$ready steady_since=$SECONDS unreachable=''
    elif [ $((SECONDS - steady_since)) -lt "$pause" ]; then
        return 0
    elif [ ${#next[@]} -eq 0 ]; then
        echo "all silos are up to date and ready"
        exit 0
    elif ! check_links "${next[@]}"; then
        return 0
    elif ! is_our_turn; then
        state="waiting for the turn of this cluster"
    else
        evict "${next[@]}"
    fi
}

case ${1:-} in
    help | --help | -h) usage && exit ;;
    "" | -*) refuse_usage ;;
esac
release=$1 timeout=3600 pause=30 turn=0 turns=1 ignores_links=false only_stuck=false contexts=() options=()
shift
while [ $# -gt 0 ]; do
    case $1 in
        --context=*) contexts+=("${1#*=}") ;;
        --context) [ $# -gt 1 ] || refuse_usage; contexts+=("$2") && shift ;;
        --timeout) [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || refuse_usage; timeout=$2 && shift ;;
        --pause) [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || refuse_usage; pause=$2 && shift ;;
        --turn)
            [[ ${2:-} =~ ^(0|[1-9][0-9]*)/[1-9][0-9]*$ ]] || refuse_usage
            turn=${2%/*} turns=${2#*/} && shift
            [ "$turn" -lt "$turns" ] || refuse_usage
            ;;
        --ignore-links) ignores_links=true ;;
        --only-stuck) only_stuck=true ;;
        *) options+=("$1") ;;
    esac
    shift
done

hash kubectl || fail $missing "kubectl must be on the PATH"
$ignores_links || $only_stuck || hash timeout || fail $missing "timeout, from coreutils or BusyBox, must be on the PATH"
[ ${#contexts[@]} -gt 0 ] || contexts=('')
selector=app.kubernetes.io/name=multidc,app.kubernetes.io/instance=$release,app.kubernetes.io/component=silo
state='' told='' steady='' steady_since=0 unreachable='' unreachable_since=0 has_answered=()
unset unstarted_at_first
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
fail $not_finished "not finished after $timeout s. \"multidc status\" shows what is down, here or in another datacenter"

#!/usr/bin/env bash
# Replaces the outdated silos of one datacenter in Kubernetes: see usage below, and docs/operate/deploy.md.
set -euo pipefail

readonly wrong_usage=64 not_finished=75

usage() {
    cat <<'END'
usage: rollout.sh [--timeout SECONDS] [--statefulset NAME] [OPTION OF KUBECTL...]

Run it after "kubectl apply". It asks Kubernetes to evict each silo that has an older image or configuration. Kubernetes allows that for
one silo at a time, and only while the shards go on without it. It ends when all silos are new and ready. You can stop it, and run it again.

  --timeout        gives up after this time. Default: 3600
  --statefulset    the silos to replace. Default: multidc
  the rest         goes to kubectl, such as --context east --namespace shop

exit codes: 0 done; 1 kubectl failed; 64 wrong usage; 75 not finished in time.
END
}

timeout=3600 statefulset=multidc
while true; do
    case ${1:-} in
        help | --help | -h) usage && exit ;;
        --timeout)
            [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || { usage >&2 && exit $wrong_usage; }
            timeout=$2
            ;;
        --statefulset)
            [ -n "${2:-}" ] || { usage >&2 && exit $wrong_usage; }
            statefulset=$2
            ;;
        *) break ;;
    esac
    shift 2
done
kubectl=(kubectl "$@")

# evict POD UID: fails if Kubernetes says "not now". The UID protects a successor with the same name.
evict() {
    local answer
    answer=$("${kubectl[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - 2>&1 <<END
{ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "$1" }, "deleteOptions": { "preconditions": { "uid": "$2" } } }
END
    ) && return
    case $answer in
        *TooManyRequests* | *Conflict* | *NotFound*) return 1 ;;
        *) echo "rollout.sh: $answer" >&2 && exit 1 ;;
    esac
}

of_set='{.metadata.namespace},{.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas}'
of_pod='{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},{.metadata.deletionTimestamp}'
of_pod+=',{.status.conditions[?(@.type=="Ready")].status}'
# shellcheck disable=SC2016 # these are variables of the template
selector=$("${kubectl[@]}" get statefulset "$statefulset" --template '{{range $k, $v := .spec.selector.matchLabels}},{{$k}}={{$v}}{{end}}')
told=
while true; do
    set=$("${kubectl[@]}" get statefulset "$statefulset" --output "jsonpath=$of_set")
    IFS=, read -r namespace generation observed newest wanted <<<"$set"

    # Until Kubernetes has seen the change, it names the revision before.
    if [ "$generation" = "$observed" ]; then
        pods=$("${kubectl[@]}" get pods --selector "${selector#,}" --output "jsonpath={range .items[*]}$of_pod{'\n'}{end}" | sort -r)
        finished=0 outdated=0 unready=
        while IFS=, read -r pod uid revision deleted ready; do
            [ -n "$pod" ] || continue
            [ "$ready" = True ] && [ -z "$deleted" ] || unready+=" $pod"
            if [ "$revision" != "$newest" ]; then
                outdated=$((outdated + 1))
                if [ -z "$deleted" ] && evict "$pod" "$uid"; then echo "$pod is replaced"; fi
            elif [ "$ready" = True ] && [ -z "$deleted" ]; then
                finished=$((finished + 1))
            fi
        done <<<"$pods"

        if [ $outdated -eq 0 ] && [ $finished -ge "$wanted" ]; then
            echo "all silos are new and ready"
            exit
        fi

        state="$finished of $wanted silos are new and ready${unready:+; waiting for$unready}"
        [ "$state" = "$told" ] || echo "$state"
        told=$state
    fi

    if [ $SECONDS -ge "$timeout" ]; then
        echo "rollout.sh: not finished after $timeout s. \"multidc status\" shows what is down, here or in another datacenter" >&2
        exit $not_finished
    fi

    sleep 2
done

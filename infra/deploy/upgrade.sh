#!/usr/bin/env bash
# Performs a rolling upgrade of a system that the Helm chart has installed: see usage below, and docs/operate/kubernetes.md.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

readonly wrong_usage=64 missing=69 not_finished=75

usage() {
    cat <<'END'
usage: upgrade.sh RELEASE [--namespace NAME] [--context NAME]... [OPTION OF HELM UPGRADE...]

Runs "helm upgrade" with the chart in this folder, keeping the values that you have set before. It then replaces the outdated silos, one
datacenter at a time, and continues only while "helm test" finds the system safe. You can interrupt it and run it again.

  --context    a Kubernetes cluster. Repeat it to upgrade several clusters in that order. Default: the current one
  the rest     goes to Helm, such as --set image.tag=0.7.0 or --values shop.yaml

exit codes: 0 done; 1 Helm or kubectl failed; 64 wrong usage; 69 a program is missing; 75 the system did not become safe in time.
END
}

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

require_safe() {
    say "waiting until the system is safe"
    local log seconds
    # The test has its own timeout. Helm's is for a test that cannot start.
    seconds=$(helm get values "$release" "${helm_place[@]}" --all | sed -n '/^test:/,/timeoutSeconds/s/^  timeoutSeconds: //p')
    log=$(helm test "$release" "${helm_place[@]}" --filter "name=$release-test" --timeout "$((seconds + 120))s" 2>&1) && return
    say "$log"
    kubectl "${kubectl_place[@]}" logs "$release-test" --tail 5 >&2 || say "the test has no log. Can its image be pulled?"
    die $not_finished "the system is not safe, so no further silo was stopped. If a silo is down because of a value that you have" \
        "now corrected, replace it with 'kubectl delete pod', and run this again. If only a link is at risk and the new values fix" \
        "it, run 'chart/files/replace-silos.sh $release --ignore-links' instead"
}

list_pods() { kubectl "${kubectl_place[@]}" get pods --selector "$selector" --output 'jsonpath={.items[*].metadata.uid}'; }

list_sets() { kubectl "${kubectl_place[@]}" get statefulsets --selector "$selector" --output 'jsonpath={.items[*].metadata.name}'; }

# Permission to remove silos is not kept for later upgrades. This script does the work of the chart's rollout hook, across all clusters.
apply_values() {
    helm upgrade "$release" "$here/chart" "${helm_place[@]}" --reset-then-reuse-values --hide-notes --no-hooks --set allowScaleDown= \
        ${options[@]+"${options[@]}"}
    helm get notes "$release" "${helm_place[@]}" | sed -n '/^WARNING/p' >&2
}

# The timeout covers the ten minutes after which a pending pod counts as stuck.
replace_stuck_silos() {
    "$here/chart/files/replace-silos.sh" "$release" --only-stuck --timeout 900 --namespace "$namespace" "${contexts[@]/#/--context=}"
}

in_each_cluster() {
    local context
    for context in "${contexts[@]}"; do
        helm_place=(--kube-context "$context" --namespace "$namespace")
        kubectl_place=(--context "$context" --namespace "$namespace")
        "$1"
    done
}

replace_silos() {
    local sets set pods
    sets=$(list_sets)
    require_safe
    for set in $sets; do
        echo "datacenter ${set#"$release-"}:"
        pods=$(list_pods)
        "$here/rollout.sh" --statefulset "$set" "${kubectl_place[@]}"
        # Readiness lags by a few seconds, so it does not prove that the new silo has caught up.
        [ "$(list_pods)" = "$pods" ] || require_safe
    done
}

case ${1:-} in
    help | --help | -h) usage && exit ;;
    "" | -*) usage >&2 && exit $wrong_usage ;;
esac
release=$1 namespace=${HELM_NAMESPACE:-} contexts=() options=()
shift
while [ $# -gt 0 ]; do
    case $1 in
        --namespace=* | --context=* | --kube-context=* | --kubeconfig=* | -n=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
        -n?*) set -- -n "${1#-n}" "${@:2}" ;;
        --namespace | -n | --context | --kube-context | --kubeconfig)
            [ -n "${2:-}" ] || die $wrong_usage "$1 needs a value"
            case $1 in
                --namespace | -n) namespace=$2 ;;
                --kubeconfig) export KUBECONFIG=$2 ;;
                *) contexts+=("$2") ;;
            esac
            shift 2
            ;;
        --dry-run*) die $wrong_usage "for a dry run, use \"helm upgrade\" itself" ;;
        *) options+=("$1") && shift ;;
    esac
done

hash helm kubectl || die $missing "helm and kubectl must be on the PATH"
selector=app.kubernetes.io/name=multidc,app.kubernetes.io/instance=$release,app.kubernetes.io/component=silo
# The current context is read once, because it could be switched during the upgrade. Inside a pod, it is empty.
[ ${#contexts[@]} -gt 0 ] || contexts=("${HELM_KUBECONTEXT:-$(kubectl config view --output 'jsonpath={.current-context}')}")
# All clusters get the values first, because the silo that they fix may be in the last one.
in_each_cluster apply_values
replace_stuck_silos
in_each_cluster replace_silos
echo "all silos are upgraded, and the system is safe"

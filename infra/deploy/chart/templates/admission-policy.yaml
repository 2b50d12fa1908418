{{- /* kubectl runs no hooks and continues after an error, so only the API server can guard the output of "helm template". */}}

{{- /*
A policy's binding, and then the beginning of the policy. Takes "root" and "name". With "seesPods", the policy covers all objects of the
release, and is checked once for each silo's pod, which it gets as "params".
*/}}
{{- define "multidc.policy" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ .name }}
  labels: {{- include "multidc.labels" .root | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: {{ .name }}
  validationActions: [Deny]
  {{- if .seesPods }}
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchLabels: {{- include "multidc.siloLabels" .root | nindent 8 }}
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ .name }}
  labels: {{- include "multidc.labels" .root | nindent 4 }}
  # It must also guard a rollback to a revision that did not have it.
  annotations: { helm.sh/resource-policy: keep }
spec:
  failurePolicy: Fail
  {{- if .seesPods }}
  paramKind: { apiVersion: v1, kind: Pod }
  {{- end }}
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .root.Release.Namespace }} }
    objectSelector:
      matchLabels: {{- include (ternary "multidc.siloLabels" "multidc.labels" (not .seesPods)) .root | nindent 8 }}
{{- end }}

{{- $mode := toString .Values.admissionPolicy }}
{{- if or (eq $mode "true") (and (eq $mode "auto") (not (include "multidc.runsHooks" .))) }}
{{- if not (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "admissionPolicy needs Kubernetes 1.30 or later. To apply the manifests without this guard, set admissionPolicy=false" }}
{{- end }}
{{- $name := printf "multidc.%s.%s" .Release.Namespace .Release.Name }}
{{- include "multidc.policy" (dict "root" . "name" $name) }}
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets] }
  variables:
    - { name: before, expression: "oldObject.metadata.?annotations.orValue({})" }
    - { name: after, expression: "object.metadata.?annotations.orValue({})" }
    - { name: datacenter, expression: "oldObject.metadata.labels['multidc/datacenter']" }
    - { name: generation, expression: "string(oldObject.metadata.generation)" }
  # A forced apply answers the default reason, Invalid, by deleting the StatefulSet.
  validations:
    - expression: >-
        object.spec.replicas >= oldObject.spec.replicas
        || (variables.after[?'multidc/allow-scale-down-to'].orValue('') == string(object.spec.replicas)
        && variables.after[?'multidc/allow-scale-down-from-generation'].orValue(variables.generation) == variables.generation)
      reason: Forbidden
      messageExpression: >-
        'this change removes silos of ' + variables.datacenter + '. If they are drained, set allowScaleDown='
        + variables.datacenter + ':' + string(object.spec.replicas)
    {{- range $key, $path := dict "clusterId" "clusterId" "zone" "zone" "witness" "witness" "store" "settings.Silo.Store" }}
    - expression: >-
        variables.before[?'multidc/{{ $key }}'].orValue('') == '' || variables.after[?'multidc/{{ $key }}'].orValue('') == ''
        || variables.before['multidc/{{ $key }}'] == variables.after['multidc/{{ $key }}']
      reason: Forbidden
      message: >-
        {{ $path }} cannot change, because the volumes depend on it. See "Values that cannot change" in docs/operate/kubernetes.md
    {{- end }}

{{- /*
A silo without Redis forms a cluster of its own. The chart of release 0.6.0 marks its pod as "single", so the Services of several silos
would also leave it out. kubectl would apply those even though their StatefulSet is refused.
*/}}
{{- include "multidc.policy" (dict "root" . "name" (print $name ".redis") "seesPods" true) }}
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets] }
      - { apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [services] }
  variables:
    - { name: spec, expression: dyn(object).spec }
    - { name: isService, expression: "request.kind.kind == 'Service'" }
    - name: selector
      expression: "variables.isService ? variables.spec.?selector.orValue({}) : variables.spec.selector.?matchLabels.orValue({})"
    - { name: isOwnPod, expression: "variables.selector[?'multidc/datacenter'] == params.metadata.labels[?'multidc/datacenter']" }
    - { name: isSingle, expression: "params.metadata.labels[?'multidc/clustering'].orValue('') == 'single'" }
    - { name: lacksRedis, expression: "variables.isSingle || 'multidc/standalone' in params.metadata.labels" }
    - { name: addsSilos, expression: "variables.spec.replicas > 1 && variables.spec.replicas > dyn(oldObject).spec.replicas" }
  validations:
    - expression: >-
        !variables.isOwnPod
        || !(variables.isService ? variables.isSingle && 'multidc/clustering' in variables.selector
        : variables.lacksRedis && variables.addsSilos)
      reason: Forbidden
      messageExpression: >-
        'several silos need Redis. First set redisSecret and replace the pod ' + params.metadata.name + ', then add silos'

{{- /* A Role cannot limit a patch to one label. Without this policy, a silo could change the image of a pod. */}}
{{- $users := list }}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- if include "multidc.routes" (dict "root" $ "dc" $dc) }}
{{- range include "multidc.routingAccounts" (dict "root" $ "dc" $dc) | fromJsonArray }}
{{- $users = append $users (printf "system:serviceaccount:%s:%s" $.Release.Namespace .) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $users }}
{{- include "multidc.policy" (dict "root" . "name" (print $name ".routing")) }}
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods] }
  matchConditions:
    - { name: by-a-silo, expression: {{ print "request.userInfo.username in " (uniq $users | toJson) | quote }} }
  variables:
    - { name: before, expression: "oldObject.metadata.?labels.orValue({})" }
    - { name: after, expression: "object.metadata.?labels.orValue({})" }
  validations:
    - expression: >-
        object.spec == oldObject.spec
        {{- range list "annotations" "finalizers" "ownerReferences" }}
        && dyn(object.metadata).?{{ . }} == dyn(oldObject.metadata).?{{ . }}
        {{- end }}
        && variables.before.all(key, key in variables.after)
        && variables.after.all(key, key == 'multidc/clustering' || variables.before[?key] == variables.after[?key])
      reason: Forbidden
      message: the service account of a silo may change only the label multidc/clustering
{{- end }}

{{- /*
The API server rejects a change of an immutable field before it asks any policy, and a forced apply then deletes the object. So only the
deletion can be refused. Helm never forces a change in this way, and must be able to uninstall.
*/}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- include "multidc.policy" (dict "root" . "name" (print $name ".deletion")) }}
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [DELETE], resources: [statefulsets] }
      - { apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [configmaps] }
  matchConditions:
    - { name: not-on-purpose, expression: "request.options.?propagationPolicy.orValue('') != 'Orphan'" }
  variables:
    - { name: isNamespaceDeleted, expression: has(namespaceObject.metadata.deletionTimestamp) }
  validations:
    - expression: variables.isNamespaceDeleted || request.kind.kind != 'StatefulSet' || dyn(oldObject).spec.replicas == 0
      reason: Forbidden
      message: >-
        deleting this StatefulSet would stop all its silos at once. To change storage, see "Values that cannot change" in
        docs/operate/kubernetes.md. To remove the datacenter, first scale it to 0
    - expression: variables.isNamespaceDeleted || request.kind.kind != 'ConfigMap'
      reason: Forbidden
      message: >-
        this ConfigMap records the values that the volumes depend on. See "Values that cannot change" in docs/operate/kubernetes.md. To
        delete it on purpose, add --cascade=orphan
{{- end }}
{{- end }}

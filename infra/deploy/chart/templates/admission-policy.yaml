{{- /* kubectl runs no hooks and continues after an error, so only the API server can guard the output of "helm template". */}}
{{- $isSupported := semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
{{- $mode := toString .Values.admissionPolicy }}
{{- if and (eq $mode "true") (not $isSupported) }}
{{- fail "admissionPolicy needs Kubernetes 1.30 or later" }}
{{- end }}
{{- if or (eq $mode "true") (and (eq $mode "auto") $isSupported (not (include "multidc.runsHooks" .))) }}
{{- $name := printf "multidc.%s.%s" .Release.Namespace .Release.Name }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "multidc.labels" . | nindent 4 }}
  # It must also guard a rollback to a revision that did not have it.
  annotations: { helm.sh/resource-policy: keep }
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    objectSelector:
      matchLabels: {{- include "multidc.siloLabels" . | nindent 8 }}
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets] }
  variables:
    - { name: before, expression: "oldObject.metadata.?annotations.orValue({})" }
    - { name: after, expression: "object.metadata.?annotations.orValue({})" }
    - { name: datacenter, expression: "oldObject.metadata.labels['multidc/datacenter']" }
    - { name: generation, expression: "string(oldObject.metadata.generation)" }
  validations:
    - expression: >-
        object.spec.replicas >= oldObject.spec.replicas
        || (variables.after[?'multidc/allow-scale-down-to'].orValue('') == string(object.spec.replicas)
        && variables.after[?'multidc/allow-scale-down-from-generation'].orValue(variables.generation) == variables.generation)
      messageExpression: >-
        'this change removes silos of ' + variables.datacenter + '. If they are drained, set allowScaleDown=' + variables.datacenter
    - expression: object.spec.replicas <= 1 || oldObject.spec.template.metadata.labels[?'multidc/clustering'].orValue('') != 'single'
      message: several silos need Redis. First set redisSecret and replace the silo, then add silos
    {{- range $key, $path := dict "clusterId" "clusterId" "zone" "zone" "witness" "witness" "store" "settings.Silo.Store" }}
    - expression: >-
        variables.before[?'multidc/{{ $key }}'].orValue('') == '' || variables.after[?'multidc/{{ $key }}'].orValue('') == ''
        || variables.before['multidc/{{ $key }}'] == variables.after['multidc/{{ $key }}']
      message: >-
        {{ $path }} cannot change, because the volumes depend on it. See "Values that cannot change" in docs/operate/kubernetes.md
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "multidc.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}

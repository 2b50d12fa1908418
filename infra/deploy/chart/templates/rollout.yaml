{{- /* A Job that replaces the outdated silos after each upgrade, rollback or sync. */}}
{{- if (.Values.rollout).image }}
{{- $rollout := merge (deepCopy .Values.rollout) (dict "pauseSeconds" 30 "timeoutSeconds" 3600) }}
{{- $name := print .Release.Name "-rollout" }}
{{- $labels := include "multidc.labels" . | fromYaml }}
{{- $script := .Files.Get "files/replace-silos.sh" }}
{{- /* The permission to ignore links names one change, so that it does nothing if it is forgotten. All clusters get the same name. */}}
{{- $change := list (omit .Values "rollout" "only" "allowScaleDown") .Chart.Version | toJson | sha256sum | trunc 8 | print "change-" }}
{{- if eq (toString $rollout.ignoreLinks) "true" }}
{{- fail (printf "rollout.ignoreLinks must name the change that fixes the links. For these values, set rollout.ignoreLinks=%s" $change) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
{{- $pods := list }}
{{- $webPorts := list }}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- range until (int (default 1 $dc.silos)) }}{{ $pods = append $pods (printf "%s-%d" $dc.fullName .) }}{{ end }}
{{- end }}
{{- range $pods }}{{ $webPorts = append $webPorts (printf "https:%s:8090" .) }}{{ end }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }} }
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }} }
  - { apiGroups: [""], resources: [pods/proxy], verbs: [get], resourceNames: {{ toJson $webPorts }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
data:
  replace-silos.sh: {{ toJson $script }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- if include "multidc.runsHooks" . }}
  name: {{ $name }}
  {{- else }}
  # kubectl cannot run a Job again, so each change gets a new one.
  name: {{ .Release.Name | trunc 46 | trimSuffix "-" }}-rollout-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 8 }}
  {{- end }}
  labels: {{ toJson $labels }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    # A PostSync hook would wait for the broken pod that it must replace.
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
spec:
  activeDeadlineSeconds: {{ add $rollout.timeoutSeconds 60 }}
  {{- if not (include "multidc.runsHooks" .) }}
  # A finished Job must not keep a return to the same values from running it again.
  ttlSecondsAfterFinished: 30
  {{- end }}
  # An error of the API server is retried, but a system that does not become safe is not.
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { operator: In, values: [75] } }
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/component" "rollout") $labels .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- /* The image may default to root, so the Job gets the silos' user. */}}
      {{- include "multidc.podPolicy" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      containers:
        - name: rollout
          image: {{ quote $rollout.image }}
          {{- include "multidc.containerPolicy" . | nindent 10 }}
          command: [bash, /etc/multidc/replace-silos.sh]
          args:
            - {{ quote .Release.Name }}
            - --namespace={{ .Release.Namespace }}
            - --pause
            - {{ int $rollout.pauseSeconds | quote }}
            - --timeout
            - {{ int $rollout.timeoutSeconds | quote }}
            {{- if eq (toString $rollout.ignoreLinks) $change }}
            - --ignore-links
            {{- end }}
            {{- range $i, $dc := .Values.datacenters }}
            {{- if eq $dc.name $.Values.only }}
            - --turn
            - {{ $i }}/{{ len $.Values.datacenters }}
            {{- end }}
            {{- end }}
          env:
            - { name: HOME, value: /tmp }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 256Mi }
          volumeMounts:
            - { name: script, mountPath: /etc/multidc, readOnly: true }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - { name: temporary, emptyDir: {} }
        - { name: script, configMap: { name: {{ $name }} } }
{{- end }}

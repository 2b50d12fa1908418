{{- /*
Silos never create a system by themselves, so a Job lets them do it once. An upgrade repeats the Job only if it has not succeeded yet.
A tool that cannot look at the cluster cannot tell a first install from a later change, so it gets no Job. Nor does an install that finds
what an uninstall has kept.
*/}}
{{- define "multidc.bootstraps" }}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- $isNeeded := and .Release.IsInstall (not (empty $jobs)) }}
{{- range include "multidc.local" . | fromJsonArray }}
{{- $record := lookup "v1" "ConfigMap" $.Release.Namespace (print .fullName "-volumes") }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-0" .fullName) }}
{{- if or $record $claim }}{{ $isNeeded = false }}{{ end }}
{{- end }}
{{- range $jobs.items }}
{{- $isOwn := eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name }}
{{- $isBootstrap := eq (dig "metadata" "labels" "app.kubernetes.io/component" "" .) "bootstrap" }}
{{- if and $isOwn $isBootstrap (not (dig "status" "succeeded" 0 .)) }}
{{- if not (lookup "v1" "ConfigMap" $.Release.Namespace (print .metadata.name "-rolled-back")) }}{{ $isNeeded = true }}{{ end }}
{{- end }}
{{- end }}
{{- if $isNeeded }}true{{ end }}
{{- end }}

{{- $local := include "multidc.local" . | fromJsonArray }}
{{- if and $local (include "multidc.bootstraps" .) }}
{{- $labels := merge (dict "app.kubernetes.io/component" "bootstrap") (include "multidc.labels" . | fromYaml) }}
{{- $name := printf "%s-bootstrap-%d" (.Release.Name | trunc 46 | trimSuffix "-") .Release.Revision }}
{{- $context := dict "root" . "dc" (first $local) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
data: { BOOTSTRAP_OPTION: --timeout=1h }
---
# A rollback to this revision creates the Job again. This hook runs first, and overrides the option so that the Job contacts no silo.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-rolled-back
  labels: {{ toJson $labels }}
  annotations: { helm.sh/hook: pre-rollback }
data: { BOOTSTRAP_OPTION: --help }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{ merge (dict) $labels .Values.podLabels | toJson }}
      annotations:
        {{- merge (dict "multidc/settings" (include "multidc.settings" $context)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "multidc.pod" . | nindent 6 }}
      restartPolicy: Never
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      containers:
        - name: bootstrap
          {{- include "multidc.container" . | nindent 10 }}
          args: [bootstrap, --config, /etc/multidc/appsettings.json, $(BOOTSTRAP_OPTION)]
          envFrom:
            - configMapRef: { name: {{ $name }} }
            - configMapRef: { name: {{ $name }}-rolled-back, optional: true }
          env:
            - { name: HOME, value: /tmp }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: settings, mountPath: /etc/multidc, readOnly: true }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - { name: temporary, emptyDir: {} }
        - name: settings
          projected:
            defaultMode: 0440
            sources: {{- include "multidc.files" $context | nindent 14 }}
{{- end }}

{{- /*
Silos never create a system by themselves, so a Job lets them do it once. An upgrade repeats the Job only if it has not succeeded yet.
A tool that cannot look at the cluster cannot tell a first install from a later change, so it gets no Job.
*/}}
{{- $local := include "multidc.local" . | fromJsonArray }}
{{- $labels := merge (dict "app.kubernetes.io/component" "bootstrap") (include "multidc.labels" . | fromYaml) }}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- $isNeeded := and .Release.IsInstall (not (empty $jobs)) }}
{{- range $jobs.items }}
{{- $isOwn := eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name }}
{{- $isBootstrap := eq (dig "metadata" "labels" "app.kubernetes.io/component" "" .) "bootstrap" }}
{{- if and $isOwn $isBootstrap (not (dig "status" "succeeded" 0 .)) }}{{ $isNeeded = true }}{{ end }}
{{- end }}
{{- if and $isNeeded $local }}
{{- $context := dict "root" . "dc" (first $local) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name | trunc 46 | trimSuffix "-" }}-bootstrap-{{ .Release.Revision }}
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
          args: [bootstrap, --config, /etc/multidc/appsettings.json, --timeout, 1h]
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

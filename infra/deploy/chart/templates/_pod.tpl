{{/* What the silos and the test have in common. */}}
{{- define "multidc.pod" -}}
automountServiceAccountToken: false
# Otherwise there are variables such as MULTIDC_EAST_PORT, which look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end -}}

{{- define "multidc.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/*
The files that a connection needs. Takes "root" and "dc". The settings come from the pod's own annotation, because a ConfigMap would
change under the pods that an upgrade has not replaced yet, and they could fail to restart.
*/}}
{{- define "multidc.files" -}}
- downwardAPI:
    items:
      - path: appsettings.json
        fieldRef: { fieldPath: "metadata.annotations['multidc/settings']" }
- secret:
    {{- if .dc.tlsSecret }}
    name: {{ quote .dc.tlsSecret }}
    items:
      - { key: ca.crt, path: ca.pem }
      - { key: tls.crt, path: silo.pem }
      - { key: tls.key, path: silo.key }
    {{- else }}
    name: {{ quote .root.Values.existingSecret }}
    items:
      - { key: ca.pem, path: ca.pem }
      - { key: {{ .dc.name }}.pem, path: silo.pem }
      - { key: {{ .dc.name }}.pem, path: silo.key }
    {{- end }}
{{- range .root.Values.extraSecrets }}
- secret: { name: {{ quote . }} }
{{- end }}
{{- end -}}

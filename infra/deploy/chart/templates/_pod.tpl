{{/* For pods that do not call the API server. */}}
{{- define "multidc.pod" -}}
automountServiceAccountToken: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{ include "multidc.podPolicy" . }}
{{- end -}}

{{/* What all pods have in common. */}}
{{- define "multidc.podPolicy" -}}
# Otherwise there are variables such as MULTIDC_EAST_PORT, which look like settings.
enableServiceLinks: false
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- range $key, $value := default (dict "runAsUser" 1654 "runAsGroup" 1654 "fsGroup" 1654) .Values.podSecurityContext }}
{{- $_ := set $security $key $value }}
{{- end }}
securityContext: {{ toJson $security }}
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
{{ include "multidc.containerPolicy" . }}
{{- end -}}

{{- define "multidc.containerPolicy" -}}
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
{{- $hasBundle := include "multidc.bundle" .root }}
{{- if $hasBundle }}
{{ include "multidc.trustBundle" (dict "root" .root "path" "ca.pem") }}
{{- end }}
- secret:
    {{- if .dc.tlsSecret }}
    name: {{ quote .dc.tlsSecret }}
    items:
      {{- if not $hasBundle }}
      - { key: ca.crt, path: ca.pem }
      {{- end }}
      - { key: tls.crt, path: silo.pem }
      - { key: tls.key, path: silo.key }
    {{- else }}
    name: {{ quote .root.Values.existingSecret }}
    items:
      {{- if not $hasBundle }}
      - { key: ca.pem, path: ca.pem }
      {{- end }}
      - { key: {{ .dc.name }}.pem, path: silo.pem }
      - { key: {{ .dc.name }}.pem, path: silo.key }
    {{- end }}
{{- range .root.Values.extraSecrets }}
- secret: { name: {{ quote . }} }
{{- end }}
{{- end -}}

{{/* The kind, name and key of the trust bundle, as JSON. Empty if there is none. */}}
{{- define "multidc.bundle" -}}
{{- range $kind := list "configMap" "secret" -}}
{{- with get (default dict $.Values.trustBundle) $kind -}}
{{- dict "kind" $kind "name" . "key" (default "ca.crt" $.Values.trustBundle.key) | toJson -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The trust bundle as a source of a projected volume, which the kubelet updates in running pods. Takes "root" and "path". */}}
{{- define "multidc.trustBundle" -}}
{{- $bundle := include "multidc.bundle" .root | fromJson -}}
- {{ $bundle.kind }}:
    name: {{ quote $bundle.name }}
    items:
      - { key: {{ quote $bundle.key }}, path: {{ .path }} }
{{- end -}}

{{/* A console with its own certificate may have another CA than the silos. */}}
{{- define "multidc.prometheusUsesBundle" -}}
{{- if and (include "multidc.bundle" .) (not .Values.console.tlsSecret) }}true{{ end -}}
{{- end -}}

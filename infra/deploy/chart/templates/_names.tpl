{{/* The datacenters of this release as JSON, each with the name of its objects and of its TLS secret. */}}
{{- define "multidc.local" -}}
{{- $local := list -}}
{{- range .Values.datacenters -}}
{{- if or (not $.Values.only) (eq .name $.Values.only) -}}
{{- $dc := merge (dict "fullName" (printf "%s-%s" $.Release.Name .name)) . -}}
{{- if and $.Values.certManager.issuerRef (not .tlsSecret) -}}
{{- $dc = merge $dc (dict "tlsSecret" (printf "%s-tls" $dc.fullName) "isIssued" true) -}}
{{- end -}}
{{- $local = append $local $dc -}}
{{- end -}}
{{- end -}}
{{- toJson $local -}}
{{- end -}}

{{/* Takes "root" and "dc". A Service keeps its address when its pods get new ones. */}}
{{- define "multidc.gateway" -}}
{{- if and .root.Values.only (ne .dc.name .root.Values.only) -}}
{{- .dc.gateway -}}
{{- else -}}
{{- .root.Release.Name }}-{{ .dc.name }}.{{ .root.Release.Namespace }}.svc:30000
{{- end -}}
{{- end -}}

{{- define "multidc.labels" -}}
app.kubernetes.io/name: multidc
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "multidc.siloLabels" -}}
{{ include "multidc.labels" . }}
app.kubernetes.io/component: silo
{{- end -}}

{{/* Takes "root" and "dc". */}}
{{- define "multidc.datacenterLabels" -}}
{{ include "multidc.siloLabels" .root }}
multidc/datacenter: {{ .dc.name | quote }}
{{- end -}}

{{/* The DNS name in a datacenter's certificate. Takes "root" and "dc". */}}
{{- define "multidc.serverName" -}}
{{- $settings := include "multidc.userSettings" .root | fromJson -}}
{{- dig "MultiDc" "Tls" "ServerName" "{datacenter}.dc.multidc" $settings | replace "{datacenter}" .dc.name -}}
{{- end -}}

{{/* The DNS name in the certificate of the web port. Takes "root" and "dc". */}}
{{- define "multidc.webServerName" -}}
{{- if .root.Values.console.tlsSecret -}}
{{- required "console.hostName is required to scrape a console with its own certificate" .root.Values.console.hostName -}}
{{- else -}}
{{- include "multidc.serverName" . -}}
{{- end -}}
{{- end -}}

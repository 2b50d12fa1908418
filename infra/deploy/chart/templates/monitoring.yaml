{{- $labels := merge (include "multidc.labels" . | fromYaml) .Values.monitoring.labels }}
{{- with $secret := .Values.monitoring.tlsSecret }}
{{- range $dc := include "multidc.local" $ | fromJsonArray }}
{{- $context := dict "root" $ "dc" $dc }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $dc.fullName }}
  labels: {{ toJson $labels }}
spec:
  selector:
    {{- if include "multidc.routes" $context }}
    matchLabels: {{ merge (dict "multidc/metrics" $dc.name) (include "multidc.labels" $ | fromYaml) | toJson }}
    {{- else }}
    matchLabels: {{- include "multidc.datacenterLabels" $context | nindent 6 }}
    {{- end }}
  endpoints:
    - port: web
      scheme: https
      interval: 15s
      tlsConfig:
        serverName: {{ include "multidc.webServerName" $context | quote }}
        {{- if include "multidc.prometheusUsesBundle" $ }}
        {{- $bundle := include "multidc.bundle" $ | fromJson }}
        ca: { {{ $bundle.kind }}: { name: {{ quote $bundle.name }}, key: {{ quote $bundle.key }} } }
        {{- else }}
        ca: { secret: { name: {{ quote $secret }}, key: ca.crt } }
        {{- end }}
        cert: { secret: { name: {{ quote $secret }}, key: tls.crt } }
        keySecret: { name: {{ quote $secret }}, key: tls.key }
      # The alerts and dashboards rely on these labels.
      relabelings:
        - { targetLabel: job, replacement: multidc-{{ $dc.name }} }
        - { targetLabel: system, replacement: {{ quote $.Values.clusterId }} }
        - { targetLabel: location, replacement: {{ quote $dc.name }} }
{{- end }}
{{- end }}
{{- with .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name }}
  labels: {{ toJson $labels }}
spec: {{- fromYaml . | toYaml | nindent 2 }}
{{- end }}

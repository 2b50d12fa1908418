{{- /*
Every Service lists pods that are not ready, because those are the silos that the system cannot spare. Several silos therefore take each
other out of the Services, with a label: see routing.yaml.
*/}}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- $labels := include "multidc.datacenterLabels" (dict "root" $ "dc" $dc) }}
{{- $selector := fromYaml $labels }}
{{- if include "multidc.routes" (dict "root" $ "dc" $dc) }}{{ $_ := set $selector "multidc/clustering" "redis" }}{{ end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $dc.fullName }}
  labels: {{- $labels | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {{ toJson $selector }}
  ports:
    - { name: gateway, port: 30000 }
    - { name: web, port: 8090 }
    {{- if $.Values.consul.enabled }}
    - { name: consul, port: 8501 }
    {{- end }}
    {{- if $.Values.dns.enabled }}
    - { name: dns, port: 53, targetPort: 8600, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP }
    {{- end }}
{{- if $.Values.loadBalancer.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $dc.fullName }}-gateway
  labels: {{- include "multidc.labels" $ | nindent 4 }}
  annotations: {{ toJson $.Values.loadBalancer.annotations }}
spec:
  type: LoadBalancer
  {{- with $.Values.loadBalancer.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true
  selector: {{ toJson $selector }}
  ports:
    - { name: gateway, port: {{ default ":30000" $dc.gateway | splitList ":" | last }}, targetPort: 30000 }
{{- end }}
{{- end }}

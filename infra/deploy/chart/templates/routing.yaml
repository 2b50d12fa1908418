{{- /*
While a pod is no member of its Orleans cluster, the other silos change its label multidc/clustering from "redis" to "absent". The Services
select that label because every pod begins with it, also one of an earlier release. So a pod gets requests unless a silo decides otherwise.
*/}}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- $context := dict "root" $ "dc" $dc }}
{{- if include "multidc.routes" $context }}
{{- $labels := include "multidc.labels" $ | fromYaml }}
{{- $pods := list }}
{{- range until (int $dc.silos) }}{{ $pods = append $pods (printf "%s-%d" $dc.fullName .) }}{{ end }}
{{- if not $.Values.serviceAccountName }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $dc.fullName }}
  labels: {{ toJson $labels }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $dc.fullName }}-routing
  labels: {{ toJson $labels }}
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods], verbs: [patch], resourceNames: {{ toJson $pods }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $dc.fullName }}-routing
  labels: {{ toJson $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $dc.fullName }}-routing }
subjects:
  - kind: ServiceAccount
    name: {{ default $dc.fullName $.Values.serviceAccountName | quote }}
    namespace: {{ quote $.Release.Namespace }}
---
# Prometheus must also find the silos that are down, or no alert would report them.
apiVersion: v1
kind: Service
metadata:
  name: {{ $dc.fullName }}-metrics
  labels: {{ merge (dict "multidc/metrics" $dc.name) $labels | toJson }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "multidc.datacenterLabels" $context | nindent 4 }}
  ports:
    - { name: web, port: 8090 }
{{- end }}
{{- end }}

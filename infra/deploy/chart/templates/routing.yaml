{{- /*
While a pod is no member of its Orleans cluster, the other silos change its label multidc/clustering from "redis" to "absent". The Services
select that label because every pod begins with it, also one of several silos of release 0.6.0. So a pod gets requests unless a silo
decides otherwise. The silos leave a pod without Redis alone, because it can never become a member. It has the label multidc/standalone.
*/}}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- $context := dict "root" $ "dc" $dc }}
{{- $labels := include "multidc.labels" $ | fromYaml }}
{{- if ne $dc.fullName (or $dc.serviceAccountName $.Values.serviceAccountName "") }}
---
# It exists even while the values do not need it, because pods that have not been replaced may still use it.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $dc.fullName }}
  labels: {{ toJson $labels }}
{{- end }}
{{- if include "multidc.routes" $context }}
{{- /* After a scale-down, the pods that are stopping must leave the Services too. */}}
{{- $pods := list }}
{{- range until (add $dc.silos 8 | int) }}{{ $pods = append $pods (printf "%s-%d" $dc.fullName .) }}{{ end }}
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
  {{- range include "multidc.routingAccounts" $context | fromJsonArray }}
  - { kind: ServiceAccount, name: {{ quote . }}, namespace: {{ quote $.Release.Namespace }} }
  {{- end }}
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

{{- $silos := 0 }}
{{- range include "multidc.local" . | fromJsonArray }}{{ $silos = add $silos (default 1 .silos) }}{{ end }}
# One budget covers all zones, so that two datacenters cannot be evicted at the same time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "multidc.labels" . | nindent 4 }}
spec:
  # maxUnavailable would not count a datacenter while its only pod is being recreated.
  minAvailable: {{ sub $silos 1 }}
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{- include "multidc.siloLabels" . | nindent 6 }}

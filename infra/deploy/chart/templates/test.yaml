{{- /* Takes "root", "dc", "name", "weight", "args", and the "features" to check, if any. */}}
{{- define "multidc.testPod" }}
{{- $values := .root.Values }}
{{- $scrapes := (.features).Metrics }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  labels: {{ merge (include "multidc.labels" .root | fromYaml) $values.podLabels | toJson }}
  {{- $annotations := dict "helm.sh/hook" "test" "helm.sh/hook-weight" .weight "multidc/settings" (include "multidc.settings" .) }}
  annotations: {{- merge $annotations $values.podAnnotations | toYaml | nindent 4 }}
spec:
  {{- include "multidc.pod" .root | nindent 2 }}
  restartPolicy: Never
  {{- with $values.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  containers:
    - name: status
      {{- include "multidc.container" .root | nindent 6 }}
      args: {{ concat .args (list "--config" "/etc/multidc/appsettings.json" "--timeout" (toString $values.test.timeoutSeconds)) | toJson }}
      env:
        - { name: HOME, value: /tmp }
        {{- with .features }}
        - { name: MULTIDC_HELM_TEST, value: {{ toJson . | quote }} }
        {{- end }}
      resources:
        requests: { cpu: 250m, memory: 256Mi }
        limits: { memory: 512Mi }
      volumeMounts:
        - { name: settings, mountPath: /etc/multidc, readOnly: true }
        - { name: temporary, mountPath: /tmp }
        {{- if $scrapes }}
        - { name: prometheus, mountPath: /etc/prometheus, readOnly: true }
        {{- end }}
  volumes:
    - { name: temporary, emptyDir: {} }
    - name: settings
      projected:
        defaultMode: 0440
        sources: {{- include "multidc.files" . | nindent 10 }}
    {{- if $scrapes }}
    - name: prometheus
      projected:
        defaultMode: 0440
        sources:
          {{- $usesBundle := include "multidc.prometheusUsesBundle" .root }}
          {{- if $usesBundle }}
          {{- include "multidc.trustBundle" (dict "root" .root "path" "ca.crt") | nindent 10 }}
          {{- end }}
          # If the secret is missing, the test says so instead of waiting for it.
          - secret:
              name: {{ quote $values.monitoring.tlsSecret }}
              optional: true
              items:
                - { key: tls.crt, path: tls.crt }
                - { key: tls.key, path: tls.key }
                {{- if not $usesBundle }}
                - { key: ca.crt, path: ca.crt }
                {{- end }}
    {{- end }}
{{- end }}

{{- $local := include "multidc.local" . | fromJsonArray }}
{{- if $local }}
{{- $context := dict "root" . "dc" (first $local) }}
{{- $settings := include "multidc.settings" $context | fromJson }}
{{- $features := dict }}
{{- if dig "MultiDc" "Backup" "To" "" $settings }}{{ $_ := set $features "Backups" true }}{{ end }}
{{- range $dc := $local }}
{{- $host := printf "%s.%s.svc" $dc.fullName $.Release.Namespace }}
{{- if $.Values.consul.enabled }}
{{- $_ := set $features "Consul" (append (default list $features.Consul) (dict "Host" $host "Port" 8501)) }}
{{- end }}
{{- if $.Values.dns.enabled }}
{{- $_ := set $features "Dns" (append (default list $features.Dns) (dict "Host" $host "Port" 53)) }}
{{- $_ := set $features "DnsDomain" (dig "Dns" "Domain" "consul" $settings) }}
{{- end }}
{{- if $.Values.monitoring.tlsSecret }}
{{- $serverName := include "multidc.webServerName" (dict "root" $ "dc" $dc) }}
{{- $_ := set $features "Metrics" (append (default list $features.Metrics) (dict "Host" $host "Port" 8090 "ServerName" $serverName)) }}
{{- $_ := set $features "MetricsFolder" "/etc/prometheus" }}
{{- end }}
{{- end }}

{{- include "multidc.testPod" (merge (dict "name" "test" "weight" "0" "args" (list "status" "--wait" "safe")) $context) }}

{{- /* A pod of its own, so that a broken feature does not keep upgrade.sh from installing the fix. */}}
{{- if $features }}
{{- include "multidc.testPod" (merge (dict "name" "test-features" "weight" "1" "args" (list "status") "features" $features) $context) }}
{{- end }}
{{- end }}

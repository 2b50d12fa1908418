{{- $context := dict "root" . "dc" (include "multidc.local" . | fromJsonArray | first) }}
{{- if $context.dc }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  labels: {{ merge (include "multidc.labels" . | fromYaml) .Values.podLabels | toJson }}
  {{- $annotations := dict "helm.sh/hook" "test" "multidc/settings" (include "multidc.settings" $context) }}
  annotations: {{- merge $annotations .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  {{- include "multidc.pod" . | nindent 2 }}
  restartPolicy: Never
  {{- with .Values.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  containers:
    - name: status
      {{- include "multidc.container" . | nindent 6 }}
      args: [status, --config, /etc/multidc/appsettings.json, --wait, safe, --timeout, {{ quote .Values.test.timeoutSeconds }}]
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
        sources: {{- include "multidc.files" $context | nindent 10 }}
{{- end }}

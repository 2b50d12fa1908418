{{- $values := .Values }}
{{- $layout := include "multidc.layoutNumber" . }}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- $context := dict "root" $ "dc" $dc }}
{{- $labels := include "multidc.datacenterLabels" $context | fromYaml }}
{{- $routes := include "multidc.routes" $context }}
{{- /* Even a silo without Redis has the label that the Services of several silos select, so that it stays in them: see routing.yaml. */}}
{{- $routing := dict "multidc/clustering" "redis" }}
{{- if not $dc.redisSecret }}{{ $_ := set $routing "multidc/standalone" "true" }}{{ end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $dc.fullName }}
  labels: {{ toJson $labels }}
  annotations:
    # For admission-policy.yaml and guards.yaml.
    {{- range $key, $value := include "multidc.volumeValues" $context | fromJson }}
    multidc/{{ $key }}: {{ quote $value }}
    {{- end }}
    multidc/layout: {{ quote $layout }}
    {{- if include "multidc.mayShrink" (dict "root" $ "name" $dc.name) }}
    multidc/allow-scale-down-to: {{ default 1 $dc.silos | quote }}
    {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $dc.fullName }}
    # A rollback to this revision must not use the permission again.
    multidc/allow-scale-down-from-generation: {{ int .metadata.generation | quote }}
    {{- end }}
    {{- end }}
    # A datacenter that disappears from the values must not be pruned automatically.
    argocd.argoproj.io/sync-options: Prune=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  serviceName: {{ $dc.fullName }}
  replicas: {{ default 1 $dc.silos }}
  # All pods start at once, because a silo needs the others to become ready.
  podManagementPolicy: Parallel
  # RollingUpdate would stop all datacenters at once. upgrade.sh or the rollout Job replaces one silo at a time.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge $routing $labels $values.podLabels | toJson }}
      annotations:
        {{- merge (dict "multidc/settings" (include "multidc.settings" $context)) $values.podAnnotations | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: {{ not (empty $routes) }}
      {{- with include "multidc.siloAccount" $context }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "multidc.podPolicy" $ | nindent 6 }}
      # This keeps the silo from being PID 1, which a crash in native code may fail to terminate.
      shareProcessNamespace: true
      # The silo hands over its shards, closes its store, and gives up after 40 s.
      terminationGracePeriodSeconds: 60
      {{- $nodes := deepCopy $values.nodeSelector }}
      {{- with $dc.zone }}{{ $_ := set $nodes $values.zoneLabel . }}{{ end }}
      {{- with $nodes }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "multidc.siloLabels" $ | nindent 18 }}
      containers:
        - name: silo
          {{- include "multidc.container" $ | nindent 10 }}
          env:
            - { name: HOME, value: /tmp }
            # For commands that run through "kubectl exec".
            - { name: MULTIDC_CONFIG, value: /etc/multidc/appsettings.json }
            - name: MULTIDC_Silo__Name
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: MULTIDC_Silo__Address
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: MULTIDC_MultiDc__SiloKey
              valueFrom: { secretKeyRef: { name: {{ quote $values.existingSecret }}, key: silo-key } }
            {{- with $dc.redisSecret }}
            - name: MULTIDC_Silo__Redis
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: redis } }
            {{- end }}
            {{- if $routes }}
            - name: MULTIDC_POD_SELECTOR
              {{- $release := print "app.kubernetes.io/name=multidc,app.kubernetes.io/instance=" $.Release.Name }}
              value: {{ $release }},multidc/datacenter={{ $dc.name }},!multidc/standalone
            {{- end }}
          {{- if and $routes (semverCompare ">=1.30.0-0" $.Capabilities.KubeVersion.Version) }}
          # The silo serves until it has left the Services.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          {{- end }}
          {{- with compact (list $values.settingsSecret $dc.settingsSecret) }}
          envFrom:
            {{- range . }}
            - { prefix: MULTIDC_, secretRef: { name: {{ quote . }} } }
            {{- end }}
          {{- end }}
          ports:
            - { name: gateway, containerPort: 30000 }
            - { name: silo, containerPort: 11111 }
            - { name: web, containerPort: 8090 }
          # Opening a large store takes a while.
          startupProbe:
            httpGet: { path: /health/live, port: web, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /health/live, port: web, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          # Only the disruption budget uses readiness, so "ready" means that one silo of this datacenter may be stopped.
          readinessProbe:
            httpGet: { path: /health/safe, port: web, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 1
          resources: {{ toJson $values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/multidc }
            - { name: settings, mountPath: /etc/multidc, readOnly: true }
            - { name: temporary, mountPath: /tmp }
            {{- if $values.backup.existingClaim }}
            - { name: backups, mountPath: /backups }
            {{- end }}
      volumes:
        - { name: temporary, emptyDir: {} }
        {{- with $values.backup.existingClaim }}
        - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        - name: settings
          projected:
            defaultMode: 0440
            sources:
              {{- include "multidc.files" $context | nindent 14 }}
              {{- if or $values.backup.to $values.backup.existingClaim }}
              - secret:
                  name: {{ quote $values.backup.existingSecret }}
                  items:
                    - { key: backup.key, path: backup.key }
                    {{- if include "multidc.hasBackupCredentials" $ }}
                    - { key: credentials, path: credentials }
                    {{- end }}
              {{- end }}
              {{- range $port := list "console" "consul" }}
              {{- with (get $values $port).tlsSecret }}
              - secret:
                  name: {{ quote . }}
                  items:
                    - { key: tls.crt, path: {{ $port }}.pem }
                    - { key: tls.key, path: {{ $port }}.key }
              {{- end }}
              {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $values.storage.size }} }
{{- end }}

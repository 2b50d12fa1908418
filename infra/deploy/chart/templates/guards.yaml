{{- /*
Guards for "helm rollback" and Argo CD, which cannot run cluster-checks.yaml. They need no image and no permission outside the namespace.

Each step that must not be undone by accident leaves an immutable ConfigMap, its marker. Before anything changes, a hook writes the marker
of the next step, and deletes it again. If the cluster is already past that step, the API server refuses the write, and the change stops.
*/}}
{{- define "multidc.marker" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  labels: {{- include "multidc.labels" .root | nindent 4 }}
  annotations:
    argocd.argoproj.io/sync-options: Delete=false
immutable: true
data:
  purpose: Stops a rollback or sync that would remove silos. See docs/operate/kubernetes.md.
{{- end }}

{{- define "multidc.markerProbe" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  # Helm leaves this behind if a later hook fails. As its owner, it can still turn it into a marker.
  labels: {{ merge (dict "app.kubernetes.io/managed-by" "Helm") (include "multidc.labels" .root | fromYaml) | toJson }}
  annotations:
    meta.helm.sh/release-name: {{ quote .root.Release.Name }}
    meta.helm.sh/release-namespace: {{ quote .root.Release.Namespace }}
    helm.sh/hook: pre-rollback
    # The default policy would delete the marker first.
    helm.sh/hook-delete-policy: hook-succeeded
    argocd.argoproj.io/hook: {{ ternary "PreSync" "Skip" .stopsSync }}
    argocd.argoproj.io/hook-delete-policy: HookSucceeded
data:
  purpose: Checks that the marker with this name does not exist.
{{- end }}

{{- $canLookUp := not (empty (lookup "apps/v1" "StatefulSet" .Release.Namespace "")) }}
{{- range $dc := include "multidc.local" . | fromJsonArray }}
{{- $context := dict "root" $ "dc" $dc }}
---
# The values that the volumes depend on. Like the volumes, this record is kept when the release is removed.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $dc.fullName }}-volumes
  labels: {{- include "multidc.datacenterLabels" $context | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Delete=false
    argocd.argoproj.io/sync-wave: "-1"
{{- if or (not $canLookUp) (lookup "v1" "ConfigMap" $.Release.Namespace (print $dc.fullName "-volumes")).immutable }}
immutable: true
{{- end }}
data: {{ include "multidc.volumeValues" $context }}

{{- if include "multidc.runsHooks" $ }}
{{- $silos := int (default 1 $dc.silos) }}
{{- $name := print $dc.fullName "-%d-drain-before-removing" }}
{{- range untilStep 1 $silos 1 }}
{{- include "multidc.marker" (dict "root" $ "name" (printf $name .)) }}
{{- end }}
{{- /* Argo CD does not prune a marker while a skipped hook has its name. */}}
{{- $mayShrink := include "multidc.mayShrink" (dict "root" $ "name" $dc.name) }}
{{- if or $canLookUp (not $mayShrink) }}
{{- include "multidc.markerProbe" (dict "root" $ "name" (printf $name $silos) "stopsSync" (not $mayShrink)) }}
{{- end }}
{{- end }}
{{- end }}

{{- if $canLookUp }}
{{- $layout := include "multidc.layoutNumber" . | atoi }}
{{- $name := print .Release.Name "-datacenter-change-%d-cannot-be-rolled-back" }}
{{- range until $layout }}
{{- include "multidc.marker" (dict "root" $ "name" (printf $name (add1 .))) }}
{{- end }}
{{- include "multidc.markerProbe" (dict "root" . "name" (printf $name (add1 $layout)) "stopsSync" false) }}
{{- end }}

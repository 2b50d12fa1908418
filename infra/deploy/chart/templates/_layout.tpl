{{/* True under Helm, Flux and Argo CD, which know the cluster's kinds and run hooks. Empty under a plain "helm template". */}}
{{- define "multidc.runsHooks" -}}
{{- if .Capabilities.APIVersions.Has "apps/v1/StatefulSet" }}true{{ end -}}
{{- end -}}

{{/* The StatefulSets of all releases in the namespace, as JSON. There are none if the tool cannot look them up. */}}
{{- define "multidc.liveSets" -}}
{{- $sets := list -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- $name := dig "metadata" "labels" "multidc/datacenter" "" . -}}
{{- if and $name (dig "spec" "template" "metadata" "annotations" "multidc/settings" "" .) -}}
{{- $isOwn := eq .metadata.name (printf "%s-%s" $.Release.Name $name) -}}
{{- $settings := get .spec.template.metadata.annotations "multidc/settings" | fromJson -}}
{{- $sets = append $sets (dict "datacenter" $name "isOwn" $isOwn "settings" $settings "metadata" .metadata "spec" .spec) -}}
{{- end -}}
{{- end -}}
{{- toJson $sets -}}
{{- end -}}

{{/* The values that a datacenter's volumes depend on, as JSON. Takes the "settings" and the "zone" of its pods. */}}
{{- define "multidc.volumeValuesOf" -}}
{{- $values := dict "clusterId" .settings.MultiDc.ClusterId "zone" .zone "store" "embedded" -}}
{{- range .settings.MultiDc.Datacenters -}}
{{- if eq .Name $.settings.MultiDc.Datacenter }}{{ $_ := set $values "witness" (toString .Witness) }}{{ end -}}
{{- end -}}
{{- range $key, $value := .settings.Silo -}}
{{- if and (eq (lower $key) "store") $value }}{{ $_ := set $values "store" (lower (toString $value)) }}{{ end -}}
{{- end -}}
{{- toJson $values -}}
{{- end -}}

{{/* The same for the chart's values. Takes "root" and "dc". */}}
{{- define "multidc.volumeValues" -}}
{{- $zone := default (get .root.Values.nodeSelector .root.Values.zoneLabel) .dc.zone -}}
{{- include "multidc.volumeValuesOf" (dict "settings" (include "multidc.settings" . | fromJson) "zone" $zone) -}}
{{- end -}}

{{/*
Counts the upgrades that have added a datacenter or changed what its volumes depend on. A rollback past one would delete that datacenter,
or give its silos settings that do not fit their volumes.
*/}}
{{- define "multidc.layoutNumber" -}}
{{- $number := 0 -}}
{{- $live := dict -}}
{{- range include "multidc.liveSets" . | fromJsonArray -}}
{{- if .isOwn -}}
{{- $number = max $number (dig "annotations" "multidc/layout" "0" .metadata | atoi) -}}
{{- $zone := dig "template" "spec" "nodeSelector" $.Values.zoneLabel "" .spec -}}
{{- $_ := set $live .datacenter (include "multidc.volumeValuesOf" (dict "settings" .settings "zone" $zone)) -}}
{{- end -}}
{{- end -}}
{{- $isChanged := false -}}
{{- range include "multidc.local" . | fromJsonArray -}}
{{- if and $live (ne (get $live .name) (include "multidc.volumeValues" (dict "root" $ "dc" .))) }}{{ $isChanged = true }}{{ end -}}
{{- end -}}
{{- ternary (add1 $number) $number $isChanged -}}
{{- end -}}

{{/* True if allowScaleDown lets a datacenter shrink to the number of silos that it has in these values. Takes "root" and "name". */}}
{{- define "multidc.mayShrink" -}}
{{- if eq .root.Values.allowScaleDown (include "multidc.scaleDownPermission" .) }}true{{ end -}}
{{- end -}}

{{/* The value of allowScaleDown that is needed for that. */}}
{{- define "multidc.scaleDownPermission" -}}
{{- $silos := 0 -}}
{{- range include "multidc.local" .root | fromJsonArray -}}
{{- if eq .name $.name }}{{ $silos = int (default 1 .silos) }}{{ end -}}
{{- end -}}
{{- printf "%s:%d" .name $silos -}}
{{- end -}}

{{/* True if the silos of a datacenter keep its Services away from those that are down. Takes "root" and "dc". */}}
{{- define "multidc.routes" -}}
{{- if and (gt (int .dc.silos) 1) (ne (toString .root.Values.routeToRunningSilos) "false") }}true{{ end -}}
{{- end -}}

{{/* The service account of a datacenter's silos. Empty for the namespace's default account. Takes "root" and "dc". */}}
{{- define "multidc.siloAccount" -}}
{{- or .dc.serviceAccountName .root.Values.serviceAccountName (ternary "" .dc.fullName (empty (include "multidc.routes" .))) -}}
{{- end -}}

{{/* The accounts that may label a datacenter's pods. Running pods keep the chart's account after another is named. Takes the same. */}}
{{- define "multidc.routingAccounts" -}}
{{- list .dc.fullName (include "multidc.siloAccount" .) | uniq | toJson -}}
{{- end -}}

{{- /*
Rules that compare the values with the cluster. They need "lookup", so they apply to "helm install" and "helm upgrade", also under Flux.
guards.yaml and admission-policy.yaml cover the other ways to change a release.
*/ -}}
{{- $wanted := dict -}}
{{- range include "multidc.local" . | fromJsonArray -}}
  {{- $_ := set $wanted .name . -}}
{{- end -}}

{{- /* For each datacenter, the values that its volumes were created with. The record outlasts an uninstall. */ -}}
{{- $former := dict -}}
{{- range $name, $dc := $wanted -}}
  {{- with lookup "v1" "ConfigMap" $.Release.Namespace (print $dc.fullName "-volumes") -}}
    {{- $_ := set $former $name .data -}}
  {{- end -}}
{{- end -}}

{{- range include "multidc.liveSets" . | fromJsonArray -}}
  {{- $name := .datacenter -}}
  {{- $clusterId := .settings.MultiDc.ClusterId -}}
  {{- if .isOwn -}}
    {{- /* Kubernetes would delete the pods of a smaller or missing StatefulSet at once, regardless of the disruption budget. */ -}}
    {{- $dc := default dict (get $wanted $name) -}}
    {{- $permission := include "multidc.scaleDownPermission" (dict "root" $ "name" $name) -}}
    {{- if and (or (not $dc) (lt (int (default 1 $dc.silos)) (int .spec.replicas))) (ne $permission $.Values.allowScaleDown) -}}
      {{- $fact := printf "datacenters or only: these values remove silos of %s" $name -}}
      {{- fail (printf "%s. If they are drained, set allowScaleDown=%s" $fact $permission) -}}
    {{- end -}}
    {{- if ne $clusterId $.Values.clusterId -}}
      {{- fail (printf "clusterId cannot change from %s, because the stores belong to that system" $clusterId) -}}
    {{- end -}}
    {{- $zone := dig "template" "spec" "nodeSelector" $.Values.zoneLabel "" .spec -}}
    {{- $_ := set $former $name (include "multidc.volumeValuesOf" (dict "settings" .settings "zone" $zone) | fromJson) -}}

  {{- else if and $.Release.IsInstall (eq $.Values.existingSecret "multidc") (or (ne $clusterId $.Values.clusterId) (not $.Values.only)) -}}
    {{- $other := get .metadata.labels "app.kubernetes.io/instance" -}}
    {{- range (first .spec.template.spec.containers).env -}}
      {{- if and (eq .name "MULTIDC_MultiDc__SiloKey") (eq (dig "valueFrom" "secretKeyRef" "name" "" .) "multidc") -}}
        {{- fail (printf "existingSecret: release %s already uses the secret multidc. Give each system its own CA and silo key" $other) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- $paths := dict "clusterId" "clusterId" "zone" "zone" "witness" "witness" "store" "settings.Silo.Store" -}}
{{- range $name, $dc := $wanted -}}
  {{- range $key, $now := include "multidc.volumeValues" (dict "root" $ "dc" $dc) | fromJson -}}
    {{- $before := dig $name $key "" $former -}}
    {{- if and $before $now (ne $before $now) -}}
      {{- /* A mistake can be corrected until a volume exists. */ -}}
      {{- if dig "spec" "volumeName" "" (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-0" $dc.fullName)) -}}
        {{- $path := get $paths $key -}}
        {{- $fact := printf "%s cannot change from %s to %s, because the volumes of %s depend on it" $path $before $now $name -}}
        {{- fail (printf "%s. See \"Values that cannot change\" in docs/operate/kubernetes.md" $fact) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- if .Release.IsInstall -}}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
    {{- $name := dig "metadata" "labels" "multidc/datacenter" "" . -}}
    {{- $number := trimPrefix (printf "data-%s-%s-" $.Release.Name $name) .metadata.name -}}
    {{- $permission := include "multidc.scaleDownPermission" (dict "root" $ "name" $name) -}}
    {{- if and $name (regexMatch "^[0-9]+$" $number) .spec.volumeName (ne $permission $.Values.allowScaleDown) -}}
      {{- $dc := default dict (get $wanted $name) -}}
      {{- if or (not $dc) (ge (atoi $number) (int (default 1 $dc.silos))) -}}
        {{- $fact := printf "datacenters: no silo would use the kept volume %s" .metadata.name -}}
        {{- $remedy := printf "If its silo was drained, delete the claim or set allowScaleDown=%s" $permission -}}
        {{- fail (printf "%s. Use the earlier values. %s" $fact $remedy) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* The configuration file of a datacenter. Takes "root" and "dc". */}}
{{- define "multidc.settings" -}}
{{- $values := .root.Values -}}
{{- $any := ternary "[::]" "0.0.0.0" (eq $values.listenAddress "::") -}}

{{- $datacenters := list -}}
{{- range $values.datacenters -}}
{{- $gateway := include "multidc.gateway" (dict "root" $.root "dc" .) -}}
{{- $datacenters = append $datacenters (dict "Name" .name "Gateways" (list $gateway) "Witness" (default false .witness)) -}}
{{- end -}}

{{- $multiDc := dict
  "ClusterId" $values.clusterId
  "Datacenter" .dc.name
  "Datacenters" $datacenters
  "Keyspaces" (list (dict "Name" "default" "ShardCount" 8))
  "DataFolder" "/var/lib/multidc/store"
  "Tls" (dict "CaFile" "/etc/multidc/ca.pem" "CertificateFile" "/etc/multidc/silo.pem" "KeyFile" "/etc/multidc/silo.key")
  "Access" (dict "Mode" "Enforce" "Administrators" $values.administrators) -}}

{{- if or $values.backup.to $values.backup.existingClaim -}}
{{- $to := default (printf "/backups/%s" $values.clusterId) $values.backup.to -}}
{{- $_ := set $multiDc "Backup" (dict "To" $to "KeyFiles" (list "/etc/multidc/backup.key")) -}}
{{- if include "multidc.hasBackupCredentials" .root -}}
{{- $_ := set $multiDc.Backup "CredentialsFile" "/etc/multidc/credentials" -}}
{{- end -}}
{{- end -}}

{{- $silo := dict "Clustering" "Single" "ListenAddress" $values.listenAddress -}}
{{- if .dc.redisSecret -}}
{{- $_ := set $silo "Clustering" "Redis" -}}
{{- end -}}

{{- $settings := dict "MultiDc" $multiDc "Silo" $silo "Web" (dict "Address" (print $any ":8090")) -}}
{{- if $values.console.tlsSecret -}}
{{- $_ := merge $settings.Web (dict "CertificateFile" "/etc/multidc/console.pem" "KeyFile" "/etc/multidc/console.key") -}}
{{- end -}}
{{- if $values.consul.enabled -}}
{{- $_ := set $settings "ConsulApi" (dict "Address" (print $any ":8501")) -}}
{{- if $values.consul.tlsSecret -}}
{{- $_ := merge $settings.ConsulApi (dict "CertificateFile" "/etc/multidc/consul.pem" "KeyFile" "/etc/multidc/consul.key") -}}
{{- end -}}
{{- end -}}
{{- if $values.dns.enabled -}}
{{- $_ := set $settings "Dns" (dict "Address" (print $any ":8600") "User" $values.dns.user) -}}
{{- end -}}

{{- mergeOverwrite $settings (include "multidc.userSettings" .root | fromJson) | toPrettyJson -}}
{{- end -}}

{{/*
The value "settings" as JSON. A silo ignores the case of keys and reads "Access:Mode" as a path, but Helm does neither. So the keys that the
chart also sets or reads get the chart's spelling.
*/}}
{{- define "multidc.userSettings" -}}
{{- $known := dict
  "MultiDc" (dict
    "Keyspaces" dict
    "Insecure" dict
    "Access" (dict "Mode" dict "Administrators" dict)
    "Tls" (dict "Mode" dict "CaFile" dict "CertificateFile" dict "KeyFile" dict "ServerName" dict)
    "Backup" (dict "To" dict "KeyFiles" dict "CredentialsFile" dict))
  "Web" (dict "CertificateFile" dict "KeyFile" dict)
  "ConsulApi" (dict "CertificateFile" dict "KeyFile" dict)
  "Dns" (dict "User" dict "Domain" dict) -}}
{{- $settings := dict -}}
{{- include "multidc.respell" (dict "from" (deepCopy .Values.settings) "to" $settings "known" $known "path" "settings") -}}

{{- /* YAML reads an unquoted Off as false. */ -}}
{{- if eq (dig "MultiDc" "Access" "Mode" "" $settings | toString) "false" -}}
{{- $_ := set $settings.MultiDc.Access "Mode" "Off" -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}

{{/* Copies the map "from" into the map "to", with the spelling of the keys in "known". */}}
{{- define "multidc.respell" -}}
{{- range $key, $value := .from -}}
  {{- range $name, $children := $.known -}}
    {{- if eq (lower $key) (lower $name) -}}
      {{- $key = $name -}}
    {{- else if and $children (hasPrefix (lower (print $name ":")) (lower $key)) -}}
      {{- $value = dict (splitn ":" 2 $key)._1 $value -}}
      {{- $key = $name -}}
    {{- end -}}
  {{- end -}}
  {{- $path := printf "%s.%s" $.path $key -}}
  {{- if and (get $.known $key) (kindIs "map" $value) -}}
    {{- $_ := set $.to $key (default dict (get $.to $key)) -}}
    {{- include "multidc.respell" (dict "from" $value "to" (get $.to $key) "known" (get $.known $key) "path" $path) -}}
  {{- else if hasKey $.to $key -}}
    {{- fail (printf "%s is set twice, in different spellings" $path) -}}
  {{- else -}}
    {{- $_ := set $.to $key $value -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "multidc.hasBackupCredentials" -}}
{{- if and .Values.backup.to (not (contains "identity=machine" .Values.backup.to)) }}true{{ end -}}
{{- end -}}

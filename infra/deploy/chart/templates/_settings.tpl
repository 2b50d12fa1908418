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
{{- $dnsAddress := print $any ":8600" -}}
{{- if hasPrefix "0.4." (trimPrefix "v" $values.image.tag) -}}
{{- $silo = dict "Clustering" "Localhost" -}}
{{- $dnsAddress = "0.0.0.0:8600" -}}
{{- end -}}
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
{{- $_ := set $settings "Dns" (dict "Address" $dnsAddress "User" $values.dns.user) -}}
{{- end -}}

{{- mergeOverwrite $settings (deepCopy $values.settings) | toPrettyJson -}}
{{- end -}}

{{- define "multidc.hasBackupCredentials" -}}
{{- if and .Values.backup.to (not (contains "identity=machine" .Values.backup.to)) }}true{{ end -}}
{{- end -}}

{{- /* Rules that span several values. values.schema.json checks each value on its own. */ -}}
{{- $names := list -}}
{{- $places := list -}}
{{- $redises := list -}}
{{- $witnesses := 0 -}}
{{- $placeKey := ternary "zone" "gateway" (empty .Values.only) -}}
{{- range $i, $dc := .Values.datacenters -}}
  {{- $at := printf "datacenters[%d]" $i -}}
  {{- $fullName := printf "%s-%s" $.Release.Name .name -}}
  {{- if has .name $names -}}
    {{- fail (printf "%s.name: %s is listed twice" $at .name) -}}
  {{- end -}}
  {{- $names = append $names .name -}}
  {{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $fullName) -}}
    {{- fail (printf "%s.name: %s must begin with a letter, and have at most 52 letters, digits and hyphens" $at $fullName) -}}
  {{- end -}}

  {{- $place := get $dc $placeKey -}}
  {{- if not $place -}}
    {{- fail (printf "%s.%s is required. Each datacenter needs a zone, or a gateway if 'only' is set" $at $placeKey) -}}
  {{- end -}}
  {{- if has $place $places -}}
    {{- fail (printf "%s.%s: two datacenters cannot share %s" $at $placeKey $place) -}}
  {{- end -}}
  {{- $places = append $places $place -}}
  {{- if and .gateway (gt (splitList ":" (default "" .gateway) | last | atoi) 65535) -}}
    {{- fail (printf "%s.gateway: the port of %s is greater than 65535" $at .gateway) -}}
  {{- end -}}

  {{- if and .redisSecret (not $.Values.only) (has .redisSecret $redises) -}}
    {{- fail (printf "%s.redisSecret: each datacenter needs its own Redis, so that they fail independently" $at) -}}
  {{- end -}}
  {{- $redises = append $redises .redisSecret -}}
  {{- if gt (int .silos) 1 -}}
    {{- $first := lookup "v1" "Pod" $.Release.Namespace (print $fullName "-0") -}}
    {{- $labels := dig "metadata" "labels" dict $first -}}
    {{- /* The chart of release 0.6.0 marks a pod without Redis as "single". */ -}}
    {{- if or (not .redisSecret) (hasKey $labels "multidc/standalone") (eq (get $labels "multidc/clustering") "single") -}}
      {{- fail (printf "%s.silos: several silos need Redis. First set %s.redisSecret and run upgrade.sh, then add silos" $at $at) -}}
    {{- end -}}
  {{- end -}}
  {{- if .witness -}}
    {{- $witnesses = add1 $witnesses -}}
  {{- end -}}
{{- end -}}

{{- if and $witnesses (ge (mul 2 $witnesses) (len $names)) -}}
  {{- fail "datacenters: those that hold data must outnumber those with witness: true" -}}
{{- end -}}
{{- if and .Values.only (not (has .Values.only $names)) -}}
  {{- fail (printf "only: %s is not one of the datacenters (%s)" .Values.only (join ", " $names)) -}}
{{- end -}}
{{- with .Values.allowScaleDown -}}
  {{- if not (regexMatch "^[a-z0-9-]+:(0|[1-9][0-9]*)$" .) -}}
    {{- fail "allowScaleDown must name a datacenter and the number of silos that it keeps, such as east:1, or east:0 to remove it" -}}
  {{- end -}}
  {{- /* A forgotten permission must not outlast the next change of that number. Another cluster checks its own datacenter. */ -}}
  {{- $name := splitList ":" . | first -}}
  {{- $needed := include "multidc.scaleDownPermission" (dict "root" $ "name" $name) -}}
  {{- if and (ne . $needed) (or (not $.Values.only) (eq $name $.Values.only)) -}}
    {{- $kept := splitList ":" $needed | last -}}
    {{- fail (printf "allowScaleDown is %s, but these values keep %s silos of %s. Remove or correct it" . $kept $name) -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.backup.to .Values.backup.existingClaim -}}
  {{- fail "backup.to and backup.existingClaim: set only one of them" -}}
{{- end -}}
{{- if and (.Values.trustBundle).configMap (.Values.trustBundle).secret -}}
  {{- fail "trustBundle.configMap and trustBundle.secret: set only one of them" -}}
{{- end -}}
{{- if and .Values.monitoring.alerts (not (fromYaml .Values.monitoring.alerts).groups) -}}
  {{- fail "monitoring.alerts must be the content of a rule file: use --set-file monitoring.alerts=infra/monitoring/alerts.yml" -}}
{{- end -}}

{{- /* The pods, Services and secrets depend on these settings. */ -}}
{{- $owned := list
  "multidc:clusterid" "multidc:datacenter" "multidc:datacenters" "multidc:datafolder" "multidc:silokey" "silo:name" "silo:address"
  "silo:listenaddress" "silo:siloport" "silo:gatewayport" "silo:clustering" "silo:redis" "web:address" "consulapi:address" "dns:address" -}}
{{- range $section, $settings := .Values.settings -}}
  {{- range $key, $_ := $settings -}}
    {{- if has (lower (printf "%s:%s" $section $key)) $owned -}}
      {{- fail (printf "settings.%s.%s is set by the chart. See values.yaml" $section $key) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* Settings appear in the pods' annotations, which everybody who may list pods can read. The message must not have the value. */ -}}
{{- $secret := `(?i)\b(\w*password|pwd|psw|accountkey|\w*signature|sig)\s*=|(password|secret|silokey)":|://[^/"@]*:[^/"@]*@` -}}
{{- range $section, $settings := .Values.settings -}}
  {{- range $key, $value := $settings -}}
    {{- if regexMatch $secret (toRawJson (dict $key $value)) -}}
      {{- fail (printf "settings.%s.%s contains a password. Put it into a secret, and name that in settingsSecret" $section $key) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if regexMatch $secret (toString .Values.backup.to) -}}
  {{- fail "backup.to contains credentials. Put them into the key \"credentials\" of backup.existingSecret" -}}
{{- end -}}

{{- /* A silo refuses to start with these modes. */ -}}
{{- $settings := include "multidc.userSettings" . | fromJson -}}
{{- $isInsecure := eq (dig "MultiDc" "Insecure" false $settings | toString | lower) "true" -}}
{{- range $section, $modes := dict "Access" (list "off" "report") "Tls" (list "accept" "dial") -}}
  {{- $mode := dig "MultiDc" $section "Mode" "" $settings | toString -}}
  {{- if has (lower $mode) $modes -}}
    {{- if $.Values.consul.enabled -}}
      {{- fail (printf "settings.MultiDc.%s.Mode is %s, but consul.enabled needs Enforce" $section $mode) -}}
    {{- end -}}
    {{- if not $isInsecure -}}
      {{- fail (printf "settings.MultiDc.%s.Mode is %s, which is not safe. To allow it, set settings.MultiDc.Insecure" $section $mode) -}}
    {{- end -}}
    {{- if and (eq $section "Tls") (ne (dig "MultiDc" "Access" "Mode" "" $settings | toString | lower) "off") -}}
      {{- fail (printf "settings.MultiDc.Tls.Mode is %s, which needs settings.MultiDc.Access.Mode Off" $mode) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- with $issuer := .Values.certManager.issuerRef }}
{{- range $dc := include "multidc.local" $ | fromJsonArray }}
{{- if $dc.isIssued }}
{{- $name := include "multidc.serverName" (dict "root" $ "dc" $dc) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $dc.fullName }}
  labels: {{- include "multidc.labels" $ | nindent 4 }}
spec:
  secretName: {{ $dc.tlsSecret }}
  issuerRef: {{ toJson $issuer }}
  commonName: {{ quote $name }}
  dnsNames: [{{ quote $name }}]
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, encoding: PKCS8 }
  # MultiDc warns 30 days before a certificate expires.
  renewBefore: 1080h
{{- end }}
{{- end }}
{{- range $.Values.certManager.users }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $.Release.Name }}-user-{{ . }}
  labels: {{- include "multidc.labels" $ | nindent 4 }}
spec:
  secretName: {{ $.Release.Name }}-user-{{ . }}
  issuerRef: {{ toJson $issuer }}
  commonName: {{ quote . }}
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA, encoding: PKCS8 }
  renewBefore: 1080h
{{- end }}
{{- end }}

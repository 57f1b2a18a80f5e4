{{/* The keys of server.yml that the chart sets. lifecycle.sh replaces POD_IP. */}}
{{- define "volant.ownSettings" -}}
listen: 0.0.0.0:8440
{{- if .Values.tls.secretName }}
tls: {certificate: /etc/volant/tls/tls.crt, key: /etc/volant/tls/tls.key}
{{- else }}
plain_http: true
{{- end }}
{{- with .Values.database.url }}
database: {{ quote . }}
{{- end }}
{{- if .Values.database.passwordSecret.name }}
database_secret: helm.database
secrets:
  helm.database: {file: /etc/volant/database/password}
{{- end }}
{{- if .Values.encryptionKeySecret.name }}
encryption_key_file: /etc/volant/encryption/key
{{- end }}
{{- with .Values.relay.address }}
relay:
  listen: 0.0.0.0:8441
  address: {{ quote . }}
  # The default is the address that PostgreSQL sees, which is the node's if it is outside the cluster.
  peer_address: POD_IP:8441
{{- end }}
{{- end }}

{{- define "volant.settings" -}}
{{- $settings := deepCopy .Values.settings }}
{{- /* Helm reads YAML 1.1, in which the key on means true. */}}
{{- range $target := $settings.notify }}
{{- if hasKey $target "true" }}
{{- $_ := set $target "on" (get $target "true") }}
{{- $_ = unset $target "true" }}
{{- end }}
{{- end }}
{{- include "volant.ownSettings" . | fromYaml | mergeOverwrite $settings | toYaml }}
{{- end }}

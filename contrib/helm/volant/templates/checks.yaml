{{- /* These rules are not in values.schema.json, whose errors give no cause and repeat the value. */}}
{{- with .Values }}

{{- if not (and .image.repository .image.tag) }}
{{- fail "image.repository and image.tag are required, because there is no public image; build one with make image, and push it to your registry" }}
{{- end }}
{{- if eq .image.tag "latest" }}
{{- fail "image.tag must name one release: with latest, a restarted pod could get another release than the other servers" }}
{{- end }}

{{- if eq (empty .tls.secretName) (empty .plainHTTP) }}
{{- fail "set either tls.secretName or plainHTTP; plainHTTP sends passwords unencrypted, so it needs a TLS proxy or a trusted network" }}
{{- end }}

{{- if and (gt (int .replicas) 1) (not .database.url) }}
{{- fail "more than one replica requires database.url: servers share their data through PostgreSQL, and on SQLite each would have its own" }}
{{- end }}
{{- if and .database.passwordSecret.name (not .database.url) }}
{{- fail "database.passwordSecret requires database.url" }}
{{- end }}
{{- if regexMatch "^[^/]*//[^/@]*:.*@|[?&](ssl)?password=" .database.url }}
{{- fail "database.url must not contain a password, because it is stored in a ConfigMap; use database.passwordSecret" }}
{{- end }}
{{- if and .database.url (not .encryptionKeySecret.name) }}
{{- fail "database.url requires encryptionKeySecret.name, because servers with different keys cannot share secrets or the relay" }}
{{- end }}

{{- if and .settings.relay (not .relay.address) }}
{{- fail "settings.relay requires relay.address" }}
{{- end }}

{{- end }}

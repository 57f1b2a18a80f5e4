{{/* The name of a StatefulSet has at most 52 characters. */}}
{{- define "volant.name" -}}
{{- $name := .Release.Name }}
{{- if not (contains "volant" $name) }}
{{- $name = print $name "-volant" }}
{{- end }}
{{- $name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "volant.labels" -}}
app.kubernetes.io/name: volant
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "volant.serverLabels" -}}
{{ include "volant.labels" . }}
app.kubernetes.io/component: server
{{- end }}

{{- define "volant.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag }}
{{- end }}

{{- define "volant.scheme" -}}
{{ if .Values.tls.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{/* The fields that all containers have. */}}
{{- define "volant.container" -}}
image: {{ include "volant.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The fields that all pods have. */}}
{{- define "volant.pod" -}}
# A Service named volant would add variables such as VOLANT_PORT, which look like settings.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

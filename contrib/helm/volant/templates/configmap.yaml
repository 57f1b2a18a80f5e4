apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "volant.name" . }}
  labels: {{- include "volant.serverLabels" . | nindent 4 }}
data:
  server.yml: | {{- include "volant.settings" . | nindent 4 }}
  lifecycle.sh: | {{- .Files.Get "files/lifecycle.sh" | nindent 4 }}

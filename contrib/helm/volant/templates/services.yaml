{{- $name := include "volant.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "volant.serverLabels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "volant.serverLabels" . | nindent 4 }}
  ports:
    - {name: {{ include "volant.scheme" . }}, port: {{ .Values.service.port }}, targetPort: http, protocol: TCP}
---
# Prometheus finds each server here, also one that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-pods
  labels:
    {{- include "volant.labels" . | nindent 4 }}
    app.kubernetes.io/component: pods
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "volant.serverLabels" . | nindent 4 }}
  ports:
    - {name: metrics, port: 8440, targetPort: http, protocol: TCP}
{{- if .Values.relay.address }}
{{- $service := .Values.relay.service }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-relay
  labels: {{- include "volant.serverLabels" . | nindent 4 }}
  annotations: {{ toJson $service.annotations }}
spec:
  type: {{ $service.type }}
  {{- with $service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  # Runs need their agents while a pod drains and during an outage of the database, when it is not ready.
  publishNotReadyAddresses: true
  selector: {{- include "volant.serverLabels" . | nindent 4 }}
  ports:
    - {name: relay-udp, port: {{ $service.port }}, targetPort: relay-udp, protocol: UDP}
    - {name: relay-tcp, port: {{ $service.port }}, targetPort: relay-tcp, protocol: TCP}
{{- end }}

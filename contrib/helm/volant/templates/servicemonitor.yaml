{{- $monitor := .Values.serviceMonitor }}
{{- if $monitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "volant.name" . }}
  labels: {{ include "volant.labels" . | fromYaml | merge (deepCopy $monitor.labels) | toJson }}
spec:
  selector:
    matchLabels:
      {{- include "volant.labels" . | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - port: metrics
      path: /metrics
      scheme: {{ include "volant.scheme" . }}
      interval: {{ quote $monitor.interval }}
      {{- if $monitor.tokenSecret.name }}
      authorization:
        credentials: {{ toJson $monitor.tokenSecret }}
      {{- end }}
      {{- with $monitor.tlsConfig }}
      tlsConfig: {{ toJson . }}
      {{- end }}
      # The alert rules expect this job, and would report the last address of a pod as a server that is down.
      relabelings:
        - {action: replace, targetLabel: job, replacement: volant}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_name], separator: /}
{{- end }}

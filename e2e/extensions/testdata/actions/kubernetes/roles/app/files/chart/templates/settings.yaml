apiVersion: v1
kind: ConfigMap
metadata: {name: from-chart}
data:
  greeting: {{ .Values.greeting }}

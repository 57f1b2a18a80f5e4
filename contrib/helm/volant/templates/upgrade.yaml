{{- /*
All servers of a database have one release, so a rolling update to another image would never finish.
This hook stops all servers first. It runs in the new image, so one that cannot be pulled stops none.
A server on SQLite needs no hook, because a StatefulSet stops a pod before it replaces it.
*/}}

{{- define "volant.hookMetadata" -}}
name: {{ include "volant.name" . }}-upgrade
labels: {{- include "volant.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade,pre-rollback
  # A Job that outlived a failed upgrade could stop the servers later, and nothing would start them.
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- end }}

{{- if .Values.database.url }}
{{- $name := include "volant.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "volant.hookMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "volant.hookMetadata" . | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "volant.hookMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-upgrade}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-upgrade, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "volant.hookMetadata" . | nindent 2 }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 3
  activeDeadlineSeconds: {{ add .Values.terminationGracePeriodSeconds 600 }}
  template:
    metadata:
      labels:
        {{- include "volant.labels" . | nindent 8 }}
        app.kubernetes.io/component: upgrade
    spec:
      {{- include "volant.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}-upgrade
      restartPolicy: Never
      # Python as process 1 ignores SIGTERM.
      terminationGracePeriodSeconds: 1
      containers:
        - name: stop-servers
          {{- include "volant.container" . | nindent 10 }}
          command:
            - python3
            - -I
            - -c
            - | {{- .Files.Get "files/stop_servers.py" | nindent 14 }}
          args: {{ list .Release.Namespace $name (include "volant.image" .) | toJson }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 500m, memory: 128Mi}
{{- end }}

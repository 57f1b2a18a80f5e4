{{- $name := include "volant.name" . }}
{{- $scheme := include "volant.scheme" . | upper -}}
# Each server keeps its volume, which has its ID and the controller key that hosts know.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "volant.serverLabels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-pods
  # In order, a pod that cannot start would block the others, and the update that repairs it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "volant.serverLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "volant.serverLabels" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: server
        checksum/settings: {{ include "volant.settings" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "volant.pod" . | nindent 6 }}
      affinity: {{ toJson .Values.affinity }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # The local tasks of playbooks could read the token.
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      initContainers:
        - name: prepare
          {{- include "volant.container" . | nindent 10 }}
          command: [sh, /etc/volant/chart/lifecycle.sh, prepare]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/volant}
            - {name: chart, mountPath: /etc/volant/chart, readOnly: true}
      containers:
        - name: server
          {{- include "volant.container" . | nindent 10 }}
          {{- with .Values.extraEnv }}
          env: {{ toJson . }}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          # The relay's ports are always listed, because Helm 3 cannot add two ports with one number.
          ports:
            - {name: http, containerPort: 8440, protocol: TCP}
            - {name: relay-udp, containerPort: 8441, protocol: UDP}
            - {name: relay-tcp, containerPort: 8441, protocol: TCP}
          # It allows an hour, so that it does not end a migration.
          startupProbe:
            exec: {command: [sh, /etc/volant/chart/lifecycle.sh, started]}
            periodSeconds: 5
            timeoutSeconds: 30
            failureThreshold: 720
          readinessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 10
          # /healthz fails during an outage of the database, and a restart would end the runs.
          livenessProbe:
            tcpSocket: {port: http}
            periodSeconds: 20
            timeoutSeconds: 15
            failureThreshold: 6
          lifecycle:
            preStop:
              exec: {command: [sh, /etc/volant/chart/lifecycle.sh, stop]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/volant}
            - {name: tmp, mountPath: /tmp}
            - {name: chart, mountPath: /etc/volant/chart, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/volant/tls, readOnly: true}
            {{- end }}
            {{- if .Values.database.passwordSecret.name }}
            - {name: database, mountPath: /etc/volant/database, readOnly: true}
            {{- end }}
            {{- if .Values.encryptionKeySecret.name }}
            - {name: encryption, mountPath: /etc/volant/encryption, readOnly: true}
            {{- end }}
            {{- range $i, $secret := .Values.secretMounts }}
            - {name: secret-{{ $i }}, mountPath: {{ print "/etc/volant/secrets/" $secret | quote }}, readOnly: true}
            {{- end }}
            {{- if .Values.sshConfigMap }}
            - {name: ssh, mountPath: /etc/ssh, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: chart, configMap: {name: {{ $name }}}}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.database.passwordSecret }}
        {{- if .name }}
        - name: database
          secret: {secretName: {{ quote .name }}, defaultMode: 0440, items: [{key: {{ quote .key }}, path: password}]}
        {{- end }}
        {{- end }}
        {{- with .Values.encryptionKeySecret }}
        {{- if .name }}
        - name: encryption
          secret: {secretName: {{ quote .name }}, defaultMode: 0440, items: [{key: {{ quote .key }}, path: key}]}
        {{- end }}
        {{- end }}
        {{- range $i, $secret := .Values.secretMounts }}
        - name: secret-{{ $i }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.sshConfigMap }}
        - name: ssh
          configMap: {name: {{ quote . }}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}

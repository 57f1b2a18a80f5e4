# docs/kubernetes.md shows how to use the chart. Every Secret and ConfigMap that a value names must
# exist in the namespace of the release.

image:
  # Both are required. Give each release of Volant its own tag, which may end with @DIGEST.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets.
  pullSecrets: []

# The number of servers. More than one requires database.url.
replicas: 1

# The keys of server.yml, such as url, projects and teams. The chart sets listen, tls, plain_http,
# database, database_secret, encryption_key_file and the addresses under relay.
settings: {}

tls:
  # A Secret of the type kubernetes.io/tls. Either this or plainHTTP is required.
  secretName: ""
# Serve without TLS, behind a proxy that has it or on a trusted network.
plainHTTP: false

database:
  # A PostgreSQL URL without the password. The default is SQLite in the server's volume.
  url: ""
  passwordSecret: {name: "", key: password}

# The key of stored secrets, as age-keygen writes it. It is required with database.url. A server on
# SQLite otherwise creates one in its volume.
encryptionKeySecret: {name: "", key: key}

# The names of further Secrets. Each key becomes the file /etc/volant/secrets/NAME/KEY.
secretMounts: []

# A ConfigMap that replaces /etc/ssh, with the key ssh_known_hosts and optionally ssh_config.
sshConfigMap: ""

# The pages and the API.
service:
  type: ClusterIP
  port: 8440
  annotations: {}

relay:
  # The host and port at which outbound agents reach the relay's Service. It enables the relay.
  address: ""
  service:
    type: LoadBalancer
    port: 8441
    annotations: {}
    # Local keeps the addresses of the hosts.
    externalTrafficPolicy: ""

# Each server has a volume. Kubernetes refuses to change these values later.
persistence:
  size: 20Gi
  storageClassName: ""

# How long a stopping pod waits for its runs.
terminationGracePeriodSeconds: 1800

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s
  # A token with the scope metrics. Without one, Prometheus gets only the totals.
  tokenSecret: {name: "", key: token}
  # With tls.secretName, set at least serverName, because Prometheus connects to addresses of pods.
  tlsConfig: {}

# The remaining values have the meaning that they have in a pod.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
serviceAccountName: ""
podAnnotations: {}
resources:
  requests: {cpu: 500m, memory: 1Gi}
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

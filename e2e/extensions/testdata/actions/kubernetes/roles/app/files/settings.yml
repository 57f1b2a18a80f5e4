apiVersion: v1
kind: ConfigMap
metadata: {name: from-file}
data: {origin: role}

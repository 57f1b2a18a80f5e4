apiVersion: v2
name: volant
description: The Volant server, on SQLite or as several servers on an external PostgreSQL
type: application
version: 0.1.0
# The relay's load balancer has both UDP and TCP, which older versions may refuse.
kubeVersion: ">=1.26.0-0"

kube_control_plane:
  hosts:
    h1:
      # The host has no default route to take the address from.
      ip: "{{ ansible_host }}"
etcd:
  hosts: {h1: }
kube_node:
  hosts: {h1: }

- hosts: localhost
  gather_facts: false
  roles: [app]
  tasks:
    - name: Use the defaults of the action group and the task's environment
      module_defaults:
        group/kubernetes.core.k8s: {namespace: shop}
      environment: {K8S_AUTH_KUBECONFIG: "{{ plain_kubeconfig }}"}
      block:
        - kubernetes.core.k8s: {kind: Secret, name: "{{ item }}"}
          loop: [one, two]
        - kubernetes.core.k8s: {kind: Secret, name: one, state: absent}
    - debug:
        msg: "{{ query('kubernetes.core.k8s', kind='ConfigMap', namespace='shop', kubeconfig=plain_kubeconfig) | map(attribute='data') }}"

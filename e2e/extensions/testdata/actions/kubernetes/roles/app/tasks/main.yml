# files/kubeconfig is encrypted with ansible-vault.
- kubernetes.core.k8s:
    kubeconfig: kubeconfig
    definition: {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
- kubernetes.core.k8s: {kubeconfig: kubeconfig, namespace: shop, src: settings.yml}
- kubernetes.core.k8s: {kubeconfig: kubeconfig, namespace: shop, template: deployment.yml.j2}
- name: Apply the template again
  kubernetes.core.k8s: {kubeconfig: kubeconfig, namespace: shop, template: deployment.yml.j2}
  register: again
  failed_when: again is failed or again is changed
- name: Preview a change
  kubernetes.core.k8s:
    kubeconfig: kubeconfig
    namespace: shop
    definition: {apiVersion: v1, kind: ConfigMap, metadata: {name: from-file}, data: {origin: preview}}
    hidden_fields: [metadata.managedFields]  # whose times may be equal
  check_mode: true
  diff: true
- kubernetes.core.k8s_json_patch:
    kubeconfig: kubeconfig
    namespace: shop
    kind: ConfigMap
    name: from-file
    patch: [{op: add, path: /data/patched, value: "{{ app_name }}"}]
    hidden_fields: [metadata.managedFields]  # whose times may be equal
  diff: true
- kubernetes.core.k8s_scale: {kubeconfig: kubeconfig, namespace: shop, kind: Deployment, name: shop, replicas: 3, wait: false}
- kubernetes.core.k8s_info: {kubeconfig: kubeconfig, namespace: shop, kind: ConfigMap}
  register: found
  failed_when: "found.resources[0].data != {'origin': 'role', 'patched': 'shop'}"
- kubernetes.core.helm:
    kubeconfig: kubeconfig
    namespace: shop
    name: greeting
    chart_ref: "{{ role_path }}/files/chart"
    values: {greeting: hello}
- kubernetes.core.helm_info: {kubeconfig: kubeconfig, namespace: shop, name: greeting}
- name: Name a missing file
  kubernetes.core.k8s: {kubeconfig: kubeconfig, template: missing.j2}
  ignore_errors: true

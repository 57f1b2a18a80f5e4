- import_playbook: ../checkout/playbooks/boilerplate.yml
- import_playbook: ../checkout/playbooks/facts.yml
- hosts: k8s_cluster
  gather_facts: false
  environment: "{{ proxy_disable_env }}"
  roles: [kubespray_defaults, kubernetes/preinstall]

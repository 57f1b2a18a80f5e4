- hosts: all
  become: true
  vars_files: [../checkout/config.cfg]
  vars:
    IP_subject_alt_name: vpn.example.org
    algo_server_name: algo
    algo_store_pki: true
    ansible_ssh_port: 22
    ca_password: ca-password
    p12_password: p12-password
    # The role chooses the name by Ubuntu's version numbers.
    strongswan_service: strongswan-starter
  tasks:
    - ansible.builtin.import_role: {name: common, tasks_from: facts}
    - ansible.builtin.import_role: {name: strongswan}
    - ansible.builtin.import_role: {name: ssh_tunneling}

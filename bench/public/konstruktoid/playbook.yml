- hosts: all
  vars:
    sshd_admin_net: ["{{ ansible_facts.env.SSH_CLIENT.split()[0] }}"]
    sshd_allow_groups: ["{{ ansible_user }}"]
  tasks:
    - ansible.builtin.include_role: {name: "{{ playbook_dir }}/../checkout", tasks_from: "{{ part }}"}
      loop: [facts, logindefs, limits, adduser, sshconfig, cron, sudo, ufw]
      loop_control: {loop_var: part}

- name: Create the configuration directory
  ansible.builtin.file: {path: /etc/nginx, state: directory, mode: "0755"}
- name: Write nginx.conf
  ansible.builtin.template: {src: nginx.conf.j2, dest: /etc/nginx/nginx.conf, mode: "0644"}

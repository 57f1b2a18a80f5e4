- hosts: all
  gather_facts: false
  vars: {www: /srv/www}
  roles: [web]
  tasks:
    - name: Pull
      ansible.posix.synchronize: {mode: pull, src: "{{ www }}/", dest: "{{ playbook_dir }}/pulled-{{ inventory_hostname }}"}
    - name: Push as another user
      ansible.posix.synchronize: {src: site/, dest: /tmp/site, owner: false, group: false}
      vars: {ansible_user: daemon}
      when: inventory_hostname != 'by_buildah'
    - command: find /tmp -name '*.html' -printf '%p %u\n'

- hosts: localhost
  gather_facts: false
  tasks:
    - community.docker.docker_container_copy_into: {container: by_docker, content: "copied\n", container_path: /srv/copied, mode: 420}
      diff: true

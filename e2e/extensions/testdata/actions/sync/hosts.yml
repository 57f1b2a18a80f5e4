# The user deploy may use sudo. h2 listens only on another port, and accepts only another key.
- hosts: lab
  gather_facts: false
  vars: {www: /home/deploy/www}
  roles: [web]
  tasks:
    - name: Push again
      include_role: {name: web}
    - name: Push from the playbook
      ansible.posix.synchronize: {src: site, dest: /home/deploy/other, use_ssh_args: true}
    - name: Push nothing new
      ansible.posix.synchronize: {src: site, dest: /home/deploy/other}
      register: again
      failed_when: again is changed
    - name: Preview
      ansible.posix.synchronize: {src: site/, dest: "{{ www }}", delete: true}
      check_mode: true
      diff: true
    - name: Push without become
      ansible.posix.synchronize: {src: site/, dest: /srv/site}
      register: denied
      failed_when: denied.rc != 11
      no_log: true  # rsync may exit before ssh has passed on the message of the other side
    - name: Push as root
      ansible.posix.synchronize: {src: site/, dest: /srv/site, owner: false}
      become: true
    - name: Push as another user
      ansible.posix.synchronize: {src: site/, dest: /tmp/site, owner: false, group: false}
      become: true
      become_user: daemon
    - name: Pull
      ansible.posix.synchronize: {mode: pull, src: "{{ www }}/", dest: "{{ playbook_dir }}/pulled-{{ inventory_hostname }}"}
    - name: Push in a loop with an environment
      ansible.posix.synchronize: {src: site/, dest: "/home/deploy/{{ item }}"}
      vars: {ansible_rsync_path: ./logged-rsync}
      environment: {RELEASE: "release {{ item }}"}
      loop: [one, two]
    - name: Copy within the host
      ansible.posix.synchronize: {src: "{{ www }}/", dest: /home/deploy/copy}
      delegate_to: "{{ inventory_hostname }}"
    - name: Push with the controller as the delegate
      ansible.posix.synchronize:
        src: site/
        dest: /home/deploy/delegated
        private_key: "{{ ansible_ssh_private_key_file }}"
        dest_port: "{{ ansible_port | default(22) }}"
      delegate_to: localhost

- hosts: h2
  gather_facts: false
  tasks:
    - name: Push from another host
      ansible.posix.synchronize: {src: /home/deploy/www/, dest: /home/deploy/from-h1, private_key: /home/deploy/other_key}
      delegate_to: h1

- hosts: lab
  gather_facts: false
  tasks:
    - shell: find /home/deploy /srv/site /tmp/site -name '.?*' -prune -o -name '*.html' -printf '%p %u\n' | sort
      register: found
    - debug: {var: found.stdout_lines}

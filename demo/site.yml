# What `make demo` runs: facts, a role with a loop, templates, a file and a
# handler, on every host of the lab. A second run changes nothing.
- name: Prepare every host
  hosts: all
  vars:
    root: "{{ ansible_facts.env.HOME }}/volant-demo"
  tasks:
    - name: Say what the host is
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: {{ ansible_facts.distribution }} {{ ansible_facts.distribution_version }}, Python {{ ansible_facts.python_version }}"

    - name: Directory of the demo
      ansible.builtin.file:
        path: "{{ root }}"
        state: directory
        mode: "0755"

- name: Set up the site
  hosts: all
  gather_facts: false
  vars:
    root: "{{ ansible_facts.env.HOME }}/volant-demo"
  roles:
    - role: web
      web_root: "{{ root }}/site"

  post_tasks:
    - name: Read what was written
      ansible.builtin.command: cat {{ root }}/site/site.conf
      register: written
      changed_when: false
      check_mode: false

    - name: It names every host of the play
      ansible.builtin.assert:
        that:
          - written.stdout is search('peer ' ~ item)
        quiet: true
      loop: "{{ ansible_play_hosts }}"

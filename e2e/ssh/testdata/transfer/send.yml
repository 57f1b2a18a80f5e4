- become: "{{ who.become }}"
  become_user: "{{ who.user }}"
  ignore_errors: true
  vars:
    # For an unprivileged become user, ansible-core gives a replaced file the mode of its temporary file.
    replaced: "{{ '0640' if who.name == 'ops' else '' }}"
  block:
    - copy:
        src: "{{ item.src }}"
        dest: /srv/to/{{ who.name }}/{{ item.dest }}
        mode: "{{ item.mode | default(omit, true) }}"
        follow: "{{ item.follow | default(omit) }}"
      loop:
        - {src: "0600", dest: "0600"}
        - {src: "0755", dest: 'x\x2dy'}
        - {src: "0444", dest: preserved, mode: preserve}
        - {src: link, dest: from-link, mode: preserve}
        - {src: "0600", dest: existing, mode: "{{ replaced }}"}
        - {src: "0600", dest: link, mode: "{{ replaced }}"}
        - {src: "0600", dest: link-to-follow, follow: true, mode: "{{ replaced }}"}
        - {src: "0600", dest: hard, mode: "{{ replaced }}"}
        - {src: tree, dest: ""}
      register: copied
    - script: probe.sh 'two words' $USER
      environment: {GIVEN: "a 'b' $HOME"}
      register: probed
    - script: {cmd: probe.sh, chdir: /srv, executable: /bin/bash}
      register: moved
    - script: linked.sh
      register: plain
- set_fact:
    seen: "{{ seen + [who.name] + (copied.results + [probed, moved, plain]) | map('dict2items') | map('selectattr', 'key', 'in', keys) | map('items2dict') }}"
  vars:
    keys: [item, changed, failed, msg, dest, mode, owner, group, rc, stdout_lines, stderr]

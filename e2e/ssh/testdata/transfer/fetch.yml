- become: "{{ who.become }}"
  become_user: "{{ who.user }}"
  ignore_errors: true
  vars:
    to: got/{{ who.name }}
    cases:
      - {src: "0600", dest: "{{ to }}/new/"}
      - {src: only-root, dest: "{{ to }}/new/"}
      - {src: "0600", dest: "{{ to }}/link"}
      - {src: "0600", dest: "{{ to }}/dangling"}
      - {src: "0600", dest: "{{ to }}/owned"}
      - {src: "0640", dest: "{{ to }}/tree", flat: false}
      - {src: "0400", dest: "{{ to }}/new/"}
      - {src: "0666", dest: "{{ to }}/new/"}
      - {src: "0755", dest: "{{ to }}/new/"}
      - {src: "4755", dest: "{{ to }}/new/"}
      - {src: link, dest: "{{ to }}/new/"}
      - {src: dangling, dest: "{{ to }}/new/"}
      - {src: empty, dest: "{{ to }}/new/"}
      - {src: "a b#c", dest: "{{ to }}/#new/"}
      - {src: grüße, dest: "{{ to }}/new/"}
      - {src: "{{ '0' * 250 }}", dest: "{{ to }}/new/"}
      - {src: "0666", dest: "{{ to }}/private"}
      - {src: "0600", dest: "{{ to }}/public"}
      - {src: "0600", dest: "{{ to }}/hard"}
      - {src: "0600", dest: "{{ to }}/current"}
      - {src: "0600", dest: "{{ to }}/directory/"}
      - {src: "0640", dest: "{{ to }}/directory", flat: false}
      - {src: "0600", dest: "~/{{ to }}/tilde"}
      - {src: "0600", dest: "{{ to }}/$PLACE", flat: false}
      - {path: ~/in-home, dest: "{{ to }}/new/"}
      - {path: in-home, dest: "{{ to }}/relative"}
      - {path: /proc/version, dest: "{{ to }}/new/"}
  block:
    - fetch:
        src: "{{ item.path | default('/srv/from/' ~ item.src | default('')) }}"
        dest: "{{ item.dest }}"
        flat: "{{ item.flat | default(true) }}"
      loop: "{{ cases[:{'login': 99, 'root': 6, 'same': 1}[who.name]] }}"
      register: fetched
    - slurp: {src: "{{ item }}"}
      loop: [/srv/from/link, /srv/from/only-root, /srv/from/binary, /srv/from/dangling, ~/in-home, in-home]
      when: who.name != 'same'
      register: slurped
- set_fact:
    seen: "{{ seen + [who.name] + (fetched.results + slurped.results) | map('dict2items') | map('selectattr', 'key', 'in', keys) | map('items2dict') }}"
  vars:
    keys: [item, changed, failed, msg, dest, file, checksum, content, source]

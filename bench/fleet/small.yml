# Facts and the first five tasks of same.yml. Set fleet_dir to an existing directory.
- hosts: all
  vars:
    dir: "{{ fleet_dir }}"
    settings: {workers: 4, port: 8080, timeout: "{{ 15 * 2 }}", log: info}
  tasks:
    - template: {src: same.conf.j2, dest: '{{ dir }}/app1.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d1', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line1', line: 'port={{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app1.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}

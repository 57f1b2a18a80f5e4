# Facts and 40 ordinary tasks. Every host gets files of its own. Set fleet_dir to an existing directory.
- hosts: all
  vars:
    dir: "{{ fleet_dir }}"
    settings: {workers: 4, port: 8080, timeout: "{{ 15 * 2 }}", log: info}
  tasks:
    - template: {src: different.conf.j2, dest: '{{ dir }}/app1.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d1', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line1', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app1.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app2.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d2', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line2', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app2.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app3.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d3', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line3', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app3.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app4.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d4', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line4', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app4.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app5.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d5', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line5', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app5.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app6.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d6', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line6', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app6.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app7.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d7', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line7', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app7.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}
    - template: {src: different.conf.j2, dest: '{{ dir }}/app8.conf', mode: '0644'}
    - file: {path: '{{ dir }}/d8', state: directory, mode: '0755'}
    - lineinfile: {path: '{{ dir }}/line8', line: 'listen={{ inventory_hostname }}:{{ settings.port }}', create: true, mode: '0644'}
    - {stat: {path: '{{ dir }}/app8.conf'}, register: found}
    - {debug: {msg: missing}, when: not found.stat.exists or ansible_facts.os_family == 'Other'}

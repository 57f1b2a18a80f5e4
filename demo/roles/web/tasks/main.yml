- name: Directories
  ansible.builtin.file:
    path: "{{ web_root }}/{{ item }}"
    state: directory
    mode: "0755"
  loop: [pages, logs]

- name: Pages
  ansible.builtin.template:
    src: page.html.j2
    dest: "{{ web_root }}/pages/{{ item.name }}.html"
    mode: "0644"
  loop: "{{ web_pages }}"
  loop_control:
    label: "{{ item.name }}"
  notify: Count the pages

- name: Style
  ansible.builtin.copy:
    src: style.css
    dest: "{{ web_root }}/pages/style.css"
    mode: "0644"

- name: Configuration
  ansible.builtin.template:
    src: site.conf.j2
    dest: "{{ web_root }}/site.conf"
    mode: "0600"
  notify: Count the pages

- name: Number of workers
  ansible.builtin.lineinfile:
    path: "{{ web_root }}/workers.conf"
    regexp: ^workers
    line: workers = {{ web_workers }}
    create: true
    mode: "0644"

- name: Installed version
  command: web --version
  register: web_version
  changed_when: false

- name: Download
  get_url: {url: "https://web.example/web.tar.gz", dest: "{{ web_dir }}", mode: "0644"}

- name: Unpack
  unarchive: {src: "{{ web_dir }}/web.tar.gz", dest: "{{ web_dir }}", remote_src: true}

- name: Build
  command: make {{ item }} chdir={{ web_dir }}
  with_items: [all, install]

- name: Libraries
  pip: {name: web}

- name: Variables of the system
  include_vars: "{{ ansible_os_family }}.yml"

- name: User
  set_fact: {web_user: "{{ web_default_user }}"}
  when: web_user is not defined

- include_tasks: packages.yml
  when: ansible_os_family in ['RedHat', 'Suse']

- include_tasks: packages.yml
  when: ansible_os_family == 'Debian'

- import_tasks: source.yml
  when: web_from_source | bool

- name: Default site
  file: {path: "{{ web_dir }}/default", state: absent}

- name: Sites
  template: {src: web.conf.j2, dest: "{{ web_dir }}/{{ item.name }}.conf", mode: "0644"}
  when: item.state | default('present') != 'absent'
  with_items: "{{ web_sites }}"

- name: Configuration
  template: {src: web.conf.j2, dest: "{{ web_dir }}/web.conf", owner: root, group: root, mode: "0644"}

- name: Service
  service: {name: ssh, state: started, enabled: true}

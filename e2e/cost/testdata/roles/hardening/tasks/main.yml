- name: Variables of the system
  include_vars: "{{ ansible_facts.os_family }}.yml"

- name: Packages on Red Hat
  package: {name: "{{ hardening_packages }}", enablerepo: epel}
  when: ansible_facts.os_family == 'RedHat'

- name: Packages
  package: {name: "{{ hardening_packages }}"}

- name: Directory
  file: {path: "{{ hardening_dir }}", state: directory, mode: "0755"}

- include_tasks: settings.yml

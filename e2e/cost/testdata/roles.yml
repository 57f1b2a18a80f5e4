# The kinds and numbers of tasks of bench/roles.yml, whose roles come from Galaxy. It installs nothing.
- hosts: all
  become: true
  roles:
    - {role: hardening, hardening_dir: /srv/cost/first}
    - {role: web, web_dir: /srv/cost/first}
    - {role: hardening, hardening_dir: /srv/cost/second}
    - {role: web, web_dir: /srv/cost/second}

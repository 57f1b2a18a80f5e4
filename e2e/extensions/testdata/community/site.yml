- name: Site
  hosts: all
  gather_facts: false
  vars:
    ansible_callback_diy_runner_on_ok_msg: "diy {{ ansible_callback_diy.result.host.name }} {{ ansible_callback_diy.task.name }}"
  tasks:
    - {name: Change, debug: {msg: hello}, changed_when: true, notify: Handle}
    - {name: Module, ping: {data: "{{ inventory_hostname }}"}}
    - {name: Loop, debug: {var: item}, loop: [1, 2]}
    - {name: Skip, ping: , when: false}
    - {name: Fail, fail: {msg: on purpose}, ignore_errors: true}
  handlers:
    - {name: Handle, set_fact: {kept: in the cache, cacheable: true}}

- name: Find the template by the command's name
  ansible.utils.cli_parse:
    command: cat links
    parser: {name: ansible.netcommon.native, os: linux}
- ansible.utils.cli_parse:
    text: "{{ lookup('file', 'links') }}"
    parser: {name: ansible.utils.textfsm, template_path: "{{ role_path }}/templates/links.textfsm"}
    set_fact: links
- name: Parse the output of a command that fails
  ansible.utils.cli_parse:
    command: cat missing
    parser: {name: ansible.utils.json}
  ignore_errors: true
- ansible.utils.validate: {data: "{{ links[0] }}", criteria: ["{{ schema }}"]}
- name: Validate wrong data
  ansible.utils.validate: {data: "{{ links[1] }}", criteria: ["{{ schema }}"]}
  ignore_errors: true
- name: Update a missing fact
  ansible.utils.update_fact:
    updates: [{path: missing.key, value: 1}]
  ignore_errors: true
- debug:
    msg:
      - "{{ lookup('ansible.utils.get_path', {'links': links}, 'links[1].STATE') }}"
      - "{{ lookup('ansible.utils.index_of', links, 'eq', 'down', 'STATE') }}"
      - "{{ lookup('ansible.utils.to_paths', links, prepend='links') }}"
      - "{{ lookup('ansible.utils.validate', links[1], [schema], wantlist=true) | map(attribute='message') }}"

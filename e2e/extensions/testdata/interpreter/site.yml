# The expected values are those of ansible-core 2.19.12 with pipelining. dir is an empty directory.
- name: Shell executable
  hosts: all
  gather_facts: false
  vars: {ansible_shell_executable: /bin/bash, ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - {shell: 'echo {a,b}.conf; [[ a == a ]] && echo yes || echo no', register: line}
    - {raw: 'echo $0', register: bare}
    - {script: plain.sh $COLOR, args: {chdir: /usr}, environment: {COLOR: "it's\nred"}, register: script}
    - {braces: {}, register: module}
    - assert:
        that:
          - line.stdout_lines == ['a.conf b.conf', 'yes']
          - "'bash' not in bare.stdout"
          - script.stdout_lines == ["a b [] it's", 'red  /usr']
          - module.out == 'a b'

- name: Shell that reads a profile
  hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: /usr/bin/python3, login: "/usr/bin/env HOME={{ dir }} /bin/bash -l"}
  tasks:
    - copy: {dest: "{{ dir }}/.profile", content: "export FROM_PROFILE=1 COLOR=blue; echo hello\n"}
    - {command: printenv FROM_PROFILE COLOR, environment: {COLOR: red}, vars: {ansible_shell_executable: "{{ login }}"}, register: first}
    - copy: {dest: "{{ dir }}/.profile", content: "export FROM_PROFILE=2 COLOR=blue\n"}
    - {script: plain.sh, args: {chdir: /}, vars: {ansible_shell_executable: "{{ login }}"}, register: script}
    - {raw: 'echo $FROM_PROFILE', args: {executable: "{{ login }}"}, register: bare}
    - command: printenv FROM_PROFILE
      async: 60
      poll: 1
      vars: {ansible_shell_executable: "{{ login }}", ansible_async_dir: "{{ dir }}/jobs"}
      register: job
    - assert:
        that:
          - first.stdout_lines == ['1', 'red']
          - script.stdout_lines == ['a b [] blue 2 /']
          - bare.stdout_lines == ['2']
          - job.stdout == '2'

- name: Wrapper
  hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - copy: {dest: "{{ dir }}/my python", mode: "0755", content: "#!/bin/sh\nexport STACK=1; umask 027; exec /usr/bin/python3 \"$@\"\n"}
    - vars: {ansible_python_interpreter: "{{ dir }}/my python"}
      block:
        - setup: {gather_subset: ['!all', '!min', env]}
        - copy: {src: tree/, dest: "{{ dir }}/"}
        - {shell: "echo $STACK; sed -i s/STACK=1/STACK=2/ '{{ dir }}/my python'", register: line}
        - {look: {}, register: module}
    - {stat: {path: "{{ dir }}/a"}, register: copied}
    - assert:
        that: [ansible_facts.env.STACK == '1', line.stdout == '1', module.env.STACK == '2', copied.stat.mode == '0640']

- name: Startup code and environment
  hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - copy: {dest: "{{ dir }}/sitecustomize.py", content: "import os\nos.environ['CUSTOM'] = 'yes'\n"}
    - {command: printenv CUSTOM, environment: {PYTHONPATH: "{{ dir }}"}, register: custom}
    - {ping: {}, environment: {PYTHONHOME: "{{ dir }}"}, register: broken, ignore_errors: true}
    - {command: printenv LANG LC_ALL, environment: {LANG: xx_YY.UTF-8}, register: locale}
    - assert:
        that:
          - custom.stdout == 'yes'
          - broken is failed
          - locale.stdout_lines[0] == locale.stdout_lines[1] != 'xx_YY.UTF-8'

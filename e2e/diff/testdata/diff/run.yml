- name: command
  prep: "echo a > a; mkdir sub"
  tasks:
    - command: echo hello "two words" 'x y' $HOME
    - command: {argv: [printf, "%s|", a, "b c", "$HOME"]}
    - command: {cmd: "pwd", chdir: "{{ d }}/sub"}
    - command: {cmd: "pwd", chdir: "{{ d }}/none"}
    - command: {cmd: "touch x", chdir: "{{ d }}", creates: x}
    - command: {cmd: "touch x", creates: "{{ d }}/x*"}
    - command: {cmd: "rm x", chdir: "{{ d }}", removes: x}
    - command: {cmd: "rm x", removes: "{{ d }}/x"}
    - command: {cmd: cat, stdin: "line"}
    - command: {cmd: cat, stdin: "line", stdin_add_newline: false}
    - command: {cmd: "printf 'a\\n\\n'", strip_empty_ends: false}
    - command: {cmd: "printf 'a\\n\\n'"}
    - command: "false"
    - command: /nonexistent arg
    - command: nosuchcommand arg
    - command: "{{ d }}"
    - command: sh -c 'echo out; echo err >&2; exit 7'
    - command: {argv: []}
    - command: {argv: [echo], cmd: echo}
    - command: {chdir: /tmp}
    - command: {argv: [cat], stdin: 12}
    - command: {argv: [echo, 1, true, 2.5, null]}
    - command: echo ~ ~root $NOPE ${HOME}
    - command: {argv: [echo, "~", "$HOME"], expand_argument_vars: false}
    - command: echo a=b creates=/nope removes
    - command: echo hi chdir={{ d }}
    - command: printf '\377\303\251'
    - command: env -i sh -c 'echo $0'
    - command: {cmd: sleep 9}
      timeout: 3
      when: not ansible_check_mode
    - command: echo {{ item }}
      loop: [1, "two words", "q'uote"]
      when: true
    - command: printenv A B
      environment: {A: "1", B: "{{ d }}"}
    - command: id
      changed_when: false
    - command: "true"
      failed_when: true
    - command: "false"
      failed_when: false
    - command: "sh -c 'kill -9 $$'"
    - command: sh -c 'read x; echo "got $x"'
    - command: sh -c 'umask; locale 2>/dev/null | head -1; pwd; echo $PATH'
    - command: "sh -c 'echo $USER $LOGNAME $SHELL $HOME $PWD $TERM $SHLVL $LANG $LC_ALL'"
    - command: {cmd: echo x, warn: false}
- name: shell
  tasks:
    - shell: echo $HOME | tr a-z A-Z; echo err >&2
    - shell: |
        for i in 1 2; do
          echo $i
        done
    - shell: {cmd: "echo $0 $BASH_VERSION | cut -c1-9", executable: /bin/bash}
    - shell: {cmd: "echo x", executable: /nonexistent}
    - shell: {cmd: "echo x > y", chdir: "{{ d }}", creates: y}
    - shell: exit 3
    - shell: cat
      args: {stdin: "in"}
    - shell: "echo \"a   b\" ; # comment"
    - shell: {argv: [echo, x]}

    - shell: umask; ulimit -n
    - shell: "printf 'x%.0s' $(seq 1 200)"
    - shell: "head -c 300000 /dev/zero | tr '\\0' a | md5sum"
    - shell: "env | grep -v -e SUDO -e SSH -e LS_COLORS -e XDG -e _= -e OLDPWD -e SHLVL -e PWD= | sort"
    - shell: "env | grep SUDO | sort"
    - shell: "tty; ps -o tty= -p $$"
    - shell: "sleep 60 & echo started"
      timeout: 5
    - shell: echo {{ lookup('pipe', 'echo piped') }}
- name: shell as deploy
  play: {become: false}
  tasks:
    - shell: "id -un; pwd; umask; env | grep -v -e SSH -e LS_COLORS -e XDG -e _= -e OLDPWD -e SHLVL -e PWD= | sort"
    - command: whoami
- name: shell as plain
  play: {become_user: plain}
  tasks:
    - shell: "id; umask; env | grep -v -e SSH -e LS_COLORS -e XDG -e _= -e OLDPWD -e SHLVL -e PWD= | sort"
    - shell: "echo ~; touch ~/z; ls ~"
    - command: sudo -n true
- name: raw and script
  tasks:
    - raw: echo raw $HOME; exit 2
    - raw: echo x
      args: {executable: /bin/bash}
    - raw: "printf 'a\\nb\\n'"
    - script: script.sh a 'b c'
    - script: script.sh a
      environment: {VAR: set, RC: "3"}
    - script: {cmd: "script.sh x", chdir: "{{ d }}"}
    - script: {cmd: "script.sh x", creates: "{{ d }}"}
    - script: {cmd: "script.sh x", removes: "{{ d }}/none"}
    - script: {cmd: "script.py p q", executable: python3}
    - script: script.py p q
    - script: nosuch.sh
    - script: {chdir: /tmp}

    - raw: id -un
      become_user: plain
    - script: script.sh as plain
      become_user: plain

# The login shell's startup files apply to each task.
- hosts: all
  gather_facts: false
  tasks:
    - {shell: "echo ${TOOL-none} $(umask) $PATH", register: seen, failed_when: "seen.stdout != first ~ '/usr/local/bin:/usr/bin:/bin:/usr/games'"}
    - copy: {dest: ~/.tools, content: "export TOOL=a PATH=/opt/a:$PATH; umask 027\n"}
    - lineinfile: {path: ~/.bashrc, line: . ~/.tools, insertbefore: BOF}
    - {shell: "echo $TOOL $(umask) ${PATH%%/usr/local/*}", register: seen, failed_when: "seen.stdout != 'a 0027 /opt/a:'"}
    - {shell: umask, become: true, register: seen, failed_when: seen.stdout != '0027'}
    - copy: {dest: ~/.tools, content: "export PATH=/opt/b:$PATH\n"}
    - {shell: "echo ${TOOL-none} $(umask) ${PATH%%/usr/local/*}", register: seen, failed_when: "seen.stdout != 'none 0022 /opt/b:'"}

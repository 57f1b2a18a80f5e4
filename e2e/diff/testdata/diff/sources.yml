- name: assemble attributes
  tasks:
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/a", owner: plain, group: shared, mode: "0640"}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/a", attributes: zz}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/b", decrypt: false, unsafe_writes: true}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/c", owner: nosuchuser}
- name: assemble of the host
  prep: "mkdir f; printf a > f/1; printf 'b\\n' > f/2; printf c > f/.h; mkdir f/3"
  tasks:
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/a"}
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/b", remote_src: true, regexp: "^[12]$", delimiter: "--\n", ignore_hidden: true}
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/c", validate: "grep -q b %s", backup: true}
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/c", validate: "grep -q zz %s"}
    - assemble: {src: "{{ d }}/none", dest: "{{ d }}/x"}
    - assemble: {src: "{{ d }}/f"}
- name: assemble of nothing
  tasks:
    - assemble: {src: plain.txt, remote_src: false, dest: "{{ d }}/a"}
    - assemble: {src: nosuchdir, remote_src: false, dest: "{{ d }}/a"}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/e", regexp: "^none$"}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/e", regexp: "("}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/u", unknown: 1}
    - assemble: {dest: "{{ d }}/u"}
- name: script decrypt
  passes: [check, first]
  tasks:
    - script: {cmd: vaulted.txt, executable: cat}
    - script: {cmd: vaulted.txt, executable: head -c 14, decrypt: false}
    - script: cmd=script.sh
    - script: {}
    - script: {cmd: script.sh, unknown: 1}
    - script: nosuch.sh
    - script: {cmd: script.sh, chdir: relative}
    - script: "'script.sh' 'quoted arg' $HOME"
    - script: {cmd: script.sh, creates: /etc/hostname}
    - script: {cmd: script.sh, removes: /nonexistent}
    - script: {cmd: script.sh, removes: /etc/hostname}
    - script: script.sh
      environment: {RC: "3", VAR: x}
    - script: script.sh
      async: 10
      poll: 1
- name: script timeout
  passes: [first]
  tasks:
    - copy: {content: "#!/bin/sh\nsleep 20\n", dest: "{{ playbook_dir }}/files/slow.sh"}
      delegate_to: localhost
      become: false
    - script: slow.sh
      timeout: 2
- name: unarchive rest
  tasks:
    - unarchive: {src: arch.tar, dest: "{{ d }}", decrypt: false, io_buffer_size: 1024, validate_certs: false, unsafe_writes: true}
    - unarchive: {src: arch.tar, dest: "{{ d }}", mode: "0600", owner: plain, group: shared, attributes: zz}
    - unarchive: {src: arch.tar, dest: "{{ d }}", copy: true, remote_src: false}
    - unarchive: {src: arch.tar, dest: "{{ d }}", remote_src: true}
    - unarchive: {src: nosuch.tar, dest: "{{ d }}"}
    - unarchive: {src: plain.txt, dest: "{{ d }}"}
    - unarchive: {src: arch.tar}
    - unarchive: {dest: "{{ d }}"}
    - unarchive: {src: vaulted.txt, dest: "{{ d }}"}
    - unarchive: {src: arch.tar, dest: "{{ d }}/none"}
    - unarchive: {src: arch.tar, dest: "{{ d }}", unknown: 1}
- name: copy rest
  tasks:
    - copy: {content: x, dest: "{{ d }}/u", unsafe_writes: true}
    - copy: {src: vaulted.txt, dest: "{{ d }}/v"}
    - copy: {src: vaulted.txt, dest: "{{ d }}/w", decrypt: false}
    - copy: {src: files/plain.txt, dest: "{{ d }}/f"}
    - copy: {src: ../files/plain.txt, dest: "{{ d }}/g"}
    - copy: {src: plain.txt, dest: "{{ d }}/new/sub/"}
    - copy: {src: plain.txt, dest: "{{ d }}/x", local_follow: true, follow: true, force: true, backup: false, directory_mode: "0711"}
    - copy: {content: "{{ undefinedvar }}", dest: "{{ d }}/n"}
    - copy: {src: "{{ undefinedvar }}", dest: "{{ d }}/n"}
    - copy: {content: x, dest: "{{ d }}/n", _original_basename: y}
- name: copy timeout and async
  passes: [check, first]
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
      timeout: 30
    - copy: {content: x, dest: "{{ d }}/a"}
      async: 5
      poll: 1
    - template: {src: simple.j2, dest: "{{ d }}/t"}
      async: 5
      poll: 1
    - fetch: {src: /etc/hostname, dest: "{{ playbook_dir }}/got/"}
      async: 5
      poll: 1
- name: directories
  prep: "mkdir -p into/sub; echo old > into/one.txt; ln -s /nowhere into/link; mkdir -p blocked/one.txt"
  tasks:
    - copy: {src: tree/, dest: "{{ d }}/into"}
    - copy: {src: tree/, dest: "{{ d }}/noforce", force: false}
    - copy: {src: tree, dest: "{{ d }}/modes", mode: preserve, directory_mode: "0700"}
    - copy: {src: tree, dest: "{{ d }}/owned", owner: plain, group: shared, mode: "0644"}
    - copy: {src: tree/, dest: "{{ d }}/links", local_follow: false}
    - copy: {src: single/, dest: "{{ d }}/bad", owner: nosuchuser}
    - copy: {src: single/, dest: "{{ d }}/bad", mode: wrong}
    - copy: {src: tree/, dest: "{{ d }}/checked", validate: "test -s %s"}
    - copy: {src: tree/, dest: "{{ d }}/blocked"}
    - copy: {src: tree/sub, dest: "{{ d }}/deep/er/", backup: true}
    - copy: {src: tree/empty, dest: "{{ d }}/e"}
    - copy: {src: frag/, dest: "{{ d }}/flat"}
    - copy: {src: tree/, dest: "{{ d }}/attr", attributes: zz}
    - copy: {src: tree/, dest: "{{ d }}/sum", checksum: "0000"}
- name: template rest
  tasks:
    - template: {src: simple.j2, dest: "{{ d }}/a", owner: plain, group: shared, mode: preserve, unsafe_writes: true}
    - template: {src: simple.j2, dest: "{{ d }}/b", attributes: zz}
    - template: {src: vaulted.txt, dest: "{{ d }}/c"}
    - template: {src: ../files/vaulted.txt, dest: "{{ d }}/c"}
    - template: {src: simple.j2, dest: "{{ d }}/d", newline_sequence: "\r\n"}
    - template: {src: simple.j2, dest: "{{ d }}/d", newline_sequence: "x"}
    - template: {src: simple.j2, dest: "{{ d }}/e", output_encoding: latin-1}
    - template: {src: simple.j2, dest: "{{ d }}/e", output_encoding: nosuch}
    - template: {src: ../files/latin.bin, dest: "{{ d }}/f"}
    - template: {src: simple.j2, dest: "{{ d }}/g", variable_start_string: 3}
    - template: {src: simple.j2, dest: "{{ d }}/h", validate: "grep -q zz %s"}
    - template: {src: simple.j2, dest: "{{ d }}/i/"}
    - template: {src: simple.j2, dest: "{{ d }}"}
    - template: {src: simple.j2, dest: "{{ d }}/j", unknown: 1}
    - template: {src: files/plain.txt, dest: "{{ d }}/k"}
- name: fetch rest
  passes: [check, first, second]
  prep: "echo one > one; mkdir dir; ln -s one link; head -c 200000 /dev/zero > zeros; : > empty"
  tasks:
    - fetch: {src: "{{ d }}/one", dest: got, flat: false}
    - fetch: {src: "{{ d }}/link", dest: got/}
    - fetch: {src: "{{ d }}/zeros", dest: "{{ playbook_dir }}/flat/", flat: true, validate_checksum: false}
    - fetch: {src: "{{ d }}/empty", dest: "{{ playbook_dir }}/flat/renamed", flat: true}
    - fetch: {src: "{{ d }}/one", dest: "{{ playbook_dir }}/flat", flat: true}
    - fetch: {src: "{{ d }}/none", dest: got}
    - fetch: {src: "{{ d }}/dir", dest: got, fail_on_missing: false}
    - fetch: {src: "{{ d }}/one"}
    - fetch: {src: [a], dest: got}
    - fetch: {src: "{{ d }}/one", dest: got, unknown: 1}
    - fetch: {src: "~/.profile", dest: got}

- name: content
  tasks:
    - copy: {content: "hello\n", dest: "{{ d }}/a"}
    - copy: {content: "hello\n", dest: "{{ d }}/a"}
    - copy: {content: "changed\n", dest: "{{ d }}/a", backup: true}
    - copy: {content: "", dest: "{{ d }}/empty"}
    - copy: {content: {b: 1, a: [1, 2]}, dest: "{{ d }}/dict"}
    - copy: {content: [1, "x"], dest: "{{ d }}/list"}
    - copy: {content: "caf\u00e9 \U0001F600", dest: "{{ d }}/uni"}
    - copy: {content: 42, dest: "{{ d }}/num"}
    - copy: {content: true, dest: "{{ d }}/bool"}
- name: src
  tasks:
    - copy: {src: plain.txt, dest: "{{ d }}/a"}
    - copy: {src: plain.txt, dest: "{{ d }}/"}
    - copy: {src: plain.txt, dest: "{{ d }}"}
    - copy: {src: plain.txt, dest: "{{ d }}/new/deep/"}
    - copy: {src: plain.txt, dest: "{{ d }}/nodir/deep/f"}
    - copy: {src: missing.txt, dest: "{{ d }}/f"}
    - copy: {src: empty.txt, dest: "{{ d }}/e"}
    - copy: {src: latin.bin, dest: "{{ d }}/l"}
    - copy: {src: "{{ playbook_dir }}/files/plain.txt", dest: "{{ d }}/abs"}
    - copy: src=plain.txt dest={{ d }}/kv mode=0600
- name: args
  tasks:
    - copy: {dest: "{{ d }}/a"}
    - copy: {src: plain.txt}
    - copy: {src: plain.txt, content: x, dest: "{{ d }}/a"}
    - copy: {content: x, dest: "{{ d }}/"}
    - copy: {content: x, dest: "{{ d }}"}
    - copy: {content: x, dest: "{{ d }}/a", mode: wrong}
    - copy: {content: x, dest: "{{ d }}/a", owner: nosuchuser}
    - copy: {content: x, dest: "{{ d }}/a", group: nosuchgroup}
    - copy: {content: x, dest: "{{ d }}/a", unknown: 1}
    - copy: {content: x, dest: "{{ d }}/a", force: maybe}
    - copy: {content: x, dest: "{{ d }}/m", mode: 420}
    - copy: {content: x, dest: "{{ d }}/m", mode: 0644}
    - copy: {content: x, dest: "{{ d }}/m", mode: "4755"}
    - copy: {content: x, dest: "{{ d }}/m", attributes: zz}
- name: modes
  tasks:
    - copy: {content: x, dest: "{{ d }}/a", mode: "u=rw,g=r,o="}
    - copy: {content: x, dest: "{{ d }}/a", mode: "u+x,g-r"}
    - copy: {content: y, dest: "{{ d }}/a", mode: "a+X"}
    - copy: {content: y, dest: "{{ d }}/a", mode: preserve}
    - copy: {src: plain.txt, dest: "{{ d }}/p", mode: preserve}
    - copy: {src: plain.txt, dest: "{{ d }}/q"}
    - copy: {src: plain.txt, dest: "{{ d }}/r", mode: "0777", owner: plain, group: shared}
    - copy: {src: plain.txt, dest: "{{ d }}/r", owner: "0", group: "0"}
    - copy: {content: z, dest: "{{ d }}/s", mode: "g=u,o=g"}
    - copy: {content: z, dest: "{{ d }}/s", mode: "u+s,g+s,+t"}
- name: force and checksum
  prep: "echo old > f; echo old > g"
  tasks:
    - copy: {content: new, dest: "{{ d }}/f", force: false}
    - copy: {content: new, dest: "{{ d }}/nof", force: false}
    - copy: {content: new, dest: "{{ d }}/f", force: false, mode: "0600"}
    - copy: {content: new, dest: "{{ d }}/g", checksum: 0000}
    - copy: {content: new, dest: "{{ d }}/g", checksum: c2a6b03f190dfb2b4aa91f8af8d477a9bc3401dc}
    - copy: {src: plain.txt, dest: "{{ d }}/h", checksum: "bad"}
- name: validate
  prep: "echo old > f"
  tasks:
    - copy: {content: "bad\n", dest: "{{ d }}/f", validate: "grep good %s"}
    - copy: {content: "good\n", dest: "{{ d }}/f", validate: "grep good %s"}
    - copy: {content: "x\n", dest: "{{ d }}/f", validate: "grep good"}
    - copy: {content: "x\n", dest: "{{ d }}/n", validate: "/nonexistent %s"}
    - copy: {content: "x\n", dest: "{{ d }}/n", validate: "sh -c 'echo err >&2; exit 3' %s"}
- name: links
  prep: "echo t > target; ln -s target link; ln -s nowhere broken; mkdir dir; ln -s dir dlink"
  tasks:
    - copy: {content: "new\n", dest: "{{ d }}/link"}
    - copy: {content: "newer\n", dest: "{{ d }}/link", follow: true}
    - copy: {content: "b\n", dest: "{{ d }}/broken"}
    - copy: {content: "b\n", dest: "{{ d }}/broken2", follow: true}
    - copy: {src: plain.txt, dest: "{{ d }}/dlink"}
    - copy: {src: plain.txt, dest: "{{ d }}/dlink/", follow: true}
    - copy: {src: tree/link, dest: "{{ d }}/l1"}
    - copy: {src: tree/link, dest: "{{ d }}/l2", local_follow: false}
- name: directory
  tasks:
    - copy: {src: tree, dest: "{{ d }}/t1"}
    - copy: {src: tree/, dest: "{{ d }}/t2"}
    - copy: {src: tree, dest: "{{ d }}/t3/", mode: "0640", directory_mode: "0750", owner: plain}
    - copy: {src: tree/, dest: "{{ d }}/t4", local_follow: false}
    - copy: {src: tree, dest: "{{ d }}/t5", mode: preserve}
    - copy: {src: tree/, dest: "{{ d }}/t6", mode: "u=rwX,g=rX,o="}
    - copy: {src: tree/empty, dest: "{{ d }}/t7"}
    - copy: {src: tree, dest: "{{ d }}/t8", follow: true, backup: true}
- name: directory onto other things
  prep: "echo f > f; mkdir -p t/sub t/tree; echo other > t/one.txt; echo x > t/tree/one.txt"
  tasks:
    - copy: {src: pack/d, dest: "{{ d }}/f"}
    - copy: {src: tree/, dest: "{{ d }}/t", backup: true}
    - copy: {src: tree, dest: "{{ d }}/t", force: false}
- name: remote_src
  prep: "mkdir -p s/sub; echo a > s/a; chmod 600 s/a; echo b > s/sub/b; ln -s a s/l; echo f > f; chmod 640 f"
  tasks:
    - copy: {src: "{{ d }}/f", dest: "{{ d }}/g", remote_src: true}
    - copy: {src: "{{ d }}/f", dest: "{{ d }}/h", remote_src: true, mode: preserve}
    - copy: {src: "{{ d }}/s", dest: "{{ d }}/s2", remote_src: true}
    - copy: {src: "{{ d }}/s/", dest: "{{ d }}/s3", remote_src: true, mode: preserve}
    - copy: {src: "{{ d }}/s/", dest: "{{ d }}/s4", remote_src: true, directory_mode: "0700", mode: "0600"}
    - copy: {src: "{{ d }}/none", dest: "{{ d }}/x", remote_src: true}
    - copy: {src: "{{ d }}/s/l", dest: "{{ d }}/fromlink", remote_src: true}
    - copy: {src: "{{ d }}/s/l", dest: "{{ d }}/fromlink2", remote_src: true, local_follow: false}
    - copy: {src: "{{ d }}/f", dest: "{{ d }}/s", remote_src: true}
    - copy: {src: "{{ d }}/f", dest: "{{ d }}/g", remote_src: true, backup: true, checksum: abc}
- name: vaulted
  passes: [first, second]
  tasks:
    - copy: {src: vaulted.txt, dest: "{{ d }}/v"}
    - copy: {src: vaulted.txt, dest: "{{ d }}/raw", decrypt: false}
- name: diff shapes
  prep: "printf 'a\\nb\\nc\\n' > f; printf '\\000bin' > b"
  tasks:
    - copy: {content: "a\nB\nc\n", dest: "{{ d }}/f"}
    - copy: {content: "text", dest: "{{ d }}/b"}
    - copy: {src: latin.bin, dest: "{{ d }}/f"}
    - copy: {content: "secret", dest: "{{ d }}/f"}
      no_log: true
    - copy: {content: "nodiff", dest: "{{ d }}/f"}
      diff: false
- name: as deploy
  play: {become: false}
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
    - copy: {content: x, dest: /etc/novolant}
    - copy: {content: x, dest: "~/novolant"}
    - copy: {src: plain.txt, dest: "{{ d }}/b", owner: root}
    - copy: {src: tree, dest: "{{ d }}/t"}
    - file: {path: "~/novolant", state: absent}
- name: as plain
  play: {become: true, become_user: plain}
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
    - copy: {src: plain.txt, dest: "{{ d }}/b", mode: "0600"}
    - copy: {src: tree, dest: "{{ d }}/t"}
    - copy: {content: x, dest: "~/volfile"}
    - copy: {content: x, dest: /root/x}
    - command: id -un
- name: as root login
  play: {become: false, vars: {ansible_user: root}}
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
    - copy: {src: plain.txt, dest: "{{ d }}/b", mode: "0600"}
    - command: id -un
- name: with password
  play: {become: true, vars: {ansible_user: ops, ansible_become_password: "{{ lookup('file', ops_password_file) }}"}}
  tasks:
    - copy: {content: x, dest: "{{ d }}/a"}
    - command: id -un
    - command: id -un
      become_user: plain
- name: loops
  tasks:
    - copy: {content: "{{ item }}", dest: "{{ d }}/{{ item }}"}
      loop: [a, b, c]
    - copy: {src: "{{ item }}", dest: "{{ d }}/g/"}
      loop: "{{ query('fileglob', 'frag/*') | sort }}"

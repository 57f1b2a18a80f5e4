- name: plain tree
  as: [root, plain, login, direct]
  tasks:
    - copy: {src: tree, dest: "{{ d }}"}
    - copy: {src: tree/, dest: "{{ d }}/new/below"}
- name: modes of a tree
  as: [root, plain, login, direct]
  tasks:
    - copy: {src: tree, dest: "{{ d }}/a", mode: preserve}
    - copy: {src: tree, dest: "{{ d }}/b", mode: "0600", directory_mode: "0711"}
    - copy: {src: tree, dest: "{{ d }}/c", mode: "u+x,g-r,o=", directory_mode: preserve}
- name: links of a tree
  as: [root, plain, login, direct]
  prep: "mkdir into real; ln -s ../real into/sub; ln -s gone into/one.txt; chmod 777 into real"
  tasks:
    - copy: {src: tree/, dest: "{{ d }}/kept", local_follow: false}
    - copy: {src: tree/, dest: "{{ d }}/into"}
    - copy: {src: tree/, dest: "{{ d }}/into", follow: true}
- name: trees meet files
  as: [root, plain, login, direct]
  prep: "mkdir -p t/sub; echo older > t/one.txt; echo f > t/sub/two.txt; echo f > notdir; chmod -R a+rwX ."
  tasks:
    - copy: {src: tree/, dest: "{{ d }}/t", backup: true}
    - copy: {src: tree/, dest: "{{ d }}/t", force: false}
    - copy: {src: single/, dest: "{{ d }}/notdir"}
    - copy: {src: single/, dest: "{{ d }}/notdir/below"}
- name: owners of a tree
  as: [root, plain, login, direct]
  tasks:
    - copy: {src: tree, dest: "{{ d }}/a", owner: svc, group: shared}
    - copy: {src: single, dest: "{{ d }}/b", group: nosuch}
- name: trees of the host
  as: [root, plain, login, direct]
  prep: "mkdir -p s/sub/deep; echo a > s/a; echo b > s/sub/b; ln -s a s/l; ln -s sub s/dl; chmod 640 s/a; chmod -R a+rX s"
  tasks:
    - copy: {src: "{{ d }}/s", dest: "{{ d }}/one", remote_src: true}
    - copy: {src: "{{ d }}/s/", dest: "{{ d }}/two", remote_src: true, mode: preserve}
    - copy: {src: "{{ d }}/s/", dest: "{{ d }}/three", remote_src: true, local_follow: false, directory_mode: "0750"}
- name: one file
  as: [root, plain, login, direct]
  prep: "ln -s there link; echo x > there; chmod 666 there; mkdir dir; chmod 777 dir"
  tasks:
    - copy: {src: plain.txt, dest: "{{ d }}/dir"}
    - copy: {src: plain.txt, dest: "{{ d }}/link", follow: true, backup: true}
    - copy: {src: plain.txt, dest: "{{ d }}/link", follow: false}
    - copy: {src: arch.tar, dest: "{{ d }}/sum", checksum: nonsense}
    - copy: {src: arch.tar, dest: "{{ d }}/tar"}
      diff: false
    - copy: {content: "{{ {'a': [1, none]} }}", dest: "{{ d }}/json", mode: "g+w"}
- name: vaulted
  as: [root, plain, login, direct]
  passes: [first, second]
  tasks:
    - copy: {src: vaulted.txt, dest: "{{ d }}/v"}
      diff: false
    - copy: {src: vaulted.txt, dest: "{{ d }}/raw", decrypt: false}
      diff: false
    - template: {src: ../files/vaulted.txt, dest: "{{ d }}/t"}
      diff: false
    - script: {cmd: vaulted.txt, executable: cat}
    - unarchive: {src: vaulted.txt, dest: "{{ d }}"}
      no_log: true
- name: assemble
  as: [root, plain, login, direct]
  prep: "mkdir f; printf a > f/1; printf 'b\\n' > f/2; printf c > f/.h; chmod -R a+rX f"
  tasks:
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/a", delimiter: '#\n', regexp: "-[ab]$"}
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/b", ignore_hidden: true, delimiter: "---", mode: "0600"}
    - assemble: {src: "{{ d }}/f", dest: "{{ d }}/b", backup: true, validate: "grep -q b %s"}
    - assemble: {src: frag, remote_src: false, dest: "{{ d }}/c", validate: "grep -q zz %s"}
- name: templates
  as: [root, plain, login, direct]
  play: {vars: {name: "caf\u00e9", items_: [1, two]}}
  tasks:
    - template: {src: simple.j2, dest: "{{ d }}/{{ item }}", output_encoding: "{{ item }}"}
      loop: [utf-8, latin-1, utf-16, utf-8-sig, cp1252, koi8-r]
    - template: {src: delims.j2, dest: "{{ d }}/d", variable_start_string: "[[", variable_end_string: "]]", block_start_string: "[%", block_end_string: "%]", comment_start_string: "[#", comment_end_string: "#]", newline_sequence: '\r\n'}
    - template: {src: header.j2, dest: "{{ d }}/h", lstrip_blocks: true, trim_blocks: false}
    - template: {src: inc.j2, dest: "{{ d }}/i", mode: preserve}
    - template: {src: macros.j2, dest: "{{ d }}/m", backup: true}
    - template: {src: undef.j2, dest: "{{ d }}/u"}
    - template: {src: syntax.j2, dest: "{{ d }}/s"}
- name: fetched
  as: [root, plain, login, direct]
  passes: [check, first, second]
  prep: "echo one > one; echo two > two; ln -s one link; head -c 3000000 /dev/zero > zeros; mkdir dir; chmod a+r *"
  tasks:
    - fetch: {src: "{{ d }}/{{ item }}", dest: "{{ playbook_dir }}/brought"}
      loop: [one, two, link, zeros]
    - fetch: {src: "{{ d }}/one", dest: "{{ playbook_dir }}/brought/as", flat: true}
    - fetch: {src: "{{ d }}/two", dest: "{{ playbook_dir }}/brought/flat/", flat: true, validate_checksum: false}
    - fetch: {src: "{{ d }}/dir", dest: "{{ playbook_dir }}/brought"}
    - fetch: {src: "{{ d }}/{{ item }}", dest: "{{ playbook_dir }}/brought", fail_on_missing: false}
      loop: [none, dir]
- name: slurped
  as: [root, plain, login, direct]
  passes: [first]
  prep: "head -c 60000 /dev/zero > zeros; echo x > x; mkdir dir"
  tasks:
    - slurp: {src: "{{ d }}/zeros"}
    - slurp: {src: "{{ d }}/{{ item }}"}
      loop: [x, dir, none]

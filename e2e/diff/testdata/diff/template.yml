- name: basic
  play: {vars: {name: n, items_: [1, two]}}
  tasks:
    - template: {src: simple.j2, dest: "{{ d }}/a"}
    - template: {src: simple.j2, dest: "{{ d }}/", mode: "0600", owner: plain, group: shared}
    - template: {src: nonl.j2, dest: "{{ d }}/n"}
    - template: {src: inc.j2, dest: "{{ d }}/i"}
    - template: {src: meta.j2, dest: "{{ d }}/m"}
    - template: {src: header.j2, dest: "{{ d }}/h"}
    - template: {src: undef.j2, dest: "{{ d }}/u"}
    - template: {src: syntax.j2, dest: "{{ d }}/u"}
    - template: {src: nosuch.j2, dest: "{{ d }}/u"}
    - template: {dest: "{{ d }}/u"}
    - template: {src: simple.j2}
- name: options
  play: {vars: {name: n, items_: [1, two]}}
  tasks:
    - template: {src: delims.j2, dest: "{{ d }}/a", variable_start_string: "[[", variable_end_string: "]]", block_start_string: "[%", block_end_string: "%]", comment_start_string: "[#", comment_end_string: "#]"}
    - template: {src: simple.j2, dest: "{{ d }}/crlf", newline_sequence: "\r\n"}
    - template: {src: simple.j2, dest: "{{ d }}/cr", newline_sequence: "\r"}
    - template: {src: simple.j2, dest: "{{ d }}/x", newline_sequence: "z"}
    - template: {src: simple.j2, dest: "{{ d }}/latin", output_encoding: iso-8859-1}
    - template: {src: simple.j2, dest: "{{ d }}/utf16", output_encoding: utf-16-le}
    - template: {src: simple.j2, dest: "{{ d }}/enc", output_encoding: nonsense}
    - template: {src: simple.j2, dest: "{{ d }}/ascii", output_encoding: ascii}
    - template: {src: simple.j2, dest: "{{ d }}/trim", trim_blocks: false}
    - template: {src: simple.j2, dest: "{{ d }}/lstrip", lstrip_blocks: true}
    - template: {src: simple.j2, dest: "{{ d }}/v", validate: "grep -q name %s"}
    - template: {src: simple.j2, dest: "{{ d }}/v2", validate: "grep nomatch %s"}
    - template: {src: simple.j2, dest: "{{ d }}/p", mode: preserve}
    - template: {src: simple.j2, dest: "{{ d }}/state", state: x}
    - template: {src: nonl.j2, dest: "{{ d }}/bk", backup: true}
    - template: {src: simple.j2, dest: "{{ d }}/bk", backup: true, force: false}
    - template: {src: simple.j2, dest: "{{ d }}/nodir/x/y"}
    - template: {src: nonl.j2, dest: "{{ d }}/link", follow: true}
- name: onto links
  play: {vars: {name: n, items_: [1, two]}}
  prep: "echo t > target; ln -s target l1; ln -s target l2; mkdir dir"
  tasks:
    - template: {src: nonl.j2, dest: "{{ d }}/l1"}
    - template: {src: nonl.j2, dest: "{{ d }}/l2", follow: true}
    - template: {src: nonl.j2, dest: "{{ d }}/dir"}
    - template: {src: nonl.j2, dest: "{{ d }}/{{ item }}"}
      loop: [x, y]
    - template: src=nonl.j2 dest={{ d }}/kv mode=u=rw,go=
- name: as plain
  play: {become_user: plain, vars: {name: n, items_: [1, two]}}
  tasks:
    - template: {src: nonl.j2, dest: "{{ d }}/a"}
    - template: {src: nonl.j2, dest: "/etc/x"}

- name: lineinfile basics
  prep: "printf 'a=1\\nb=2\\n# c\\nb=3\\n' > f; printf 'no newline' > n; : > e; printf 'x\\r\\ny\\r\\n' > crlf; mkdir dir"
  tasks:
    - lineinfile: {path: "{{ d }}/f", line: "a=1"}
    - lineinfile: {path: "{{ d }}/f", line: "new"}
    - lineinfile: {path: "{{ d }}/f", regexp: "^b=", line: "b=9"}
    - lineinfile: {path: "{{ d }}/f", regexp: "^b=", line: "b=8", firstmatch: true}
    - lineinfile: {path: "{{ d }}/f", regexp: "^zz", line: "zz", insertafter: "^a"}
    - lineinfile: {path: "{{ d }}/f", regexp: "^yy", line: "yy", insertbefore: "^b"}
    - lineinfile: {path: "{{ d }}/f", line: "first", insertbefore: BOF}
    - lineinfile: {path: "{{ d }}/f", line: "last", insertafter: EOF}
    - lineinfile: {path: "{{ d }}/f", line: "after", insertafter: "nomatch"}
    - lineinfile: {path: "{{ d }}/f", line: "before", insertbefore: "nomatch"}
    - lineinfile: {path: "{{ d }}/f", line: "fm", insertafter: "b", firstmatch: true}
    - lineinfile: {path: "{{ d }}/f", regexp: "^(a)=(.*)$", line: '\1=[\2]', backrefs: true}
    - lineinfile: {path: "{{ d }}/f", regexp: "^none(x)", line: '\1', backrefs: true}
    - lineinfile: {path: "{{ d }}/f", regexp: "^(?P<k>b)=", line: '\g<k>=named', backrefs: true}
    - lineinfile: {path: "{{ d }}/f", regexp: "^b", state: absent}
    - lineinfile: {path: "{{ d }}/f", line: "last", state: absent}
    - lineinfile: {path: "{{ d }}/f", regexp: "^none", state: absent}
    - lineinfile: {path: "{{ d }}/f", search_string: "# c", line: "# found"}
    - lineinfile: {path: "{{ d }}/f", search_string: "found", state: absent}
    - lineinfile: {path: "{{ d }}/n", line: "more"}
    - lineinfile: {path: "{{ d }}/e", line: "in empty"}
    - lineinfile: {path: "{{ d }}/crlf", regexp: "^x", line: "z"}
    - lineinfile: {path: "{{ d }}/dir", line: "z"}
    - lineinfile: {path: "{{ d }}/none", line: "z"}
    - lineinfile: {path: "{{ d }}/none/none", line: "z", create: true}
    - lineinfile: {path: "{{ d }}/created", line: "z", create: true, mode: "0600", owner: plain}
    - lineinfile: {path: "{{ d }}/none", line: "z", state: absent}
- name: lineinfile options
  prep: "printf 'a=1\\nb=2\\n' > f; ln -s f l"
  tasks:
    - lineinfile: {path: "{{ d }}/f", line: "backup", backup: true}
    - lineinfile: {path: "{{ d }}/f", line: "bad", validate: "grep -v bad %s"}
    - lineinfile: {path: "{{ d }}/f", line: "bad", validate: "sh -c 'exit 3' %s"}
    - lineinfile: {path: "{{ d }}/f", line: "bad", validate: "true"}
    - lineinfile: {path: "{{ d }}/l", line: "through link"}
    - lineinfile: {path: "{{ d }}/f", line: "x", regexp: "("}
    - lineinfile: {path: "{{ d }}/f", line: "x", regexp: ""}
    - lineinfile: {path: "{{ d }}/f", regexp: "x"}
    - lineinfile: {path: "{{ d }}/f", backrefs: true, line: x}
    - lineinfile: {path: "{{ d }}/f", line: x, insertafter: a, insertbefore: b}
    - lineinfile: {path: "{{ d }}/f", line: x, regexp: a, search_string: b}
    - lineinfile: {path: "{{ d }}/f", state: absent}
    - lineinfile: {line: x}
    - lineinfile: {path: "{{ d }}/f", line: "caf\u00e9", mode: "u=rw,go="}
    - lineinfile: {path: "{{ d }}/f", line: "multi\nline"}
    - lineinfile: {path: "{{ d }}/f", regexp: "(?<=a)=1", line: "look"}
    - lineinfile: {path: "{{ d }}/f", regexp: '\bb\b', line: "word"}
    - lineinfile: {path: "{{ d }}/f", regexp: "^X", line: "  indented  "}
    - lineinfile: {dest: "{{ d }}/f", line: "dest alias", mode: "0644"}
    - lineinfile: path={{ d }}/f line="k v" regexp=^k
- name: lineinfile as plain
  play: {become_user: plain}
  prep: "echo a > f; echo b > g; chmod 600 g"
  tasks:
    - lineinfile: {path: "{{ d }}/f", line: x}
    - lineinfile: {path: "{{ d }}/g", line: x}
- name: blockinfile
  prep: "printf 'a\\nb\\nc\\n' > f; printf 'nonl' > n"
  tasks:
    - blockinfile: {path: "{{ d }}/f", block: "x\ny"}
    - blockinfile: {path: "{{ d }}/f", block: "x\nz\n"}
    - blockinfile: {path: "{{ d }}/f", block: "x\nz\n"}
    - blockinfile: {path: "{{ d }}/f", block: "m", marker: "<!-- {mark} M -->", insertafter: "^a"}
    - blockinfile: {path: "{{ d }}/f", block: "p", marker: "# {mark} P", insertbefore: "^b", prepend_newline: true, append_newline: true}
    - blockinfile: {path: "{{ d }}/f", block: "bof", marker: "# {mark} B", insertbefore: BOF}
    - blockinfile: {path: "{{ d }}/f", block: "e", marker: "# {mark} E", marker_begin: S, marker_end: T}
    - blockinfile: {path: "{{ d }}/f", block: "", marker: "# {mark} P"}
    - blockinfile: {path: "{{ d }}/f", state: absent}
    - blockinfile: {path: "{{ d }}/f", block: "nomark", marker: "plain"}
    - blockinfile: {path: "{{ d }}/n", block: "x", backup: true}
    - blockinfile: {path: "{{ d }}/none", block: "x"}
    - blockinfile: {path: "{{ d }}/new", block: "x", create: true, mode: "0600", owner: plain}
    - blockinfile: {path: "{{ d }}/f", block: "v", validate: "grep nothing %s"}
- name: replace
  prep: "printf 'aaa\\nbbb\\nSTART\\naaa\\nEND\\naaa\\n' > f; printf 'caf\\351' > l"
  tasks:
    - replace: {path: "{{ d }}/f", regexp: "bbb", replace: "BBB"}
    - replace: {path: "{{ d }}/f", regexp: "bbb", replace: "BBB"}
    - replace: {path: "{{ d }}/f", regexp: "^a(a)a$", replace: '<\1>', after: START, before: END}
    - replace: {path: "{{ d }}/f", regexp: "aaa", replace: "x", after: START}
    - replace: {path: "{{ d }}/f", regexp: "aaa", before: START}
    - replace: {path: "{{ d }}/f", regexp: "zzz", after: NOPE}
    - replace: {path: "{{ d }}/f", regexp: "(", replace: x}
    - replace: {path: "{{ d }}/none", regexp: "a"}
    - replace: {path: "{{ d }}/f", regexp: "BBB", replace: "q", backup: true, validate: "grep q %s"}
    - replace: {path: "{{ d }}/l", regexp: "caf.", replace: "x", encoding: latin-1}
    - replace: {path: "{{ d }}/l", regexp: "x", replace: "y", mode: "0600"}
- name: assemble
  prep: "mkdir frag; echo 1 > frag/1; echo 2 > frag/2; echo 3 > frag/x3"
  tasks:
    - assemble: {src: frag, dest: "{{ d }}/a", remote_src: false}
    - assemble: {src: frag, dest: "{{ d }}/b", remote_src: false, delimiter: "###\n", regexp: "^\\d+-[ab]$", ignore_hidden: true}
    - assemble: {src: "{{ d }}/frag", dest: "{{ d }}/c"}
    - assemble: {src: "{{ d }}/frag", dest: "{{ d }}/c", regexp: "^x", mode: "0600", backup: true}
    - assemble: {src: "{{ d }}/frag", dest: "{{ d }}/e", delimiter: '---\n', validate: "grep -q 1 %s"}
    - assemble: {src: "{{ d }}/frag", dest: "{{ d }}/e2", validate: "grep -q zz %s"}
    - assemble: {src: nofrag, dest: "{{ d }}/x", remote_src: false}
    - assemble: {src: "{{ d }}/none", dest: "{{ d }}/x"}
    - assemble: {src: frag/10-a, dest: "{{ d }}/x", remote_src: false}
    - assemble: {src: frag, dest: "{{ d }}/f", remote_src: false, regexp: "("}
    - assemble: {dest: x}
- name: tempfile
  passes: [check, first]
  state: "rm -rf /srv/diff/edit/tempfile/*; true"
  tasks:
    - tempfile: {state: file, path: "{{ d }}", prefix: aa, suffix: .bb}
      register: r
      no_log: true
      failed_when: false
    - debug: {msg: "{{ (r.path | default('none')) is search('aa.{8}[.]bb$') }} {{ r.mode | default('') }}"}
    - file: {path: "{{ r.path }}", state: absent}
      when: r.path is defined and r.path
    - tempfile: {state: nonsense}
    - tempfile: {path: /nonexistent/x}

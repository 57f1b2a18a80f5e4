- name: stat
  prep: "echo a > a; touch -d 2024-01-02 a; mkdir dir; ln -s a l; ln -s none b; mkfifo p; printf '#!/bin/sh\\n' > x; chmod 4755 x; : > empty; head -c 100 /dev/zero > bin"
  passes: [first]
  tasks:
    - stat: {path: "{{ d }}/a"}
    - stat: {path: "{{ d }}/a", get_checksum: false, get_mime: false, get_attributes: false}
    - stat: {path: "{{ d }}/a", checksum_algorithm: sha256}
    - stat: {path: "{{ d }}/a", checksum_algorithm: md5}
    - stat: {path: "{{ d }}/a", checksum_algorithm: nonsense}
    - stat: {path: "{{ d }}/dir", get_attributes: false}
    - stat: {path: "{{ d }}/l"}
    - stat: {path: "{{ d }}/l", follow: true}
    - stat: {path: "{{ d }}/b"}
    - stat: {path: "{{ d }}/b", follow: true}
    - stat: {path: "{{ d }}/p"}
    - stat: {path: "{{ d }}/x"}
    - stat: {path: "{{ d }}/empty"}
    - stat: {path: "{{ d }}/bin"}
    - stat: {path: "{{ d }}/none"}
    - stat: {path: "{{ d }}/a/under"}
    - stat: {path: /dev/null}
    - stat: {path: /proc/self/status, get_checksum: false}
    - stat: {path: "~"}
    - stat: {}
    - stat: {path: "{{ d }}/a", get_md5: true}
- name: stat as plain
  prep: "mkdir -m 700 secret; echo x > secret/f; echo y > u; chmod 600 u"
  passes: [first]
  play: {become_user: plain}
  tasks:
    - stat: {path: "{{ d }}/secret/f"}
    - stat: {path: "{{ d }}/u"}
    - stat: {path: "{{ d }}/secret"}
    - slurp: {src: "{{ d }}/u"}
    - fetch: {src: "{{ d }}/u", dest: fetched/}
    - find: {paths: "{{ d }}", recurse: true}
- name: slurp
  prep: "echo a > a; printf 'caf\\351' > bin; mkdir dir; ln -s a l; : > empty"
  passes: [check, first]
  tasks:
    - slurp: {src: "{{ d }}/a"}
    - slurp: {src: "{{ d }}/bin"}
    - slurp: {path: "{{ d }}/l"}
    - slurp: {src: "{{ d }}/empty"}
    - slurp: {src: "{{ d }}/none"}
    - slurp: {src: "{{ d }}/dir"}
    - slurp: {}
    - slurp: {src: /proc/sys/kernel/ostype}
- name: fetch
  prep: "echo a > a; mkdir dir; ln -s a l; : > empty; head -c 3000000 /dev/zero > big"
  tasks:
    - fetch: {src: "{{ d }}/a", dest: fetched}
    - fetch: {src: "{{ d }}/a", dest: fetched/}
    - fetch: {src: "{{ d }}/a", dest: fetched/flat/, flat: true}
    - fetch: {src: "{{ d }}/a", dest: fetched/flat/named, flat: true}
    - fetch: {src: "{{ d }}/l", dest: fetched/, flat: true}
    - fetch: {src: "{{ d }}/empty", dest: fetched/}
    - fetch: {src: "{{ d }}/big", dest: fetched/}
    - fetch: {src: "{{ d }}/none", dest: fetched/}
    - fetch: {src: "{{ d }}/none", dest: fetched/, fail_on_missing: false}
    - fetch: {src: "{{ d }}/dir", dest: fetched/}
    - fetch: {src: "{{ d }}/dir", dest: fetched/, fail_on_missing: false}
    - fetch: {src: "{{ d }}/a", dest: fetched/, validate_checksum: false}
    - fetch: {src: "{{ d }}/a"}
    - fetch: {dest: x}
    - fetch: {src: "{{ d }}/a", dest: fetched/x, bad: 1}
    - fetch: src={{ d }}/a dest=fetched/kv flat=yes
- name: find
  prep: "mkdir -p r/s/t r/.h; for i in a.log b.log c.txt s/d.log s/t/e.cfg .h/f.log .dot; do echo hello $i > r/$i; touch -d 2024-01-02 r/$i; done; head -c 5000 /dev/zero > r/big; ln -s a.log r/l; chmod 600 r/c.txt"
  passes: [first]
  tasks:
    - find: {paths: "{{ d }}/r"}
    - find: {paths: "{{ d }}/r", patterns: "*.log"}
    - find: {paths: "{{ d }}/r", patterns: "*.log,*.txt", recurse: true}
    - find: {paths: "{{ d }}/r", patterns: ["*.log"], excludes: ["b*"], recurse: true, hidden: true}
    - find: {paths: "{{ d }}/r", patterns: '^[ab]\.log$', use_regex: true}
    - find: {paths: "{{ d }}/r", file_type: directory, recurse: true}
    - find: {paths: "{{ d }}/r", file_type: any, recurse: true, hidden: true}
    - find: {paths: "{{ d }}/r", file_type: link}
    - find: {paths: "{{ d }}/r", recurse: true, depth: 2}
    - find: {paths: "{{ d }}/r", size: 1k}
    - find: {paths: "{{ d }}/r", size: -1k, recurse: true}
    - find: {paths: "{{ d }}/r", age: 1d, recurse: true}
    - find: {paths: "{{ d }}/r", age: -1h, age_stamp: ctime}
    - find: {paths: "{{ d }}/r", contains: ".*a.log", recurse: true}
    - find: {paths: "{{ d }}/r", contains: "hello", read_whole_file: true, limit: 1}
    - find: {paths: "{{ d }}/r", get_checksum: true, checksum_algorithm: sha256, patterns: "*.txt"}
    - find: {paths: ["{{ d }}/none", "{{ d }}/r/s"]}
    - find: {paths: "{{ d }}/none"}
    - find: {paths: "{{ d }}/r/a.log"}
    - find: {paths: "{{ d }}/r", mode: "0600"}
    - find: {paths: "{{ d }}/r", mode: "u=r", exact_mode: false}
    - find: {paths: "{{ d }}/r", follow: true, recurse: true, exclude_hidden: true}
    - find: {paths: "{{ d }}/r", age: nonsense}
    - find: {}

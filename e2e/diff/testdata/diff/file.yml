- name: states
  tasks:
    - file: {path: "{{ d }}/none"}
    - file: {path: "{{ d }}/none", state: file}
    - file: {path: "{{ d }}/dir", state: directory}
    - file: {path: "{{ d }}/dir"}
    - file: {path: "{{ d }}/a/b/c", state: directory, mode: "0750", owner: plain}
    - file: {path: "{{ d }}/t", state: touch}
    - file: {path: "{{ d }}/t", state: touch, mode: "0600"}
    - file: {path: "{{ d }}/t", state: touch, modification_time: preserve, access_time: preserve}
    - file: {path: "{{ d }}/t", state: touch, modification_time: "202001020304.05", access_time: now}
    - file: {path: "{{ d }}/t", state: touch, modification_time: "2020", access_time: now}
    - file: {path: "{{ d }}/t", state: touch, modification_time: "2020-01-02", modification_time_format: "%Y-%m-%d"}
    - file: {path: "{{ d }}/t", state: directory}
    - file: {path: "{{ d }}/t/sub", state: directory}
    - file: {path: "{{ d }}/t/sub", state: touch}
    - file: {path: "{{ d }}/t", state: absent}
    - file: {path: "{{ d }}/t", state: absent}
    - file: {path: "{{ d }}/a", state: absent}
    - file: {path: "{{ d }}/nodir/t", state: touch}
    - file: {path: "{{ d }}/dir", state: touch}
    - file: {path: "{{ d }}/dir", state: nonsense}
    - file: {state: directory}
    - file: path={{ d }}/kv state=directory mode=01777
- name: links
  prep: "echo a > a; mkdir dir; echo x > dir/x; ln -s a old"
  tasks:
    - file: {path: "{{ d }}/l", src: a, state: link}
    - file: {path: "{{ d }}/l", src: "{{ d }}/a", state: link}
    - file: {path: "{{ d }}/broken", src: nowhere, state: link}
    - file: {path: "{{ d }}/broken", src: nowhere, state: link, force: true}
    - file: {path: "{{ d }}/dl", src: dir, state: link}
    - file: {path: "{{ d }}/dir", src: a, state: link}
    - file: {path: "{{ d }}/dir", src: a, state: link, force: true}
    - file: {path: "{{ d }}/a", src: dir, state: link}
    - file: {path: "{{ d }}/l", state: link}
    - file: {path: "{{ d }}/nolink", state: link}
    - file: {path: "{{ d }}/l", mode: "0600"}
    - file: {path: "{{ d }}/l", mode: "0640", follow: false}
    - file: {path: "{{ d }}/old", src: b, state: link, follow: false}
    - file: {path: "{{ d }}/old", state: absent}
    - file: {path: "{{ d }}/lo", src: a, state: link, owner: plain, mode: "0600"}
    - file: {path: "{{ d }}/lof", src: a, state: link, owner: plain, follow: false}
    - file: {path: "{{ d }}/dl", state: directory}
    - file: {path: "{{ d }}/broken", state: directory}
    - file: {path: "{{ d }}/l", state: file}
    - file: {path: "{{ d }}/", src: a, state: link}
- name: hard
  prep: "echo a > a; echo b > b; mkdir dir"
  tasks:
    - file: {path: "{{ d }}/h", src: "{{ d }}/a", state: hard}
    - file: {path: "{{ d }}/h", src: "{{ d }}/a", state: hard}
    - file: {path: "{{ d }}/b", src: "{{ d }}/a", state: hard}
    - file: {path: "{{ d }}/b", src: "{{ d }}/a", state: hard, force: true}
    - file: {path: "{{ d }}/h2", src: "{{ d }}/none", state: hard}
    - file: {path: "{{ d }}/dir", src: "{{ d }}/a", state: hard}
    - file: {path: "{{ d }}/h3", src: a, state: hard}
    - file: {path: "{{ d }}/h3", state: hard}
    - file: {path: "{{ d }}/h", state: file, mode: "0600"}
- name: recurse
  prep: "mkdir -p r/s/t; echo 1 > r/1; echo 2 > r/s/2; ln -s 1 r/l; ln -s /etc/hostname r/out; chmod 755 r/1"
  tasks:
    - file: {path: "{{ d }}/r", state: directory, recurse: true, mode: "u=rwX,g=rX,o="}
    - file: {path: "{{ d }}/r", state: directory, recurse: true, mode: "u=rwX,g=rX,o="}
    - file: {path: "{{ d }}/r", state: directory, recurse: true, owner: plain, group: shared, follow: false}
    - file: {path: "{{ d }}/r", state: directory, recurse: true, mode: "0700", follow: false}
    - file: {path: "{{ d }}/r", state: file, recurse: true}
    - file: {path: "{{ d }}/r/1", state: directory, recurse: true}
    - file: {path: "{{ d }}/new/x", state: directory, recurse: true, owner: plain}
- name: modes
  prep: "echo a > a; chmod 644 a; mkdir x"
  tasks:
    - file: {path: "{{ d }}/a", mode: "u+x"}
    - file: {path: "{{ d }}/a", mode: "u+x"}
    - file: {path: "{{ d }}/a", mode: "a-w,o=g"}
    - file: {path: "{{ d }}/a", mode: "=rw"}
    - file: {path: "{{ d }}/a", mode: "u=rwxs,g=s,o=t"}
    - file: {path: "{{ d }}/a", mode: "o=xX"}
    - file: {path: "{{ d }}/a", mode: "ug+q"}
    - file: {path: "{{ d }}/a", mode: ""}
    - file: {path: "{{ d }}/a", mode: "999"}
    - file: {path: "{{ d }}/a", mode: 0600}
    - file: {path: "{{ d }}/a", mode: "0o640"}
    - file: {path: "{{ d }}/a", mode: 1.5}
    - file: {path: "{{ d }}/x", mode: "g+s"}
    - file: {path: "{{ d }}/x", mode: "0755"}
    - file: {path: "{{ d }}/a", owner: plain}
    - file: {path: "{{ d }}/a", owner: 0, group: "0"}
    - file: {path: "{{ d }}/a", owner: nosuch}
    - file: {path: "{{ d }}/a", group: nosuch}
    - file: {path: "{{ d }}/a", owner: 12345, group: 23456}
    - file: {path: "{{ d }}/a", attributes: "+i"}
    - file: {path: "{{ d }}/a", selevel: s0}
- name: as deploy
  play: {become: false}
  tasks:
    - file: {path: "{{ d }}/a", state: directory}
    - file: {path: /root/x, state: touch}
    - file: {path: /root/x, state: absent}
    - file: {path: /etc/hostname, mode: "0777"}
    - file: {path: /etc/hostname, owner: deploy}
    - file: {path: /etc/newdir, state: directory}
    - file: {path: "~/somefile", state: touch}
    - file: {path: "$HOME/somefile", state: absent}
    - file: {path: /etc/hostname, state: absent}
- name: loop
  tasks:
    - file: {path: "{{ d }}/{{ item.p }}", state: "{{ item.s }}", mode: "{{ item.m | default(omit) }}"}
      loop:
        - {p: a, s: directory, m: "0700"}
        - {p: a/b, s: touch}
        - {p: z, s: file}
        - {p: a, s: absent}

- name: local
  tasks:
    - unarchive: {src: arch.tar.gz, dest: "{{ d }}"}
    - unarchive: {src: arch.tar.gz, dest: "{{ d }}"}
    - unarchive: {src: arch.tar, dest: "{{ d }}/none"}
    - file: {path: "{{ d }}/{{ item }}", state: directory}
      loop: [t, x, z, o, l, e, s]
      check_mode: false
    - unarchive: {src: arch.tar, dest: "{{ d }}/t", list_files: true}
    - unarchive: {src: arch.tar.xz, dest: "{{ d }}/x", owner: plain, group: shared, mode: "u=rwX,go="}
    - unarchive: {src: arch.zip, dest: "{{ d }}/z"}
    - unarchive: {src: arch.zip, dest: "{{ d }}/z", list_files: true}
    - unarchive: {src: arch.tar, dest: "{{ d }}/o", creates: "{{ d }}/t"}
    - unarchive: {src: arch.tar, dest: "{{ d }}/o", creates: "{{ d }}/o/a.txt"}
    - unarchive: {src: arch.tar, dest: "{{ d }}/e", exclude: [d]}
    - unarchive: {src: arch.tar, dest: "{{ d }}/s", extra_opts: ["--strip-components=1"]}
    - unarchive: {src: arch.tar, dest: "{{ d }}/l", include: [a.txt], keep_newer: true}
    - unarchive: {src: nosuch.tar, dest: "{{ d }}"}
    - unarchive: {src: plain.txt, dest: "{{ d }}"}
    - unarchive: {dest: "{{ d }}"}
    - unarchive: {src: arch.tar}
- name: remote
  prep: "mkdir in; cd in; echo 1 > 1; mkdir s; echo 2 > s/2; tar --mtime=2024-01-01 --sort=name -c . | gzip -n > ../a.tgz; cd ..; mkdir o1 o2 o3"
  tasks:
    - unarchive: {src: "{{ d }}/a.tgz", dest: "{{ d }}/o1", remote_src: true}
    - unarchive: {src: "{{ d }}/none.tgz", dest: "{{ d }}/o1", remote_src: true}
    - unarchive: {src: "http://127.0.0.1:8099/none.tgz", dest: "{{ d }}/o1", remote_src: true}
    - unarchive: {src: "{{ d }}/a.tgz", dest: "{{ d }}/o2", copy: false, owner: plain}
    - unarchive: {src: "{{ d }}/a.tgz", dest: "{{ d }}/a.tgz", remote_src: true}
- name: as plain
  play: {become_user: plain}
  tasks:
    - unarchive: {src: arch.tar.gz, dest: "{{ d }}"}
    - unarchive: {src: arch.zip, dest: "{{ d }}"}
- name: git
  tasks:
    - git: {repo: /srv/repo, dest: "{{ d }}/g"}
    - git: {repo: /srv/repo, dest: "{{ d }}/g", version: v1}
    - git: {repo: /srv/repo, dest: "{{ d }}/g", version: side}
    - git: {repo: /srv/repo, dest: "{{ d }}/none", version: nosuch}
    - git: {repo: /srv/norepo, dest: "{{ d }}/none"}
    - git: {repo: /srv/repo, dest: "{{ d }}/bare", bare: true}
    - git: {repo: /srv/repo, clone: false, dest: "{{ d }}/nc"}
    - git: {repo: /srv/repo, dest: "{{ d }}/g", update: false}
  state: "rm -rf /srv/diff/archive/git/*/.git /srv/diff/archive/git/bare"
- name: get_url
  tasks:
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/f"}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/"}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/m", mode: "0600", owner: plain}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/c", checksum: "sha256:2ed7fca1d2ad0d3ae9ee4eaee0b8a1f5fcd0e7c1d1ffd3b2f5a3ddcf0ddc2e30"}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/f", force: true, backup: true}
    - get_url: {url: "http://127.0.0.1:8099/none", dest: "{{ d }}/x"}
    - get_url: {url: "http://127.0.0.1:8099/redirect", dest: "{{ d }}/r"}
    - get_url: {url: "http://127.0.0.1:8099/auth", dest: "{{ d }}/au", url_username: u, url_password: p, force_basic_auth: true}
    - get_url: {url: "http://127.0.0.1:8098/", dest: "{{ d }}/x", timeout: 2}
    - get_url: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/no/dir/f"}
    - get_url: {url: "file:///etc/hostname", dest: "{{ d }}/hn"}
    - get_url: {url: "nonsense", dest: "{{ d }}/hn"}
    - get_url: {dest: "{{ d }}/hn"}
- name: uri
  passes: [check, first]
  tasks:
    - uri: {url: "http://127.0.0.1:8099/data.json", return_content: true}
    - uri: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/f", mode: "0600"}
    - uri: {url: "http://127.0.0.1:8099/none"}
    - uri: {url: "http://127.0.0.1:8099/none", status_code: [404, 200]}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: {a: 1}, body_format: json}
    - uri: {url: "http://127.0.0.1:8099/echo", method: PUT, body: {a: 1, b: x y}, body_format: form-urlencoded, return_content: true}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, src: plain.txt, return_content: true, headers: {X-A: b}}
    - uri: {url: "http://127.0.0.1:8099/redirect", follow_redirects: none, status_code: 302}
    - uri: {url: "http://127.0.0.1:8099/redirect"}
    - uri: {url: "http://127.0.0.1:8099/auth", user: u, password: p}
    - uri: {url: "http://127.0.0.1:8099/auth"}
    - uri: {url: "http://127.0.0.1:8099/500", method: POST}
    - uri: {url: "http://127.0.0.1:8099/cookie"}
    - uri: {url: "http://127.0.0.1:8098/", timeout: 2}
    - uri: {url: "http://127.0.0.1:8099/x", creates: /etc/hostname}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body_format: form-multipart, body: {f: {filename: plain.txt}, t: x}}
    - uri: {}

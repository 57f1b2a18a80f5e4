- name: uri results
  passes: [check, first]
  tasks:
    - uri: {url: "http://127.0.0.1:8099/file.txt"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", return_content: true}
    - uri: {url: "http://127.0.0.1:8099/data.json", return_content: false}
    - uri: {url: "http://127.0.0.1:8099/nosuch"}
    - uri: {url: "http://127.0.0.1:8099/nosuch", status_code: [404, 200]}
    - uri: {url: "http://127.0.0.1:8099/nosuch", status_code: "200,404"}
    - uri: {url: "http://127.0.0.1:8099/500", status_code: 500, return_content: true}
    - uri: {url: "http://127.0.0.1:8099/500"}
    - uri: {url: "http://127.0.0.1:1/"}
    - uri: {url: "nonsense"}
    - uri: {}
    - uri: {url: "http://127.0.0.1:8099/file.txt", unknown: 1}
- name: uri redirects and users
  passes: [first]
  tasks:
    - uri: {url: "http://127.0.0.1:8099/redirect", follow_redirects: none, status_code: 302}
    - uri: {url: "http://127.0.0.1:8099/redirect", follow_redirects: all}
    - uri: {url: "http://127.0.0.1:8099/redirect", follow_redirects: bad}
    - uri: {url: "http://127.0.0.1:8099/redirect", unredirected_headers: [X-A], headers: {X-A: b}}
    - uri: {url: "http://127.0.0.1:8099/auth", url_username: u, url_password: p, return_content: true}
    - uri: {url: "http://127.0.0.1:8099/auth", url_username: u, url_password: wrong}
    - uri: {url: "http://127.0.0.1:8099/auth", user: u, password: p, force_basic_auth: true}
    - uri: {url: "http://127.0.0.1:8099/auth"}
    - uri: {url: "http://127.0.0.1:8099/cookie"}
- name: uri bodies
  passes: [first]
  tasks:
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: {a: 1, b: [x, true]}, body_format: json}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: {a: 1, b: "x y"}, body_format: form-urlencoded}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: [[a, 1], [a, 2]], body_format: form-urlencoded}
    - uri: {url: "http://127.0.0.1:8099/echo", method: PUT, body: "text {{ d }}", body_format: raw}
    - uri: {url: "http://127.0.0.1:8099/echo", method: DELETE}
    - uri: {url: "http://127.0.0.1:8099/echo", method: PATCH, src: plain.txt}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, src: /etc/hostname, remote_src: true}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, src: nosuch.txt}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: text, body_format: form-multipart}
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: {f: {filename: plain.txt}}, body_format: form-multipart}
      no_log: true
    - uri: {url: "http://127.0.0.1:8099/echo", method: POST, body: {f: {filename: nosuch.txt}}, body_format: form-multipart}
    - uri: {url: "http://127.0.0.1:8099/echo", method: head}
    - uri: {url: "http://127.0.0.1:8099/echo", body_format: wrong}
    - uri: {url: "http://127.0.0.1:8099/file.txt", src: plain.txt, body: x}
- name: uri files
  tasks:
    - uri: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/f", owner: plain, group: shared, mode: "0600"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/f", force: true, unsafe_writes: true}
    - uri: {url: "http://127.0.0.1:8099/file.txt", creates: "{{ d }}/f"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", removes: "{{ d }}/nosuch"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", dest: "{{ d }}/none/deep"}
    - uri: {url: "http://127.0.0.1:8099/file.txt", attributes: zz, dest: "{{ d }}/g"}
- name: uri connections
  passes: [first]
  tasks:
    - uri: {url: "http://127.0.0.1:8099/echo", http_agent: mine, headers: {X-B: c}, use_proxy: false, timeout: 5, decompress: false, force_basic_auth: false}
    - uri: {url: "http://127.0.0.1:8099/echo", validate_certs: false, use_netrc: false, use_gssapi: false}
    - uri: {url: "http://127.0.0.1:8099/file.txt", unix_socket: /nonexistent.sock}
    - uri: {url: "https://127.0.0.1:8099/", ca_path: /nonexistent, timeout: 2}
    - uri: {url: "https://127.0.0.1:8099/", client_cert: /nonexistent, client_key: /nonexistent, timeout: 2}
    - uri: {url: "http://127.0.0.1:8099/file.txt", ciphers: [AES128-SHA]}
    - uri: {url: "http://127.0.0.1:8099/file.txt"}
      async: 20
      poll: 1
    - uri: {url: "http://127.0.0.1:8099/file.txt"}
      register: u
      until: u.status == 200
      retries: 1
      delay: 0

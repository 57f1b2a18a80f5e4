#!/bin/sh
# What the roles expect of the PostgreSQL packages, and a mock of Patroni: it accepts any configuration file,
# and its REST API merges each PATCH into a document and returns it.
apt-get install -qq --no-install-recommends acl locales
useradd --system --create-home --home-dir /var/lib/postgresql --shell /bin/bash postgres
install -d -o postgres -g postgres /etc/postgresql/18/main

cat >/usr/local/bin/patroni <<'EOF'
#!/usr/bin/python3
import http.server, json, ssl, sys

def merge(document, patch):
    for key, value in patch.items():
        document[key] = merge(document.get(key) or {}, value) if isinstance(value, dict) else value
    return document

class API(http.server.BaseHTTPRequestHandler):
    config = {}

    def do_PATCH(self):
        body = json.dumps(merge(self.config, json.loads(self.rfile.read(int(self.headers['Content-Length'])))))
        self.send_response(200)
        self.send_header('Content-Type', 'application/json')
        self.end_headers()
        self.wfile.write(body.encode())

if '--validate-config' not in sys.argv:
    server = http.server.ThreadingHTTPServer(('', 8008), API)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain('/etc/tls/server.crt', '/etc/tls/server.key')
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.serve_forever()
EOF
chmod +x /usr/local/bin/patroni

cat >/etc/systemd/system/patroni.service <<'EOF'
[Service]
ExecStart=/usr/local/bin/patroni
ExecStartPost=/bin/sh -c 'until ss -Hltn sport 8008 | grep -q .; do sleep 0.05; done'
ExecReload=/bin/true
[Install]
WantedBy=multi-user.target
EOF

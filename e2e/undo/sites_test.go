package undo

import (
	"strings"
	"time"

	"volant/e2e/harness"
)

// frontSite answers 500 unless port 7000 of BACKEND says "new".
const frontSite = `cat >/opt/front.py <<'E'
import http.server, socket, socketserver
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with socket.create_connection(("BACKEND", 7000)) as backend:
            self.send_response(200 if backend.makefile().read() == "new" else 500)
        self.end_headers()
socketserver.TCPServer(("127.0.0.1", 8080), Handler).serve_forever()
E
printf '[Service]\nExecStart=/usr/bin/python3 /opt/front.py\n' >/etc/systemd/system/front.service
systemctl start front`

const (
	backendUnits = `echo old >/etc/format; cd /etc/systemd/system
printf '[Socket]\nListenStream=0.0.0.0:7000\nAccept=yes\n' >backend.socket
printf '[Service]\nExecStart=/bin/cat /etc/format\nStandardOutput=socket\n' >backend@.service`

	askFront = `bash -c 'exec 3<>/dev/tcp/127.0.0.1/8080; printf "GET / HTTP/1.0\r\n\r\n" >&3; grep -o "200 OK" <&3'`

	formatPlay = `
- hosts: h1,h2
  serial: 1
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/format, content: new}
`
	socketPlay = `
- hosts: h1
  gather_facts: false
  become: true
  tasks:
    - systemd: {name: backend.socket, state: started}
`
)

// undoConsidersOtherHosts has a site of h2 depend on what two runs did on h1.
func undoConsidersOtherHosts(l *harness.Lab) {
	l.MustExec("h1", backendUnits)
	opening := applyPlay(l, socketPlay)
	wantVolant(l, "undo --check "+opening, 0, "EXACT", "may close", "port 0.0.0.0:7000")

	run := applyPlay(l, formatPlay)
	address, _ := l.Exec("h1", "hostname -I")
	l.MustExec("h2", strings.Replace(frontSite, "BACKEND", strings.Fields(address)[0], 1))
	l.Eventually("h2", askFront, "200 OK")

	// h2 is undone first, so its own check passes. The site then gets 24 seconds to recover.
	out, code := l.Run(4*time.Minute, "volant", "undo", run)
	l.Want(out, code, 2, "a web site of h2", "it works again with the run's state", "Hosts: 2 failed.")
	for _, host := range []string{"h1", "h2"} {
		l.MustExec(host, "grep -x new /etc/format")
	}
	l.MustExec("h2", askFront)

	// A client makes the host mixed, which stops a script only with --exact.
	wantVolant(l, "undo --exact "+opening, 2, "left alone: h1", "port 0.0.0.0:7000")
	l.MustExec("h2", askFront)
	wantVolant(l, "undo --limit h1 "+opening, 0, "port 0.0.0.0:7000, whose clients include", "were closed on 1 host")
}

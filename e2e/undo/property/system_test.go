package property

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/hostagent/modules/sandbox"
	"volant/wire"
)

// serviceScript is an init script. The service starts only if the files and the user in its configuration exist.
const serviceScript = `#!/bin/sh
name=${0##*/}
works() {
	test -f /etc/$name/$name.conf || return
	while read -r key value; do
		case $key in file) test -e $value || return;; user) id $value >/dev/null || return;; esac
	done </etc/$name/$name.conf
}
case $1 in
start|restart) echo $name >>/srv/state/starts; works && touch /srv/state/$name;;
stop) rm -f /srv/state/$name;;
status) test -f /srv/state/$name && echo is running || { echo is not running; exit 3; };;
works) works;;
esac
`

// baseSystem has a web service, two users, a time daemon, and a repository with its successor and a database.
const baseSystem = sandbox.AptSystem + `
mkdir -p /srv/repo /srv/state /etc/web /etc/ssl /etc/sudoers.d
build() { # NAME CONTROL POSTINST PURGE
	rm -rf p; mkdir -p p/DEBIAN p/etc/$1
	printf "Package: $1\nVersion: 1\nArchitecture: all\nMaintainer: x\n$2Description: x\n" >p/DEBIAN/control
	echo packaged >p/etc/$1/$1.conf; echo /etc/$1/$1.conf >p/DEBIAN/conffiles
	printf '#!/bin/sh\n%s\n' "$3" >p/DEBIAN/postinst
	printf '#!/bin/sh\ntest $1 != purge || %s\n' "${4:-true}" >p/DEBIAN/postrm
	chmod 755 p/DEBIAN/post*; dpkg-deb -Znone -b p /srv/repo/$1.deb
}
for name in ntp chrony; do build $name 'Provides: time-daemon\nConflicts: time-daemon\n'; done
build dblib
build cache '' 'chmod 640 /etc/cache/cache.conf'
build db 'Depends: dblib\n' 'id db || useradd -r db; install -d -o db /var/lib/db' 'rm -rf /var/lib/db'
(cd /srv/repo; dpkg-scanpackages . >Packages)
echo 'deb [trusted=yes] file:/srv/repo ./' >/etc/apt/sources.list
apt-get update; dpkg -i /srv/repo/ntp.deb
groupadd admins
for name in bob ops; do
	useradd -m -s /bin/sh -G admins -p '$6$salt$hash' $name
	install -d -o $name /home/$name/.ssh; echo "ssh-ed25519 AAAAold $name" >/home/$name/.ssh/authorized_keys
	echo "$name ALL=(ALL) ALL" >/etc/sudoers.d/$name
done
echo 'port 80' >/etc/web/web.conf; echo hello >/etc/motd; touch /srv/state/web /srv/state/starts
cat >/etc/init.d/web <<'END'
` + serviceScript + `END
chmod 755 /etc/init.d/web
`

// roles are the parts of a play.
var roles = map[string]string{
	"site": `
  - copy: {dest: /etc/ssl/site.pem, content: certificate}
  - lineinfile: {path: /etc/web/web.conf, line: file /etc/ssl/site.pem}
    notify: Restart web`,
	"app": `
  - user: {name: app, system: true, create_home: false}
  - file: {path: "{{ item }}", state: directory, owner: app}
    loop: [/etc/app, /srv/app]
  - copy: {dest: /srv/app/v1, content: program}
  - file: {path: /srv/app/current, src: v1, state: link}
  - copy: {dest: /etc/app/app.conf, content: "user app\nfile /srv/app/current\n"}
  - copy: {dest: /etc/init.d/app, src: /etc/init.d/web, remote_src: true, mode: "0755"}
  - sysvinit: {name: app, state: started}`,
	"database": `
  - apt: {name: db}
  - lineinfile: {path: /etc/db/db.conf, line: tuned}`,
	"cache": `
  - file: {path: /etc/cache, state: directory}
  - copy: {dest: /etc/cache/cache.conf, content: "first\n"}
  - apt: {name: cache}`,
	"clock": `
  - apt: {name: chrony}
  - lineinfile: {path: /etc/chrony/chrony.conf, line: server a}`,
	"departure": `
  - user: {name: bob, shell: /usr/sbin/nologin, groups: "", password_lock: true}
  - file: {path: /etc/sudoers.d/bob, state: absent}`,
	"rotation": `
  - lineinfile: {path: /home/ops/.ssh/authorized_keys, line: ssh-ed25519 AAAAnew ops}
  - lineinfile: {path: /home/ops/.ssh/authorized_keys, regexp: AAAAold, state: absent}`,
	"banner": `
  - copy: {dest: /etc/motd, content: "welcome\n"}
  - copy: {dest: /etc/issue.lab, content: "new\n"}`,
}

// roleCauses are those for which a host is left alone even if nothing happens after the role.
var roleCauses = map[string]wire.UndoCause{"clock": wire.CauseIrreversible, "departure": wire.CauseCredential, "rotation": wire.CauseCredential}

const handlers = `
  handlers:
  - name: Restart web
    sysvinit: {name: web, state: restarted, sleep: 0}
`

// event is something that happens between the run of a role and its undo.
type event struct {
	role, script, tasks string         // a script, or the tasks of a later run
	cause               wire.UndoCause // for which the host is then left alone, if any
}

var events = []event{
	{role: "site", script: "echo 'workers 4' >>/etc/web/web.conf", cause: wire.CauseChangedSince},
	{role: "site", tasks: "\n  - copy: {dest: /etc/web/other.conf, content: \"file /etc/ssl/site.pem\\n\"}", cause: wire.CauseDependency},
	{role: "app", script: "echo row >/srv/app/data; chown app /srv/app/data"},
	{role: "app", script: "install -d -o app /var/lib/app; echo row >/var/lib/app/data"},
	{role: "app", script: "echo 'workers 4' >>/etc/app/app.conf", cause: wire.CauseChangedSince},
	{role: "app", cause: wire.CauseChangedSince, tasks: `
  - copy: {dest: /srv/app/v2, content: better}
  - file: {path: /srv/app/current, src: v2, state: link}
  - sysvinit: {name: app, state: restarted, sleep: 0}`},
	{role: "database", script: "echo row >/var/lib/db/table; chown db /var/lib/db/table"},
	{role: "database", script: "echo 'more tuned' >>/etc/db/db.conf", cause: wire.CauseChangedSince},
	{role: "banner", script: "echo mine >>/etc/motd", cause: wire.CauseChangedSince},
}

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "/bin/sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("expected %q to succeed: %v\n%s", script, err, out)
	}
	return string(out)
}

// hostState returns the state of each file, account, package and service, by the kind and name that an undo's report uses.
func hostState(t *testing.T) map[string]string {
	t.Helper()
	state := map[string]string{}
	for root := range strings.FieldsSeq("/etc/web /etc/app /etc/cache /etc/db /etc/dblib /etc/ntp /etc/chrony /etc/ssl/site.pem /etc/motd /etc/issue.lab " +
		"/etc/sudoers.d /etc/init.d/app /srv/app /var/lib/app /var/lib/db /home/bob /home/ops") {
		_ = filepath.Walk(root, func(path string, info fs.FileInfo, err error) error { // most roots may be missing
			if err == nil {
				content, _ := os.Readlink(path)
				if info.Mode().IsRegular() {
					b, _ := os.ReadFile(path)
					content = string(b)
				}
				state["file "+path] = fmt.Sprintf("%s %d %q", info.Mode(), info.Sys().(*syscall.Stat_t).Uid, content)
			}
			return nil
		})
	}
	for line := range strings.Lines(shell(t, `
for u in app db bob ops; do
	! id $u >/dev/null 2>&1 || echo "user $u=$(getent passwd $u) $(id -Gn $u)"
	! getent group $u >/dev/null || echo "group $u=present"
done
for u in bob ops; do echo "password $u=$(grep ^$u: /etc/shadow)"; done
dpkg-query -W -f 'package ${Package}=${db:Status-Status}\n' | grep =installed
for s in web app; do test ! -f /srv/state/$s || echo "unit /etc/init.d/$s=running"; done`)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), "=")
		state[name] = text
	}
	return state
}

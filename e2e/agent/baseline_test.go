package agent

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// baselineTools are shell functions. Each daemon runs a script, which "does" replaces.
const baselineTools = `set -e
cd /etc/systemd/system
unit() {
	name=$1; shift
	printf '%s\n' '[Install]' WantedBy=multi-user.target '[Unit]' StartLimitIntervalSec=0 '[Service]' "$@" >$name.service
	systemctl daemon-reload
}
start() { systemctl -q enable --now "$@"; }
does() { echo "$2" >/etc/$1.sh; }
daemon() { does $1 'exec sleep 1d'; name=$1; shift; unit $name "ExecStart=/bin/sh /etc/$name.sh" "$@"; }
server() { daemon $1; does $1 "exec python3 /etc/serve.py $2"; }
listens() { until ss -Hltn "sport = $1" | grep -q .; do sleep 0.1; done; }
restarted() { until [ "$(systemctl show -P NRestarts $1)" -ge $2 ]; do sleep 0.1; done; }
ended() { while systemctl -q is-active $1; do sleep 0.1; done; }
`

// baselineServer installs a web server that answers with the status in /etc/status.
const baselineServer = `cat >/etc/serve.py <<'END'
import http.server, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status = open("/etc/status").read().strip()
        if status:
            self.send_response(int(status))
            self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
END
echo 200 >/etc/status
`

// baselineCase is a change between the two calls of volant.fleet.baseline.
type baselineCase struct {
	name, setup, change, cleanup string
	options                      string // of the second call
	reboot, unprivileged         bool
	want                         string // a pattern for restarted and the problems
}

// harmlessChanges are made together, since each would take the whole watch.
var harmlessChanges = []baselineCase{
	{name: "restart", setup: "server web 8000; start web; listens 8000", change: "systemctl restart web"},
	{name: "restart of sshd", change: "systemctl restart ssh"},
	{name: "moved port", setup: "server mover 7001; start mover; listens 7001", change: "server mover 7002; systemctl restart mover"},
	{name: "slow start", setup: "server slow 7003; start slow; listens 7003", change: "sed -i '1i sleep 5' /etc/slow.sh; systemctl restart slow"},
	{name: "stopped by a task", setup: "server retired 7004; start retired; listens 7004", change: "systemctl stop retired"},
	{name: "stopped with another", setup: "daemon part '[Unit]' PartOf=retired.service; start part"},
	{
		name:   "exits with an error when it is stopped",
		setup:  `daemon grumpy; does grumpy 'trap "exit 143" TERM; sleep 1d & wait'; start grumpy`,
		change: "systemctl stop grumpy",
	},
	{name: "disabled", setup: "daemon off; start off", change: "systemctl disable --now off"},
	{name: "masked", setup: "daemon hidden; mv hidden.service /lib/systemd/system; start hidden", change: "systemctl mask --now hidden"},
	{name: "removed", setup: "daemon gone; start gone", change: "systemctl stop gone; rm gone.service; systemctl daemon-reload"},
	{name: "displaced", setup: "daemon clock; start clock", change: "daemon rival '[Unit]' Conflicts=clock.service; start rival"},
	{name: "replaced", setup: "server old 7005; start old; listens 7005", change: "systemctl stop old; server new 7005; sed -i '1i sleep 5' /etc/new.sh; start new"},
	{name: "ignored", setup: "daemon flaky; start flaky", change: "systemctl kill -s KILL flaky"},
	{name: "worker", setup: "daemon worker Restart=always; does worker 'sleep 2'; start worker; restarted worker 1"},
	{
		name:   "restarted worker with pauses",
		setup:  "daemon pauser Restart=always RestartSec=3; does pauser 'sleep 1'; start pauser; restarted pauser 1",
		change: "systemctl restart pauser",
	},
	{
		name:   "crashes once while it starts",
		setup:  "daemon waiter Restart=always; start waiter",
		change: "does waiter 'mkdir /run/waited && exit 1; exec sleep 1d'; systemctl restart waiter",
	},
	{name: "failed before", setup: "daemon broken; does broken false; start broken; ended broken"},
	{name: "crashing before", setup: "daemon looper Restart=always RestartSec=1; does looper 'sleep 1; false'; start looper; restarted looper 2"},
	{name: "job that fails", setup: "unit job Type=oneshot ExecStart=/bin/false", change: "! systemctl start job"},
	{name: "job that ends", setup: "daemon batch; does batch 'until [ -e /run/end ]; do sleep 1; done'; systemctl start batch", change: "touch /run/end"},
	{name: "timer", setup: "systemd-run --on-active=1 --on-unit-inactive=2 --timer-property=AccuracySec=1 sleep 2"},
	{
		name:   "idle behind a socket",
		setup:  `printf '[Socket]\nListenStream=/run/lazy\n' >lazy.socket; daemon lazy; systemctl start lazy.socket lazy`,
		change: "systemctl kill lazy",
	},
	{name: "idle behind D-Bus", setup: "systemctl start systemd-hostnamed", change: "systemctl stop systemd-hostnamed"},
	{name: "end of a session", setup: "systemctl start user@1", change: "systemctl stop user@1"},
}

func baselineCases() []baselineCase {
	harmless := baselineCase{name: "harmless changes", options: "stopped: [retired, grumpy.service, unknown], ignore: ['fla*']", want: `True \[\]`}
	for _, c := range harmlessChanges {
		harmless.setup += fmt.Sprintf("# %s\n%s\n", c.name, c.setup)
		harmless.change += fmt.Sprintf("# %s\n%s\n", c.name, c.change)
	}

	const (
		app     = "daemon app; start app"
		looping = "daemon app Restart=always; start app"
		web     = "server app 8080; start app; listens 8080"
		crashed = "crashed|kept crashing"
	)
	release := func(script string) string { return "does app '" + script + "'; systemctl restart app" }
	fails := func(reason string) string {
		return `\w+ \["The service app.service does not work: it (` + reason + `)\."\]`
	}
	site := func(reason string) string {
		return `False \["The site http://127.0.0.1:8080/ does not work: it ` + reason + `\."\]`
	}
	return []baselineCase{
		harmless,
		{name: "no change", change: "systemctl daemon-reload; systemctl start systemd-timedated", want: `False \[\]`},
		{name: "no change without root", unprivileged: true, want: `False \[\]`},
		{
			name: "reload", setup: "daemon app ExecReload=/bin/true; start app", change: "systemctl reload app", options: "watch: false", want: `True \[\]`,
			cleanup: "systemctl disable --now worker pauser looper web retired part grumpy clock old flaky",
		},
		{name: "dies after 2 s without root", unprivileged: true, setup: app, change: release("sleep 2; false"), want: fails("failed")},
		{name: "dies after 10 s", setup: app, change: release("sleep 10; false"), want: fails("failed")},
		{name: "exits with 0", setup: app, change: release("sleep 2"), want: fails("was not running")},
		{name: "crash loop", setup: looping, change: release("sleep 10; false"), want: fails(crashed)},
		{name: "begins to exit", setup: looping, change: release("sleep 2"), want: fails("kept exiting|kept crashing")},
		{name: "crash between two looks", setup: looping, change: "systemctl kill -s KILL app; restarted app 1", options: "watch: false", want: fails("crashed")},
		{
			name: "worker begins to crash", setup: "daemon app Restart=always; does app 'sleep 1'; start app; restarted app 1",
			change: "does app 'sleep 1; false'; restarted app $(($(systemctl show -P NRestarts app) + 3))", options: "watch: false", want: fails(crashed),
		},
		{name: "new service dies", change: "daemon app; does app 'sleep 2; false'; start app", want: fails("failed")},
		{name: "second bad release", setup: "daemon app; does app false; start app; ended app", change: release("sleep 2; false"), want: fails("failed")},
		{name: "left stopped by a package", setup: app, change: "systemctl stop app", want: fails("was not running")},
		{
			name: "init script loses its daemon", setup: "daemon app Type=forking RemainAfterExit=yes GuessMainPID=no; does app 'sleep 1d &'; start app",
			change: release("sleep 2 &"), want: fails("was not running"),
		},
		{name: "stops listening", setup: web, change: release("exec sleep 1d"), options: "watch: false", want: fails("no longer listened on port 8080")},
		{name: "site answers 500", setup: web, change: "echo 500 >/etc/status", want: site("answered HTTP 500")},
		{name: "site does not answer", setup: web, change: ": >/etc/status", options: "watch: false", want: site("gave no answer")},
		{name: "sites are left out", setup: web, change: "echo 500 >/etc/status", options: "sites: false", want: `False \[\]`},
		{
			name: "reboot with a slow start", setup: app + "; daemon later '[Unit]' After=app.service; start later",
			change: "daemon app 'ExecStartPre=/bin/sleep 10'", reboot: true, want: `True \[\]`,
		},
		{name: "reboot without being enabled", setup: "daemon app; systemctl start app", reboot: true, want: fails("is not enabled, so the boot did not start it")},
	}
}

func TestBaseline(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", baselineServer)
	message := regexp.MustCompile(`"msg": "(.*)"`)
	// play returns the message that its tasks print.
	play := func(t *testing.T, become bool, tasks string, args ...string) string {
		t.Helper()
		out, code := l.Playbook(fmt.Sprintf("- hosts: all\n  gather_facts: false\n  become: %t\n  tasks:%s", become, tasks), args...)
		found := message.FindStringSubmatch(strings.ReplaceAll(out, `\"`, `"`))
		if code != 0 || found == nil {
			t.Fatalf("exit code %d:\n%s", code, out)
		}
		return found[1]
	}
	shell := func(t *testing.T, script string) {
		t.Helper()
		if out, code := l.Run(5*time.Minute, "volant-lab", "exec", "--dir", l.Dir, "h1", baselineTools+script); code != 0 {
			t.Fatalf("exit code %d:\n%s", code, out)
		}
	}

	for i, c := range baselineCases() {
		// Each case has a unit of its own, because the journal remembers the earlier ones.
		own := strings.NewReplacer("app", fmt.Sprint("app", i)).Replace
		t.Run(c.name, func(t *testing.T) {
			defer shell(t, own("echo 200 >/etc/status; if [ -e app.service ]; then systemctl disable --now app; fi\n"+c.cleanup))
			shell(t, own(c.setup))
			before := play(t, !c.unprivileged, `
    - volant.fleet.baseline:
      register: before
    - debug: {msg: "{{ before.baseline }}"}
`, "--check", "-e", "ansible_python_interpreter=/missing")

			shell(t, own(c.change))
			if c.reboot {
				out, code := l.Run(3*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1")
				l.Want(out, code, 0)
			}

			got := play(t, !c.unprivileged, fmt.Sprintf(`
    - volant.fleet.baseline: {since: "%s", %s}
      register: after
    - debug: {msg: "{{ after.restarted }} {{ after.problems | to_json }}"}
`, before, cmp.Or(c.options, "watch: true")))
			if !regexp.MustCompile("^" + own(c.want) + "$").MatchString(got) {
				t.Errorf("expected %s, got %s", own(c.want), got)
			}
		})
	}
}

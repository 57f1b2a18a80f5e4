package ssh

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestAccessEndsWithLogin: a controller that can no longer log in over SSH can no longer use the agent. A
// change to another controller's key causes no new login.
func TestAccessEndsWithLogin(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	l.Env = append(l.Env, "VOLANT_RECONNECT=3")
	mine, err := os.ReadFile(filepath.Join(l.Dir, "keys", "id.pub"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(l.Dir, "hosts", "h1", "home", ".ssh", "authorized_keys")
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	authorize := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sshd := func(do string) {
		t.Helper()
		if out, code := l.Run(time.Minute, "volant-lab", "sshd", do, "--dir", l.Dir); code != 0 {
			t.Fatal(out)
		}
	}
	ping := func(code int, texts ...string) {
		t.Helper()
		out, got := l.Run(time.Minute, "volant", "adhoc", "-i", l.Inventory(), "-m", "ping", "all")
		l.Want(out, got, code, texts...)
	}
	const other = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFdK1cCdGUfDnWbQ9Hc1zq0vO7Wq7uXnF0zU2nD4xJmE other\n"
	authorize(string(mine))
	ping(0, "pong")

	sshd("stop")
	ping(0, "pong")
	authorize(other + string(mine))
	ping(0, "pong") // without SSH: its own key still stands there
	sshd("start")

	authorize(other)
	ping(4, "UNREACHABLE!", "Permission denied (publickey)", "requires a new SSH login")
	authorize(string(mine))
	ping(0, "pong")

	t.Run("while a playbook runs", func(t *testing.T) {
		l.T = t
		started, gone := filepath.Join(l.Home, "started"), filepath.Join(l.Home, "gone")
		l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: touch `+started+`; while [ ! -e `+gone+` ]; do sleep 0.1; done
    - {ping: {}, until: false, retries: 20, delay: 0.1} # until the agent refuses
`, func() {
			testwait.Until(t, "the first task to start", func() bool { return harness.Exists(started) })
			authorize(other)
			l.File("gone", "")
		}, func(out string, code int) {
			l.Want(out, code, 4, "unreachable=1", "Permission denied (publickey)")
		}, "-i", l.Inventory())
		authorize(string(mine))
		ping(0, "pong")
	})

	t.Run("a day after an older agent enrolled it", func(t *testing.T) {
		l.T = t
		keys := filepath.Join(l.Dir, "hosts", "h1", "home", ".local/share/volant-agent/keys")
		b, err := os.ReadFile(keys)
		if err != nil {
			t.Fatal(err)
		}
		var list []map[string]any
		if err := json.Unmarshal(b, &list); err != nil || len(list) != 1 || list[0]["login"] == nil {
			t.Fatalf("%v: %s", err, b)
		}
		delete(list[0], "login") // those noted nothing of it
		list[0]["renewed"] = time.Now().Add(-25 * time.Hour).UTC().Format(time.RFC3339)
		if b, err = json.Marshal(list); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(keys, b, 0o600); err != nil {
			t.Fatal(err)
		}
		sshd("stop")
		ping(4, "UNREACHABLE!")
		sshd("start")
		ping(0, "pong")
		sshd("stop")
		ping(0, "pong") // it is known now by which key it came
		sshd("start")
	})
}

// restartSSHD returns once the new configuration applies, which a reload does not.
const restartSSHD = "systemctl reset-failed ssh; systemctl restart ssh"

// reloadSSHD returns once sshd listens again, which is when it has written its PID file.
const reloadSSHD = `was=$(stat -c %z /run/sshd.pid); systemctl reload ssh
until now=$(stat -c %z /run/sshd.pid 2> /dev/null) && [ "$now" != "$was" ]; do sleep 0.05; done`

// TestAccessOfSSHD is the same with a real SSH server. After each change, it checks whether a new
// login is needed and whether the agent still serves the controller.
func TestAccessOfSSHD(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "VOLANT_RECONNECT=3")
	logins := func() string {
		out, _ := l.Exec("h1", "journalctl -q -u ssh --no-pager | grep -c Accepted")
		return strings.TrimSpace(out)
	}
	for _, who := range []struct{ user, home, inventory string }{
		{"deploy", "/home/deploy", "inventory.ini"},
		{"root", "/root", "inventory-root.ini"},
	} {
		keys := who.home + "/.ssh/authorized_keys"
		l.Exec("h1", "cp "+keys+" /tmp/mine; rm -f /tmp/other*; ssh-keygen -q -t ed25519 -N '' -f /tmp/other")
		for _, c := range []struct {
			name, do string
			code     int
			login    bool
		}{
			{"the first login", "true", 0, true},
			{"nothing", "true", 0, false},
			{"another key is added", "cat /tmp/other.pub >> " + keys, 0, false},
			{"sshd has another setting", "echo 'MaxSessions 20' > /etc/ssh/sshd_config.d/" + who.user + ".conf", 0, true},
			{"once is enough", "true", 0, false},
			{"its key is removed", "cat /tmp/other.pub > " + keys, 4, false},
			{"its key is back", "cat /tmp/mine > " + keys, 0, false},
			{"its account expires", "usermod -e 1 " + who.user, 4, false},
			{"its account is back", "usermod -e '' " + who.user, 0, who.user != "root"},
			{"it is denied", "echo 'DenyUsers " + who.user + "' > /etc/ssh/sshd_config.d/deny.conf; " + restartSSHD, 4, false},
			{"it is allowed", "rm /etc/ssh/sshd_config.d/deny.conf; " + restartSSHD, 0, true},
			{"sshd restarts with the same settings", restartSSHD, 0, false},
			{"it is denied, but sshd is not reloaded", "echo 'DenyUsers " + who.user + "' > /etc/ssh/sshd_config.d/deny.conf", 0, true},
			{"sshd is reloaded", reloadSSHD, 4, false},
			{"only root can read the settings", ": > /etc/ssh/sshd_config.d/deny.conf; chmod -R go= /etc/ssh/sshd_config*; " + restartSSHD, 0, true},
			{"nothing with unreadable settings", "true", 0, false},
			{"an unreadable file denies it", "echo 'DenyUsers " + who.user + "' >> /etc/ssh/sshd_config.d/deny.conf; " + reloadSSHD, 4, false},
			{"the settings are readable again", "rm /etc/ssh/sshd_config.d/deny.conf; chmod -R go+rX /etc/ssh/sshd_config*; " + restartSSHD, 0, who.user != "root"},
		} {
			t.Run(who.user+", "+c.name, func(t *testing.T) {
				l.T = t
				if out, code := l.Exec("h1", c.do); code != 0 {
					t.Fatal(out)
				}
				before := logins()
				begin := time.Now()
				out, code := l.Run(time.Minute, "volant", "adhoc", "-i", filepath.Join(l.Dir, who.inventory), "-m", "ping", "all")
				t.Logf("%v", time.Since(begin).Round(time.Millisecond))
				l.Want(out, code, c.code)
				if loggedIn := logins() != before; loggedIn != c.login {
					t.Errorf("a login: %v, want %v", loggedIn, c.login)
				}
			})
		}
	}
}

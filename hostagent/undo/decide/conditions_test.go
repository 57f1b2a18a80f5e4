package decide

import "testing"

func TestSSHConfigIncludesDropInsAndSocketUnits(t *testing.T) {
	for file, want := range map[string]bool{
		"/etc/ssh/sshd_config":                       true,
		"/etc/ssh/sshd_config.d/port.conf":           true,
		"/etc/systemd/system/ssh.socket.d/port.conf": true,
		"/etc/ssh/ssh_config":                        false,
		"/etc/systemd/system/ssh.service":            false,
		"/etc/systemd/system/web.socket":             false,
	} {
		if got := IsSSHConfig(file); got != want {
			t.Errorf("%s: got IsSSHConfig = %t, want %t", file, got, want)
		}
	}
}

func TestNewKeysStayOnlyIfTheEarlierLoginIsAtRisk(t *testing.T) {
	const keys = "/home/deploy/.ssh/authorized_keys"
	for _, c := range []struct {
		name  string
		other Item
		want  string
	}{
		{"a change to the login stays", item("user ops blocked", of("ops")), keys},
		{"a change to root stays", item("user root blocked", of("root")), keys},
		{"sshd's settings stay", item("/etc/ssh/sshd_config blocked"), keys},
		{"the login is restored", item("user ops", of("ops")), ""},
		{"another account stays", item("user bob blocked", of("bob")), ""},
		{"the login's crontab stays", item("crontab ops blocked", of("ops")), ""},
		{"a new file of the login stays", item("/etc/sudoers.d/ops new blocked", of("ops")), ""},
	} {
		h := &Host{Logins: []string{"ops"}, Items: []Item{c.other, item(keys+" new keys", of("deploy"))}}
		if got := kept(h); got != c.want {
			t.Errorf("%s: kept %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCycledServiceGoesDownOnlyIfItsFilesAreRestored(t *testing.T) {
	for _, c := range []struct {
		file, unit string
		cycled     bool
		want       Verb
	}{
		{"/etc/web.conf", "unit web", true, Restore},
		{"/etc/web.conf done", "unit web", true, Nothing},
		{"/etc/web.conf done", "unit web", false, Restore},
		{"/etc/web.conf done", "unit web blocked", true, Keep},
	} {
		unit := item(c.unit)
		unit.Cycled = c.cycled
		h := &Host{Items: []Item{unit, item(c.file)}, Restarts: []Restart{{Key: unit.Key, Time: 5}}}

		if got := Decide(h).Items[0]; got.Verb != c.want {
			t.Errorf("%s, %s, cycled %t: got %+v, want the verb %d", c.file, c.unit, c.cycled, got, c.want)
		}
	}
}

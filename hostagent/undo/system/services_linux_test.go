package system

import (
	"fmt"
	"testing"

	"volant/hostagent/modules/sandbox"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

const initScript = `cat >/etc/init.d/lab <<'END'
#!/bin/sh
echo $1 >>/srv/log
case $1 in start) touch /srv/up;; stop) rm /srv/up;; status) test -f /srv/up;; esac
END
chmod +x /etc/init.d/lab
`

func TestInitScriptStatesAreRestored(t *testing.T) {
	box, service := sandbox.New(t), named(wire.ChangeUnit, "/etc/init.d/lab")
	play(t, box, "ls /srv/up || true", []scenario{
		{name: "started", setup: initScript, changes: service, change: "touch /srv/up"},
		{name: "stopped", setup: initScript + "touch /srv/up", changes: service, change: "rm /srv/up"},
	})
	up, down := resource.State{Data: []byte(running)}, resource.State{Data: []byte(stopped)}
	for name, c := range map[string]struct {
		now      string
		to, left resource.State
		want     string
	}{
		"it runs":                     {"touch /srv/up", up, up, "stop\nstart\n"},
		"the restart brought it down": {"", up, down, "start\n"},
		"it was stopped later":        {"", up, up, ""},
		"it did not run before":       {"", down, down, ""},
	} {
		box.Fresh(t)
		shell(t, initScript+c.now)
		now, _ := read(t, wire.ChangeRestart, "/etc/init.d/lab")
		err := Kinds()[wire.ChangeRestart].Restore(t.Context(), resource.Restoration{Name: "/etc/init.d/lab", From: now, To: c.to, Left: c.left})
		if got := shell(t, "sed /status/d /srv/log"); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("repeating a restart when %s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

func TestExpectedChangesFollowArguments(t *testing.T) {
	for _, c := range []struct {
		module string
		args   *value.Dict
		want   string
	}{
		{"ansible.builtin.systemd", value.DictOf("unit", "lab.service", "state", "stopped", "daemon_reload", "yes"), "reload systemd, unit lab, true"},
		{"ansible.builtin.sysvinit", value.DictOf("name", "lab", "state", "restarted", "pattern", "x"), "unit /etc/init.d/lab, false"},
		{"ansible.builtin.cron", value.DictOf("name", "x", "user", "ann"), "crontab ann, true"},
		{"ansible.builtin.cron", value.DictOf("name", "x", "cron_file", "lab"), "file /etc/cron.d/lab, true"},
		{"ansible.posix.mount", value.DictOf("path", "/lab/", "state", "mounted", "fstab", "/lab.tab"), "file /lab.tab, mount /lab, true"},
		{"ansible.posix.mount", value.DictOf("path", "~/lab", "state", "mounted", "fstab", "/lab.tab"), "file /lab.tab, false"},
		{"ansible.posix.sysctl", value.DictOf("name", "kernel.ostype", "sysctl_file", "/lab.conf"), "file /lab.conf, sysctl kernel.ostype, true"},
		{"ansible.builtin.dnf", value.DictOf("name", value.ListOf("a")), "true"},
		{"ansible.builtin.dnf", value.DictOf("name", "a", "installroot", "/lab"), "false"},
		{"ansible.builtin.apt", value.DictOf("update_cache", true), "false"},
		{"other.collection.user", value.DictOf("name", "ann"), "false"},
	} {
		changes, all := Expected(c.module, c.args)
		got := ""
		for _, change := range changes {
			if change.Kind != "" {
				got += fmt.Sprintf("%s %s, ", change.Kind, change.Name)
			}
		}
		if got += fmt.Sprint(all); got != c.want {
			t.Errorf("%s %s: got %s, want %s", c.module, value.Repr(c.args), got, c.want)
		}
	}
}

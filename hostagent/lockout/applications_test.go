package lockout

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/hostagent/undo/system"
)

func guardWithFiles(t *testing.T, files map[string]string) *guard {
	g := &guard{host: &host{root: t.TempDir()}, ID: guardID, UID: 1000, Services: []string{"app.service"}}
	for name, content := range files {
		content = os.Expand(content, func(string) string { return g.root })
		err := errors.Join(os.MkdirAll(filepath.Dir(g.path(name)), 0o755), os.WriteFile(g.path(name), []byte(content), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return g
}

func TestLoginThatMayNeedAServiceHasNoInputs(t *testing.T) {
	for _, c := range []struct {
		file, content string
		local         bool
	}{
		{"/etc/pam.d/sshd", "auth required pam_unix.so\n# auth required pam_ldap.so", true},
		{"/etc/pam.d/sudo", "auth required /lib/pam_radius_auth.so", false},
		{"/etc/nsswitch.conf", "group: files [SUCCESS=merge] systemd\nhosts: dns", true},
		{"/etc/nsswitch.conf", "passwd: files ldap", false},
		{"/etc/ssh/sshd_config.d/keys.conf", "AuthorizedKeysCommand /bin/keys", false},
	} {
		g := guardWithFiles(t, map[string]string{c.file: c.content})
		if got := g.readLoginInputs(t.Context(), "/home/ops").all; (len(got) > 0) != c.local {
			t.Errorf("%+v: got the inputs %q", c, got)
		}
	}
	for _, text := range []string{"", "127.0.0.1 4000 127.0.0.1 22"} {
		if parseConnection(text).isDirect() {
			t.Errorf("expected that %q may be a tunnel", text)
		}
	}
}

func TestLoginInputsIncludeWhatScriptsName(t *testing.T) {
	for _, file := range []string{"/home/ops/.bashrc", "/etc/profile.d/app.sh", "/etc/network/if-up.d/firewall"} {
		g := guardWithFiles(t, map[string]string{file: ". $ROOT/opt/hook.sh", "/opt/hook.sh": ". $ROOT/srv/app/env", "/srv/app/env": ""})
		if got := g.readLoginInputs(t.Context(), "/home/ops").all; !slices.Contains(got, g.path("/srv/app/env")) {
			t.Errorf("%s: got the inputs %q", file, got)
		}
	}
}

func TestOnlyUnprivilegedServicesAreApplications(t *testing.T) {
	g := guardWithFiles(t, map[string]string{"/etc/sudoers.d/vpn": "%vpn ALL=(ALL) ALL", "/srv/app/run": ""})
	for _, c := range []struct {
		user, uid, groups, unit string
		port                    uint16
		want                    bool
	}{
		{"app", "900", "app", "", 8000, true},
		{"root", "0", "root", "", 8000, false},
		{"ops", "1000", "ops", "", 8000, false},
		{"vpn", "900", "vpn", "", 8000, false},
		{"app", "900", "app docker", "", 8000, false},
		{"app", "900", "app", "ExecStartPre=-+/bin/firewall", 8000, false},
		{"app", "900", "app", "AmbientCapabilities=CAP_NET_ADMIN", 8000, false},
		{"app", "900", "app", "", 389, false},
	} {
		outputs := map[string]string{"-u": c.uid, "-Gn": c.groups, "cat": "[Service]\n" + c.unit}
		g.runner = func(_ context.Context, cmd command) ([]byte, error) { return []byte(outputs[cmd.args[1]]), nil }
		s := system.ServiceStatus{Name: "app", Condition: system.ServiceUp, Ports: []system.Port{{Number: c.port}}}
		s.Unit = system.Unit{User: c.user, Resident: true, Settings: g.path("/srv/app/run")}

		got := g.findApplications(t.Context(), []system.ServiceStatus{s})
		if slices.Contains(got.Paths, s.Unit.Settings) != c.want || slices.Contains(got.Shared, s.Unit.Settings) == c.want {
			t.Errorf("%+v: got %+v", c, got)
		}

		idle := system.ServiceStatus{Name: "job", Unit: s.Unit, Ports: s.Ports}
		got = g.findApplications(t.Context(), []system.ServiceStatus{idle})
		if len(got.Paths) > 0 || slices.Contains(got.Shared, s.Unit.Settings) == c.want {
			t.Errorf("%+v, idle: got %+v", c, got)
		}
	}
}

func TestRunWithoutCommandsHasApplications(t *testing.T) {
	g := guardWithFiles(t, nil)
	g.runner = func(context.Context, command) ([]byte, error) { return nil, nil }
	if got := g.readApplications(t.Context()); got != nil {
		t.Errorf("expected none if a login may need them, got %+v", got)
	}

	g.LoginInputs = []string{"/etc/ssh"}
	if g.readApplications(t.Context()) == nil {
		t.Error("expected applications, since another host may have migrated their database")
	}
}

func TestOnlyPrivilegedCronJobsAreLoginInputs(t *testing.T) {
	uids := map[string]string{"root": "0", "www-data": "33", "vpn": "900", "ops": "1000"}
	for _, c := range []struct {
		file, start string
		want        bool
	}{
		{"/etc/cron.d/app", "*/5 * * * * www-data", false},
		{"/etc/crontab", "@hourly www-data", false},
		{"/var/spool/cron/crontabs/www-data", "* * * * *", false},
		{"/var/spool/cron/www-data", "* * * * *", false},
		{"/etc/cron.d/www-data", "@daily www-data true\n* * * * * root", true},
		{"/etc/cron.d/app", "* * * * * vpn", true},
		{"/etc/cron.d/app", "* * * * * unknown", true},
		{"/var/spool/cron/crontabs/ops", "* * * * *", true},
		{"/etc/cron.d/app", "* * * * * root sudo -u www-data", false},
		{"/var/spool/cron/crontabs/root", "@daily runuser -u www-data --", false},
		{"/etc/cron.d/app", "* * * * * root sudo -u vpn", true},
		{"/etc/cron.daily/www-data", "", true},
	} {
		const script = "/srv/app/current/artisan"
		g := guardWithFiles(t, map[string]string{c.file: c.start + " php $ROOT" + script, script: "", "/etc/sudoers": "vpn ALL=ALL"})
		g.runner = func(_ context.Context, cmd command) ([]byte, error) {
			user := cmd.args[3]
			return []byte(map[string]string{"-u": uids[user], "-Gn": user}[cmd.args[1]]), nil
		}
		if got := g.readLoginInputs(t.Context(), "/home/ops").all; slices.Contains(got, g.path(script)) != c.want {
			t.Errorf("%+v: got the inputs %q", c, got)
		}
	}
}

func TestSwitchedUser(t *testing.T) {
	for command, want := range map[string]string{
		`cd /srv/app && /usr/bin/sudo -Hu app php job >/dev/null 2>&1`: "app",
		`sudo --user=app -i /srv/job`:                                  "app",
		`su - app -c 'cd /srv; ./job' 2>&1`:                            "app",
		`su -s /bin/sh -c "a && b" app >> /var/log/job`:                "app",
		`runuser -l app -c /srv/job`:                                   "app",
		`su -c job`:                                                    "",
		`su app -c "$(/srv/job)"`:                                      "",
		`su app -G root -c job`:                                        "",
		`sudo /srv/job -u app`:                                         "",
		`sudo -u app -g root /srv/job`:                                 "",
		`sudo -u app true; /srv/job`:                                   "",
		`sudo -u app /srv/job | sh`:                                    "",
		`/srv/sudo -u app job`:                                         "",
		`'/srv/job' sudo -u app job`:                                   "",
	} {
		if got := switchedUser(command); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

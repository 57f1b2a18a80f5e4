package server_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

func TestReloadAppliesNewSettings(t *testing.T) {
	g := gittest.New(t)
	g.Commit("jobs:\n  nightly: {playbook: site.yml}\n")
	o, reload := options(t), make(chan os.Signal)
	o.Override, o.Reload = func(s *settings.Settings) { s.Listen = "127.0.0.1:0" }, reload
	o.Environ = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	address, s := started(t, o)
	ana := administrator(t, address, s)
	write := func(text string) {
		if err := os.WriteFile(filepath.Join(o.Dir, settings.Name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	shows := func(path, text string) {
		t.Helper()
		testwait.Until(t, text+" on "+path, func() bool {
			_, body := getBy(t, ana, address+path)
			return strings.Contains(body, text)
		})
	}

	write("listen: 127.0.0.1:1\nsessions: 1d\nruns_at_once: 3\nprojects: {infra: {git: " + g.Dir + "}}\n")
	shows("/jobs", "nightly")
	shows("/servers", "0 of 3")
	shows("/jobs", "server.yml</code>: session_lifetime<")
	shows("/metrics", "volant_server_config_restart_required 1")
	shows("/api/v2/audit-log", "changed: projects, max_concurrent_runs; restart required: session_lifetime")

	write("listen: 127.0.0.1:1\nteams: {ops: {users: [ben]}}\nprojects: {infra: {git: " + g.Dir + ", access: {run: [ops]}}}\n")
	shows("/access/log.csv", "team changed,ops,added: user ben")
	shows("/access/log.csv", "run for the team ops")

	for text, message := range map[string]string{
		"projects: [": "server.yml:",
		"":            "missing or empty",
		"notify: {ops: {webhook: {url: 'http://127.0.0.1:1', template: '{{'}}}\n": "the template of",
	} {
		write(text)
		reload <- syscall.SIGHUP
		shows("/jobs", message)
		shows("/jobs", "nightly")
		shows("/metrics", "volant_server_config_last_reload_successful 0")
	}

	write("{}\n")
	reload <- syscall.SIGHUP
	shows("/jobs", "There are no jobs yet")
	shows("/metrics", "volant_server_config_last_reload_successful 1")
	shows("/metrics", "volant_server_config_restart_required 0")
}

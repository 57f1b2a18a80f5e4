package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/checkcmd"
)

// TestCheckCallbacks: `volant check` names callbacks that do not load, with the reason, and
// says nothing of those that do.
func TestCheckCallbacks(t *testing.T) {
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	dir := t.TempDir()
	const good = "from ansible.plugins.callback import CallbackBase\nclass CallbackModule(CallbackBase):\n    CALLBACK_NEEDS_ENABLED = True\n"
	for name, text := range map[string]string{
		"site.yml":                   "- {hosts: localhost, gather_facts: false, tasks: []}\n",
		"callback_plugins/good.py":   good,
		"callback_plugins/broken.py": "import nothing_of_that_name\n" + good,
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct{ enabled, stdout, want, not string }{
		{enabled: "good", stdout: "default", want: "No module named 'nothing_of_that_name'", not: "'good'"},
		{enabled: "good,broken", stdout: "default", want: "Skipping callback plugin 'broken', unable to load", not: "'good'"},
		{enabled: "nowhere", stdout: "default", want: "Skipping callback plugin 'nowhere', unable to load"},
		{enabled: "good", stdout: "lost", want: "Could not load 'lost' callback plugin."},
	} {
		var out bytes.Buffer
		p := &cli.Process{
			App: newApp(), Name: "volant check", Command: "check", Stdout: &out, Stderr: &out, Dir: dir, Home: dir,
			Getenv: func(name string) (string, bool) {
				switch name {
				case "ANSIBLE_CALLBACKS_ENABLED":
					return tt.enabled, true
				case "ANSIBLE_STDOUT_CALLBACK":
					return tt.stdout, true
				}
				return os.LookupEnv(name)
			},
		}
		code := p.Finish(t.Context(), checkcmd.Command.Run(t.Context(), p, []string{dir}))
		if got := out.String(); code != 0 || !strings.Contains(got, tt.want) || tt.not != "" && strings.Contains(got, tt.not) {
			t.Errorf("%+v: %d\n%s", tt, code, got)
		}
	}
}

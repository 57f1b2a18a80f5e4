package config

import (
	"strings"
	"testing"
)

func TestSettingsFollowTheVersion(t *testing.T) {
	for _, c := range []struct{ version, listed, python, deprecated, invalid string }{
		{"2.19", "PARAMIKO_LOOK_FOR_KEYS ANSIBLE_CONNECTION_PATH", "python3.13", "ANSIBLE_CONNECTION_PATH", "Invalid value ['x'] for config 'DISPLAY_TRACEBACK'."},
		{"2.20", "ANSIBLE_CONNECTION_PATH", "python3.14", "ANSIBLE_CONNECTION_PATH", "Invalid value ['x'] for config 'DISPLAY_TRACEBACK'."},
		{"2.21", "ANSIBLE_CONNECTION_PATH INJECT_INVOCATION", "python3.14", "ANSIBLE_CONNECTION_PATH", "Invalid value ['x'] for config 'DISPLAY_TRACEBACK'."},
		{"2.22", "INJECT_INVOCATION _SECRETS_INPUT_FILES", "python3.15", "AGNOSTIC_BECOME_PROMPT", "Config 'DISPLAY_TRACEBACK' from 'env: ANSIBLE_DISPLAY_TRACEBACK' has an invalid value ['x']."},
	} {
		env := map[string]string{"VOLANT_CORE_BEHAVIOR": c.version, "ANSIBLE_CONNECTION_PATH": "/x", "ANSIBLE_AGNOSTIC_BECOME_PROMPT": "no"}
		cfg, _, err := load(t, "", env)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"PARAMIKO_LOOK_FOR_KEYS", "ANSIBLE_CONNECTION_PATH", "INJECT_INVOCATION", "_SECRETS_INPUT_FILES"} {
			if want := strings.Contains(c.listed, name); cfg.Listed(name) != want {
				t.Errorf("under %s, want %s listed: %v", c.version, name, want)
			}
		}
		if got := cfg.Strings("INTERPRETER_PYTHON_FALLBACK")[0]; got != c.python {
			t.Errorf("under %s, discovery starts with %s, want %s", c.version, got, c.python)
		}
		if got := cfg.Deprecations(); len(got) != 1 || !strings.HasPrefix(got[0].Msg, c.deprecated) {
			t.Errorf("under %s, got the deprecations %v, want one for %s", c.version, got, c.deprecated)
		}
		env["ANSIBLE_DISPLAY_TRACEBACK"] = "x"
		if _, _, err := load(t, "", env); err == nil || err.Error() != c.invalid {
			t.Errorf("under %s, got the error %v, want %s", c.version, err, c.invalid)
		}
	}
}

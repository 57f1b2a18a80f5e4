package jobs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func parseEnv(t *testing.T, text string) (*File, []error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return Parse(dir, []byte(text))
}

func TestEnvIsMergedWithDefaultsAndKeptAsWritten(t *testing.T) {
	f, errs := parseEnv(t, `defaults: {env: {A: {secret: a, file: true}, B: 010}}
adhoc: {env: {C: ""}}
jobs: {site: {playbook: a.yml, env: {A: yes, C: {value: 1.50, file: true}}}}`)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	adhoc, site := f.Jobs[0].Env, f.Jobs[1].Env
	if a := adhoc["A"]; a.Secret != "a" || !a.File || *adhoc["B"].Value != "010" || *adhoc["C"].Value != "" {
		t.Errorf("expected adhoc to have the defaults and an empty C, got %+v", adhoc)
	}
	if a := site["A"]; a.Secret != "" || a.File || *a.Value != "yes" || *site["C"].Value != "1.50" || !site["C"].File {
		t.Errorf("expected site to replace A whole, got %+v", site)
	}
}

func TestEnvErrorsAreReportedOnceWithTheirLine(t *testing.T) {
	for entry, want := range map[string]string{
		"VOLANT_LOCKED: 'false'":         "the server controls runs",
		"VOLANT_ENVIRONMENTS_DIR: /tmp":  "the server controls runs",
		"VOLANT_REQUEST: 1":              "the server controls runs",
		"VOLANT_MAX_TRANSFER_RATE: 16Mb": "bytes per second",
		"HOME: /tmp":                     "the user of a run",
		"ANSIBLE_ROLES_PATH: x":          "requirements",
		"A=B: x":                         "letters, digits",
		"A:":                             "needs a value",
		"A: {file: true}":                "needs a value",
		"A: {value: a, secret: b}":       "both",
		`A: "a\0"`:                       "NUL",
		"A: !vault $ANSIBLE_VAULT;1.1":   "would not be decrypted",
		"A: {secrt: b}":                  "Unknown key defaults.env.A.secrt",
		"A: [b]":                         "defaults.env.A must be a mapping",
	} {
		_, errs := parseEnv(t, "defaults:\n  env:\n    "+entry+"\njobs: {a: {playbook: a.yml}, b: {playbook: a.yml}}\n")
		if len(errs) != 1 || !strings.Contains(Line(errs[0]), want) || !strings.Contains(Line(errs[0]), ":3:") {
			t.Errorf("%s: expected one error in line 3 with %q, got %v", entry, want, errs)
		}
	}
}

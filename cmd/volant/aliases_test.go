package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/engine/run"
)

func TestRunsAliases(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), []byte("- hosts: all\n  gather_facts: false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"VOLANT_STATE_DIR": dir, "VOLANT_ANSIBLE_CORE": os.Getenv("VOLANT_ANSIBLE_CORE")}
	volant := func(command string, args ...string) string {
		t.Helper()
		out, errs, code := ownWith(t, env, dir, command, args...)
		if code != 0 {
			t.Fatalf("%s %q: want exit code 0, got %d: %s", command, args, code, errs)
		}
		return out
	}
	for range 2 {
		volant("playbook", "-i", "web1,", "site.yml")
	}
	for option, want := range map[string]int{
		"--user=" + run.UserName(): 2, "--who=" + run.UserName(): 2, "--user=other": 0, "--who=other": 0, "--max-count=1": 1, "--most=1": 1,
	} {
		var runs []any
		if err := json.Unmarshal([]byte(volant("runs", "--json", option)), &runs); err != nil || len(runs) != want {
			t.Errorf("runs %s: want %d runs, got %d and %v", option, want, len(runs), err)
		}
	}
	for _, action := range []string{"log", "text"} {
		if out := volant("runs", action, "last"); !strings.Contains(out, "PLAY [all]") {
			t.Errorf("runs %s: want the output of the run, got %q", action, out)
		}
	}
}

// TestEnrollAliases expects both spellings to get past the parser, to the check of the arguments.
func TestEnrollAliases(t *testing.T) {
	for _, line := range []string{"enroll --max-hosts 2 --expires-in 1h web", "enrol --hosts 2 --within 1h web"} {
		if _, errs, _ := ownWith(t, nil, t.TempDir(), "agent", strings.Fields(line)...); !strings.Contains(errs, "volant agent enroll ") {
			t.Errorf("agent %s: want an error from enroll, got %q", line, errs)
		}
	}
}

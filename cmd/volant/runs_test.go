package main

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/runscmd"
	"volant/controller/engine/resume/journal"
	"volant/controller/report/record"
)

// TestRuns: runs are told apart by what they did and with which options; variables
// of the command line are not shown.
func TestRuns(t *testing.T) {
	state := t.TempDir()
	own := func(args ...string) string {
		t.Helper()
		var out bytes.Buffer
		p := &cli.Process{
			App: newApp(), Name: "volant runs", Command: "runs", Stdout: &out, Stderr: &out, Dir: t.TempDir(), Home: state,
			Getenv: func(name string) (string, bool) { return state, name == "VOLANT_STATE_DIR" },
		}
		if err := runscmd.Command.Run(t.Context(), p, args); err != nil {
			t.Fatal(err, out.String())
		}
		return out.String()
	}
	if out := own("--json"); out != "[]\n" {
		t.Errorf("no runs: %q", out)
	}
	j, err := cli.Configure(&cli.Process{
		App: newApp(), Stdout: new(bytes.Buffer), Stderr: new(bytes.Buffer), Dir: state, Home: state,
		Getenv: func(name string) (string, bool) { return state, name == "VOLANT_STATE_DIR" },
	}, 0)
	if err != nil {
		t.Fatal(err)
	}
	key, err := j.Identity()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(j.JournalDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	begun := time.Now().Add(-time.Minute)
	w, err := journal.Create(j.JournalFile("20260102-1"), key, &journal.Header{
		Created: begun.UnixNano(), Command: "ansible-playbook", Playbooks: []string{"site.yml"},
		Args: []string{"-i", "prod", "--check", "-l", "web", "-e", "password=sesame", "site.yml"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.End(&journal.End{
		Time: begun.Add(30 * time.Second).UnixNano(), Code: 2, Hosts: []*journal.HostEnd{{Name: "w1", OK: 3, Failed: 1}},
		Failures: []*journal.Failure{{Host: "w1", Task: "start it", Path: "site.yml:7"}},
	}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, want []string }{
		{nil, []string{"ended with code 2", "site.yml --check --limit web"}},
		{[]string{"2026"}, []string{"after 30s", "prod", "w1", "start it", "site.yml:7"}},
		{[]string{"--json"}, []string{`"code": 2`, `"check": true`, `"task": "start it"`}},
	} {
		out := own(c.args...)
		for _, want := range c.want {
			if !strings.Contains(out, want) || strings.Contains(out, "sesame") {
				t.Errorf("%v: no %q, or a secret, in\n%s", c.args, want, out)
			}
		}
	}
	var reports []struct{ Hosts []journal.HostEnd }
	if err := json.Unmarshal([]byte(own("--json")), &reports); err != nil || len(reports) != 1 || reports[0].Hosts[0].OK != 3 {
		t.Errorf("%+v, %v", reports, err)
	}
}

func TestRecordHasModeAndLimitWhenTheLimitMatchesNoHost(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), []byte("- hosts: all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"VOLANT_STATE_DIR": dir, "VOLANT_ANSIBLE_CORE": os.Getenv("VOLANT_ANSIBLE_CORE")}
	if _, errs, code := ownWith(t, env, dir, "playbook", "-i", "web1,", "--check", "--limit", "typo", "site.yml"); code != 1 || !strings.Contains(errs, "no hosts to target") {
		t.Fatalf("exit code %d, %s; want 1 and an error about the limit", code, errs)
	}
	files, err := filepath.Glob(filepath.Join(dir, "records", "*.jsonl.zst"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the records are %v, %v; want one", files, err)
	}
	s, err := record.Summarize(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if s.Hosts == nil || !s.Check || s.Limit != "typo" || s.State != record.StateFailed {
		t.Errorf("the record has %+v and the state %s; want a failed check run limited to typo", s.Hosts, s.State)
	}
}

// TestFindRun: a run is found by its name or what its name begins with, without
// a look into any file; the last that was broken off is known by what they hold.
func TestFindRun(t *testing.T) {
	state := t.TempDir()
	p := &cli.Process{App: newApp(), Stdout: new(bytes.Buffer), Stderr: new(bytes.Buffer), Dir: t.TempDir(), Home: t.TempDir(), Getenv: func(name string) (string, bool) {
		return state, name == "VOLANT_STATE_DIR"
	}}
	j, err := cli.Configure(p, 0)
	if err != nil {
		t.Fatal(err)
	}
	find := func(want map[string]string) {
		t.Helper()
		for name, run := range want {
			if got, err := runscmd.FindRun(j, name); got != run || (err == nil) != (run != "") {
				t.Errorf("%q: found %q, %v", name, got, err)
			}
		}
	}
	find(map[string]string{"last": "", "2026": ""})
	key, err := j.Identity()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(j.JournalDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, run := range []struct {
		name string
		key  ed25519.PrivateKey
		over bool
	}{{"20260101-1", key, false}, {"20260102-1", key, false}, {"20260102-12", key, true}, {"20260103-1", ed25519.NewKeyFromSeed(make([]byte, 32)), false}} {
		w, err := journal.Create(j.JournalFile(run.name), run.key, &journal.Header{})
		if err == nil && run.over {
			err = w.End(&journal.End{})
		} else if err == nil {
			err = w.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	find(map[string]string{"last": "20260102-1", "20260102-1": "20260102-1", "20260102-12": "20260102-12", "20260101": "20260101-1", "2026": "", "3": ""})
	if err := os.WriteFile(filepath.Join(state, "controller.key"), []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	find(map[string]string{"last": "", "20260102-1": "20260102-1", "20260103": "20260103-1"})
}

func TestRunsRefusesALocalOptionWithOnOnce(t *testing.T) {
	_, errs, code := own(t, t.TempDir(), "runs", "log", "last", "--on", "default", "--host", "web1")
	if code != 2 || !strings.Contains(errs, "--host does not apply to volant runs log --on") || strings.Contains(errs, "ignored") {
		t.Errorf("expected only a usage error, got exit code %d and %q", code, errs)
	}
}

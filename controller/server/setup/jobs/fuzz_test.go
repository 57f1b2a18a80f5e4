package jobs

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"volant/controller/project/usererr"
)

// FuzzRead reads any text as a volant.yml. Each mistake has a position, a file without
// mistakes has only jobs that can be run and scheduled, and a small file takes little memory.
func FuzzRead(f *testing.F) {
	const job = "jobs:\n  a:\n    playbook: site.yml\n    "
	for _, text := range []string{
		"defaults: &d {inventory: [hosts, 'a,b', volant.enrolled], ssh_key: k, vault: v, notify: ops, vars: {a: yes}}\njobs:\n  a: {playbook: [site.yml, ./site.yml]}\n  b: *d\n",
		"requirements: [hosts]\nadhoc: {groups: [ops], modules: copy, forks: 3, timeout: 2h, windows: '08:00-24:00 UTC'}\n",
		job + "limit: web\n    tags: [x]\n    check: true\n    forks: 5\n    push: main\n    approve: leads\n    stop_above: 2%\n    secrets: {a: b}\n",
		job + "vars: {a: &a [1, 2.5, ~, 2026-01-01, {b: off}], b: *a, c: !unsafe '{{', d: !vault x, e: {<<: {f: !!binary aGk=}}}\n",
		job + "prompts: {a: {type: number, default: -1.5}, b: {choices: [x, y], default: x}, c: {type: bool, default: on}, d: {type: secret, required: true}}\n",
		job + "schedules: [{every: 10m, check: true, spread: 30m, missed: once, within: 6h, overlap: queue, catch_up: 7d}]\n",
		job + "schedules: [{cron: '30 2 * * sun', zone: Europe/Berlin}, {cron: '*/15 1-5,7 L jan-jun *', zone: Australia/Lord_Howe}]\n",
		job + "schedules: [{cron: '@daily', zone: UTC}, {cron: '0 0 * * fri#2', zone: Pacific/Apia}, {cron: '*/7 * * * *', zone: America/Sao_Paulo}]\n",
		job + "schedules: [{cron: '@every 90m', zone: UTC}, {cron: '@every 4h', zone: Europe/Berlin}]\n",
		job + "windows: ['sat,sun 01:00-05:00 Europe/Berlin', 'fri-mon 22:00-02:00 UTC']\n",
		job + "playbook: out/site.yml\n---\njobs: {}\n",
	} {
		f.Add(text)
	}
	dir, outside := f.TempDir(), f.TempDir()
	err := os.Symlink(outside, filepath.Join(dir, "out"))
	for _, path := range []string{dir + "/site.yml", dir + "/hosts", outside + "/site.yml"} {
		err = errors.Join(err, os.WriteFile(path, nil, 0o600))
	}
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) > 16<<10 {
			return
		}
		if err := os.WriteFile(filepath.Join(dir, Name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		before := allocated()
		file, mistakes, err := Read(dir)
		if used := allocated() - before; err != nil || used > 256<<20 {
			t.Fatalf("reading %d bytes allocated %d MB, error %v; want at most 256 MB and no error", len(text), used>>20, err)
		}
		for _, m := range mistakes {
			if e, ok := errors.AsType[*usererr.Error](m); !ok || e.Pos.File != file.Path || strings.Contains(e.Msg, "%!") && !strings.Contains(text, "%") {
				t.Fatalf("mistake %q, want a message with the file's name", Line(m))
			}
		}
		if len(mistakes) > 0 {
			return
		}
		if len(file.Jobs) == 0 {
			t.Fatal("no jobs and no mistakes, want either")
		}
		for _, j := range file.Jobs {
			checkAccepted(t, dir, j)
		}
	})
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func checkAccepted(t *testing.T, dir string, j *Job) {
	t.Helper()
	if !nameForm(j.Name) || j.Forks < 0 || j.Timeout < 0 || j.StopAbove.Hosts < 0 || j.StopAbove.Percent > 100 || len(j.Playbook) == 0 && j.Adhoc == nil {
		t.Errorf("accepted %+v, want a valid job", j)
	}
	if _, err := json.Marshal(j.Vars); err != nil {
		t.Errorf("encoding the variables: %v, want JSON", err)
	}
	for _, p := range j.Playbook {
		if path := filepath.Join(dir, p.Value); !strings.HasPrefix(path+"/", dir+"/") || strings.HasPrefix(path+"/", dir+"/out/") {
			t.Errorf("accepted the playbook %q, want only those in the project", p.Value)
		}
	}
	for _, w := range j.Windows {
		var again Window
		if err := again.UnmarshalText([]byte(w.Value.String())); err != nil || again.String() != w.Value.String() {
			t.Errorf("the window %s reads back as %s, %v; want the same", w.Value, again, err)
		}
	}
	for _, s := range j.Schedules {
		gap := max(time.Minute, s.Period())
		if span, err := time.ParseDuration(strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(s.Cron), "@every"))); err == nil {
			gap = span.Truncate(time.Second)
		}
		// Clocks change in Europe within hours of both.
		for _, at := range []time.Time{time.Date(2026, 3, 29, 0, 20, 0, 0, time.UTC), time.Date(2026, 10, 25, 0, 20, 0, 0, time.UTC)} {
			first := s.Next(j.Name, at)
			if first.IsZero() {
				continue
			}
			if second := s.Next(j.Name, first); !first.After(at) || !second.IsZero() && second.Sub(first) < gap {
				t.Errorf("after %s, %+v is due at %s and %s; want later times, at least %s apart", at, s, first, second, gap)
			}
		}
	}
}

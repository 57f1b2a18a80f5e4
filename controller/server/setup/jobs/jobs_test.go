package jobs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/usererr"
	"volant/controller/project/yamlfile"
)

// project makes a project with a volant.yml.
func project(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	for name, body := range map[string]string{Name: text, "site.yml": "- hosts: all\n", "patch.yml": "- hosts: all\n", "hosts": "web1\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(body), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestExampleFileIsRead reads the file that the design shows.
func TestExampleFileIsRead(t *testing.T) {
	f, mistakes, err := Read(project(t, `
defaults: {inventory: hosts, ssh_key: deploy, vault: prod, notify: ops, vars: {colour: blue}}
jobs:
  site:
    playbook: site.yml
    push: main
    schedules:
      - {every: 10m, check: true}
      - {cron: "30 3 * * *", zone: Europe/Berlin}
  patch:
    playbook: patch.yml
    prompts: {reboot: {type: bool, default: false}}
    vars: {size: 3}
    schedules: [{cron: "0 2 * * sun", zone: Europe/Berlin, spread: 30m, missed: skip, overlap: skip, catch_up: 7d}]
    stop_above: 2%
  payment:
    playbook: site.yml
    limit: payment
    approve: leads
    windows: ["sat,sun 01:00-05:00 Europe/Berlin"]
`))
	if err != nil || len(mistakes) > 0 {
		t.Fatalf("%v, %v", err, mistakes)
	}
	var names []string
	byName := map[string]*Job{}
	for _, j := range f.Jobs {
		names = append(names, j.Name)
		byName[j.Name] = j
	}
	if diff := cmp.Diff([]string{"patch", "payment", "site"}, names); diff != "" {
		t.Fatal(diff)
	}
	patch := byName["patch"]
	if diff := cmp.Diff(map[string]any{"colour": "blue", "size": 3}, patch.Vars); diff != "" {
		t.Errorf("variables with those of the defaults: %s", diff)
	}
	if patch.StopAbove != (Share{Percent: 2}) || patch.Schedules[0].CatchUp != yamlfile.Duration(7*24*time.Hour) || patch.SSHKey != "deploy" || patch.Notify[0] != "ops" {
		t.Errorf("patch: %+v", patch)
	}
	if w := byName["payment"].Windows[0].Value; !w.Days[0] || !w.Days[6] || w.Days[1] || w.From != 60 || w.To != 300 {
		t.Errorf("window: %+v", w)
	}
	if s := byName["site"].Schedules; len(s) != 2 || !s[0].Check || s[1].Zone != "Europe/Berlin" {
		t.Errorf("schedules: %+v", s)
	}
}

// TestEveryErrorHasPosition: each error is reported with its position, and one does not hide another.
func TestEveryErrorHasPosition(t *testing.T) {
	const job = "jobs:\n  a:\n    playbook: site.yml\n    "
	for text, want := range map[string]string{
		"jobs: {}":                                                            "1:1: The file defines no jobs.",
		"job: {}":                                                             `1:1: Unknown key job, did you mean "jobs"?`,
		"jobs:\n  a: {playbok: site.yml}":                                     `2:7: Unknown key jobs.a.playbok, did you mean "playbook"?`,
		"jobs:\n  a: {limit: web}":                                            "2:6: The job a has no playbook.",
		"jobs:\n  a: {playbook: gone.yml}":                                    "2:17: The playbook gone.yml of the job a does not exist.",
		"jobs:\n  a: {playbook: /etc/passwd}":                                 "is outside the project",
		"jobs:\n  a: {playbook: ../x.yml}":                                    "is outside the project",
		"jobs:\n  'a/b': {playbook: site.yml}":                                "Invalid job name",
		job + "schedules: {every: 10s}":                                       "the interval must be at least one minute",
		job + "schedules: {cron: '30 3 * * *'}":                               "4:16: Job a has an invalid schedule: zone is required",
		"jobs:\n  '..': {playbook: site.yml}":                                 "Invalid job name",
		"jobs:\n  a: {playbook: site.yml, '-': {groups: [ops]}}":              "Unknown key jobs.a.-",
		"jobs:\n  a: {playbook: site.yml, description: caf\xe9}":              "2:43: The file cannot be read: it is not valid UTF-8 text",
		"jobs:\n  a: {playbook: site.yml}\n\x00":                              "3:1: The file cannot be read",
		"jobs:\n  a: {playbook: site.yml}\n---\njobs:\n  b: {}":               "4:1: The file contains a second YAML document",
		job + "schedules: {cron: '30 3 *', zone: UTC}":                        "cannot parse the cron expression",
		job + "schedules: {cron: '0 0 30 2 *', zone: UTC}":                    "never matches",
		job + "schedules: {cron: '0 0 * * *', zone: Mars}":                    "unknown time zone",
		job + "schedules: [{every: 1h, cron: '0 0 * * *', zone: UTC}]":        "exactly one of every, cron and at",
		job + "schedules: {every: 1h, missed: never}":                         `"never" is not one of skip, once`,
		job + "windows: ['sat 1-5 UTC']":                                      "hours must have the form 01:00-05:00",
		job + "windows: ['someday 01:00-05:00 UTC']":                          "days must be mon",
		job + "max_failures: 1\n    stop_above: 1":                            "are the same key. Use only max_failures.",
		job + "max_failures: 200%":                                            "not a number of hosts or a percentage",
		job + "launch: [tag]":                                                 `unknown option "tag"`,
		job + "launch: [inventory]":                                           "must list the inventories",
		job + "launch: [{inventory: [../x]}]":                                 "is outside the project",
		job + "prompts: {a: {min: 2, max: 1}}":                                "min is greater than max",
		job + "prompts: {a: {type: bool, max: 1}}":                            "the type bool does not support",
		job + "prompts: {a: {type: multiselect, choices: [x], default: [y]}}": "invalid default",
		job + "prompts: {a: {type: choice}}":                                  "choices is required for this type",
		job + "prompts: {a: {type: secret, default: x}}":                      "a secret prompt cannot have a default",
		job + "prompts: {a: {type: number, default: x}}":                      "invalid default",
		job + "vars: {a: 1}\n    prompts: {a: {}}":                            "under both vars and prompts",
		"jobs:\n  a: {limit: [}":                                              "The file cannot be read",
	} {
		_, mistakes, err := Read(project(t, text))
		if err != nil || len(mistakes) != 1 {
			t.Errorf("%q: %v, %v", text, mistakes, err)
			continue
		}
		if got := usererr.Verbose(mistakes[0]); !strings.Contains(got, want) && !strings.Contains(Line(mistakes[0]), want) {
			t.Errorf("%q: %s, want %q", text, Line(mistakes[0]), want)
		}
	}
	_, mistakes, err := Read(project(t, "jobs:\n  a: {playbook: gone.yml, colour: red}\n  b: {limit: x}\n"))
	if err != nil || len(mistakes) != 2 {
		t.Errorf("several mistakes: %v, %v", mistakes, err)
	}
}

func TestChoicesApplyWithoutType(t *testing.T) {
	f, invalid, err := Read(project(t, "jobs:\n  a:\n    playbook: site.yml\n    prompts: {stage: {choices: [test, live]}}\n"))
	if err != nil || len(invalid) > 0 {
		t.Fatal(invalid, err)
	}
	prompt := f.Jobs[0].Prompts["stage"]
	if got, err := prompt.Value("other"); err == nil {
		t.Errorf("got the value %v, want an error for one that is not a choice", got)
	}
}

func TestWindowIsOpenAtItsTimes(t *testing.T) {
	for text, times := range map[string]map[string]bool{
		"sat,sun 01:00-05:00 Europe/Berlin": {"2026-01-03T00:30:00Z": true, "2026-01-02T23:30:00Z": false, "2026-01-05T00:30:00Z": false, "2026-07-04T00:30:00Z": true},
		"fri 22:00-02:00 UTC":               {"2026-01-02T23:00:00Z": true, "2026-01-03T01:00:00Z": true, "2026-01-03T23:00:00Z": false, "2026-01-02T01:00:00Z": false},
		"08:00-24:00 UTC":                   {"2026-01-02T23:59:00Z": true, "2026-01-02T07:59:00Z": false},
		"fri-mon 08:00-09:00 UTC":           {"2026-01-04T08:00:00Z": true, "2026-01-07T08:00:00Z": false},
	} {
		var w Window
		if err := w.UnmarshalText([]byte(text)); err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		for at, want := range times {
			moment, err := time.Parse(time.RFC3339, at)
			if got := w.Open(moment); got != want || err != nil {
				t.Errorf("%s at %s: %v, %v", text, at, got, err)
			}
		}
	}
}

// TestSchemaDescribesEveryKey: the schema has every key of a job, each with a description.
func TestSchemaDescribesEveryKey(t *testing.T) {
	b, err := Schema()
	if err != nil {
		t.Fatal(err)
	}
	var s struct {
		Definitions map[string]struct {
			Properties map[string]map[string]any
		}
	}
	if err := json.Unmarshal(b, &s); err != nil {
		t.Fatal(err)
	}
	p := s.Definitions["job"].Properties
	for key, v := range p {
		if v["description"] == "" || len(v) < 2 {
			t.Errorf("%s: %v", key, v)
		}
	}
	doc, err := os.ReadFile("../../../../docs/reference/volant-yml.md")
	if err != nil {
		t.Fatal(err)
	}
	if p["stop_above"]["description"] != "Alias of max_failures" {
		t.Errorf("expected the alias stop_above in the schema, got %v", p["stop_above"])
	}
	delete(p, "stop_above")
	for key := range p {
		if !strings.Contains(string(doc), "\n| `"+key+"` |") {
			t.Errorf("docs/reference/volant-yml.md does not explain %s", key)
		}
	}
	if len(p) < 20 {
		t.Errorf("keys: %v", p)
	}
}

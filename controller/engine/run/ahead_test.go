package run

import (
	"os"
	"path/filepath"
	"testing"

	"volant/controller/change/plan"
	"volant/controller/project/config"
	"volant/controller/project/lang/vault"
	"volant/controller/report/events"
)

func TestOnlyChecksIsFalseIfAnyTaskCanAct(t *testing.T) {
	check := Request{Check: true, Playbooks: []string{"site.yml"}}
	for name, tc := range map[string]struct {
		play         string
		request      Request
		strict, want bool
	}{
		"plain tasks":       {"tasks: [{ping: }, {ping: , check_mode: yes}]", check, false, true},
		"no check run":      {"tasks: [{ping: }]", Request{Playbooks: check.Playbooks}, true, false},
		"check of a plan":   {"tasks: [{ping: }]", Request{Check: true, Playbooks: check.Playbooks, Hold: &plan.Hold{}}, true, false},
		"two playbooks":     {"tasks: [{ping: }]", Request{Check: true, Playbooks: []string{"site.yml", "site.yml"}}, false, false},
		"task":              {"tasks: [{ping: , check_mode: false}]", check, false, false},
		"no value":          {"tasks: [{ping: , check_mode: }]", check, false, false},
		"template":          {"tasks: [{ping: , check_mode: '{{ x }}'}]", check, false, false},
		"play":              {"check_mode: false", check, false, false},
		"block":             {"tasks: [{block: [{ping: }], check_mode: false}]", check, false, false},
		"handler":           {"handlers: [{ping: , check_mode: false}]", check, false, false},
		"role's keyword":    {"roles: [{role: reads, check_mode: false}]", check, false, false},
		"role that reads":   {"roles: [reads]", check, false, true},
		"role that acts":    {"roles: [acts]", check, false, false},
		"imported role":     {"tasks: [{import_role: {name: acts}}]", check, false, false},
		"imported tasks":    {"tasks: [{import_tasks: roles/acts/tasks/main.yml}]", check, false, false},
		"included tasks":    {"tasks: [{include_tasks: '{{ x }}'}]", check, false, false},
		"applied keyword":   {"tasks: [{include_role: {name: reads, apply: {check_mode: false}}}]", check, false, false},
		"keyword of import": {"tasks: [{import_role: {name: reads}, check_mode: false}]", check, false, false},
		"included role":     {"tasks: [{include_role: {name: reads}}]", check, false, false},
		"strict check run":  {"tasks: [{include_tasks: x.yml}, {ping: , check_mode: false}]", check, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := prepareFiles(t, tc.request, tc.strict, map[string]string{
				"site.yml":                   "- hosts: all\n  " + tc.play,
				"roles/reads/tasks/main.yml": "- ping:",
				"roles/acts/tasks/main.yml":  "- {command: reboot, check_mode: false}",
			})
			onlyChecks := r.onlyChecks()
			if _, err := r.Loader.Load("site.yml"); err != nil {
				t.Fatal(err)
			}
			if got := onlyChecks != nil && onlyChecks(); got != tc.want {
				t.Errorf("want %v, got %v", tc.want, got)
			}
		})
	}
}

func prepareFiles(t *testing.T, request Request, strict bool, files map[string]string) *Prepared {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	getenv := func(name string) (string, bool) {
		if name == "VOLANT_STRICT_CHECK" {
			return "true", strict
		}
		return "", false
	}
	cfg, err := config.Load(config.Source{Getenv: getenv, Dir: dir, Home: dir})
	if err != nil {
		t.Fatal(err)
	}
	p := &Project{Surroundings: Surroundings{Dir: dir, Home: dir, Getenv: getenv}, Config: cfg, Display: events.NewDisplay(t.Output(), t.Output(), nil)}
	if err := p.Secrets(t.Context(), vault.Wanted{}, nil); err != nil {
		t.Fatal(err)
	}
	r, err := p.Prepare(t.Context(), nil, request, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

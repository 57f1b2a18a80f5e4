package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestConvergeIsReadOrRefusedWithItsCause(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for keys, want := range map[string]any{
		"converge: true":  Converge{On: true, MaxFailures: 5},
		"converge: false": Converge{},
		"converge: {skip_tags: ['a,b'], max_failures: 0, run_once: true}": Converge{On: true, SkipTags: []string{"a", "b"}, RunOnce: true},
		"converge: {follow: [secrets, inventory]}":                        Converge{On: true, MaxFailures: 5, Follow: []string{"inventory", "secrets"}},
		"converge: {follow: [inventory], allow_empty: [drain]}":           Converge{On: true, MaxFailures: 5, Follow: []string{"inventory"}, AllowEmpty: []string{"drain"}},
		"converge: {follow: [secrets], allow_empty: [drain]}":             "requires follow",
		"converge: {follow: [inventory], allow_empty: [all]}":             "other than all",
		"converge: {follow: [inventory], allow_empty: ['d*']}":            "names of groups",
		"converge: {follow: [commits]}":                                   "follow can have inventory and secrets",
		"converge: true, after: [wbe]":                                    `after names the unknown job "wbe"`,
		"converge: true, after: [web]":                                    "after has a cycle: web after web",
		"after: [web]":                                                    "requires converge",
		"converge: soon":                                                  "must be true, false or a mapping",
		"converge: {max_failures: -1}":                                    "max_failures must be from 0",
		"converge: {skip_tags: [all]}":                                    "skip_tags cannot have",
		"converge: {grace: 1m}":                                           "grace",
		"converge: true, check: true":                                     "cannot be combined with check",
	} {
		f, mistakes := Parse(dir, []byte("jobs: {web: {playbook: a.yml, "+keys+"}}"))
		err := errors.Join(mistakes...)
		if text, refused := want.(string); refused {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: expected an error with %q, got %v", keys, text, err)
			}
		} else if err != nil || !reflect.DeepEqual(f.Jobs[0].Converge, want) {
			t.Errorf("%s: expected %+v, got %+v and %v", keys, want, f.Jobs[0].Converge, err)
		}
	}
	f, mistakes := Parse(dir, []byte("defaults: {converge: true}\nadhoc: {inventory: a.yml}\njobs: {audit: {playbook: a.yml, check: true}, both: {steps: [audit]}}"))
	for _, j := range f.Jobs {
		if j.Converge.On || len(mistakes) > 0 {
			t.Errorf("expected the default not to apply to %s, got %+v and %v", j.Name, j.Converge, mistakes)
		}
	}
}

func TestAfterIsRefusedWithItsCause(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const defaults = "defaults: {playbook: a.yml, converge: true}\n"
	for text, want := range map[string]string{
		defaults + "jobs: {a: {}, b: {after: [a]}, c: {after: [a, b]}}":            "",
		defaults + "jobs: {a: {after: [c]}, b: {after: [a]}, c: {after: [b]}}":     "a after c after b after a",
		defaults + "jobs: {a: {converge: false}, b: {after: [a]}}":                 "job a, which does not have converge",
		"defaults: {playbook: a.yml, converge: true, after: [a]}\njobs: {a: {}}\n": "defaults cannot have after",
	} {
		_, mistakes := Parse(dir, []byte(text))
		err := errors.Join(mistakes...)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: expected the error %q, got %v", text, want, err)
		}
	}
}

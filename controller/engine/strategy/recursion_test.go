package strategy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecursionEndsAtItsLimit(t *testing.T) {
	const twice = `{{ lookup('template', 'self', errors='ignore') }}`
	for name, c := range map[string]struct{ task, self, want string }{
		"include":           {"include_tasks: self", "[include_tasks: self]", "deeper than the limit of 500"},
		"include in rescue": {"include_tasks: self", "[{block: [include_tasks: self], rescue: [include_tasks: self]}]", "deeper than the limit of 500"},
		"include that ends": {"{include_tasks: self, loop: [0]}", `[{include_tasks: self, loop: "{{ [item + 1] if item < 400 else [] }}"}]`, "ok=401 "},
		"import":            {"import_tasks: self", "[import_tasks: self]", "limit of 150 nested imports"},
		"lookup":            {`debug: {msg: "{{ lookup('template', 'self') }}"}`, "{{ lookup('template', 'self') }}", "limit of 100 nested"},
		"ignored lookups":   {`debug: {msg: "{{ lookup('template', 'self') }}"}`, twice + twice, "limit of 100 nested"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "self"), []byte(c.self), 0o600); err != nil {
				t.Fatal(err)
			}
			_, out, err := runIn(t.Context(), t, dir, "h1\n", "- {hosts: all, gather_facts: false, tasks: ["+c.task+"]}\n", &scripted{answer: good})
			if err != nil {
				out = err.Error()
			}
			if !strings.Contains(out, c.want) {
				t.Errorf("want %q, got %s", c.want, out[max(0, len(out)-1000):])
			}
		})
	}
}

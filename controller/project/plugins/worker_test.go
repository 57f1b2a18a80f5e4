package plugins

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

const statefulFilters = `
import functools, json, os, string, types
from ansible.template import trust_as_template
TABLE = {'a': {'n': 0}}
kept = []
class Slots:
    __slots__ = ('n',)
slots = Slots()
slots.n = 0
def closure():
    n = 0
    def step(_):
        nonlocal n
        n += 1
        return n
    return step
def nested(_):
    TABLE['a']['n'] += 1
    return TABLE['a']['n']
def slot(_):
    slots.n += 1
    return slots.n
def attribute(_):
    attribute.n = getattr(attribute, 'n', 0) + 1
    return attribute.n
def library(_):
    import json
    json.calls = getattr(json, 'calls', 0) + 1
    return json.calls
@functools.cache
def box():
    return []
def cached(_):
    box().append(1)
    return len(box())
def environ(_):
    os.environ['CALLS'] = os.environ.get('CALLS', '') + 'x'
    return len(os.environ['CALLS'])
class FilterModule:
    n = 0
    def method(self, _):
        self.n += 1
        return self.n
    def filters(self):
        return dict(closure=closure(), nested=nested, slot=slot, attribute=attribute, library=library, cached=cached, environ=environ,
                    method=self.method, pure=lambda v: json.dumps(string.capwords(v)), trusting=trust_as_template,
                    keep=lambda v: kept.append(v) or trust_as_template(kept[0]))
`

func statefulProject(t *testing.T, noFastPaths bool) *Helper {
	t.Helper()
	h, _ := project(t)
	h.opt.NoFastPaths = noFastPaths
	if err := os.WriteFile(filepath.Join(h.opt.Dir, "filter_plugins", "stateful.py"), []byte(statefulFilters), 0o600); err != nil {
		t.Fatal(err)
	}
	return h
}

// inTask evaluates expressions as one task does, and returns the last result. The variable host is a managed host's text.
func inTask(t *testing.T, h *Helper, expressions ...string) (out string) {
	t.Helper()
	ctx, end := h.Task(t.Context())
	defer end()
	e := template.New(template.Options{Plugins: h, Lookups: h.Lookup})
	for _, expr := range expressions {
		s := e.Scope(ctx, mixed{vars{value.NewDict(0)}, map[string]any{"host": strings.Clone("1 == 1")}}, template.ScopeOptions{})
		v, _, err := s.Expression(value.NewTemplate(expr, value.Pos{}))
		if err != nil {
			t.Fatalf("%s: %v", expr, err)
		}
		out = value.Repr(v)
	}
	return out
}

// idleWorker is the process ID of the only idle worker, or 0.
func idleWorker(h *Helper) int {
	if len(h.workers.idle) != 1 {
		return 0
	}
	p := <-h.workers.idle
	h.workers.idle <- p
	return p.os.Pid
}

func TestStateEndsWithTask(t *testing.T) {
	h := statefulProject(t, false)
	for _, name := range []string{"closure", "nested", "slot", "attribute", "library", "cached", "environ", "method"} {
		for range 3 {
			if got := inTask(t, h, "0 | "+name, "0 | "+name); got != "2" {
				t.Errorf("%s: the second call of a task counted %s calls, want 2", name, got)
			}
		}
	}
	for _, expr := range []string{"'a' | pure", "0 | nested"} {
		inTask(t, h, expr)
		first := idleWorker(h)
		inTask(t, h, expr)
		if second := idleWorker(h); first == 0 || second != first {
			t.Errorf("%s: workers %d and %d, want one that is reused", expr, first, second)
		}
	}
	const isTrusted = " is ansible._protomatter.tagged_with('TrustedAsTemplate')"
	for want, tasks := range map[string][][]string{
		"True":  {{"'a' | trusting" + isTrusted}},
		"False": {{"host | trusting" + isTrusted}, {"host | keep", "'a' | keep" + isTrusted}},
	} {
		for _, expressions := range tasks {
			if got := inTask(t, h, expressions...); got != want {
				t.Errorf("%q: %s, want %s", expressions, got, want)
			}
		}
	}
}

func TestNoWorkerIsReusedWithoutFastPaths(t *testing.T) {
	h := statefulProject(t, true)
	if got := inTask(t, h, "0 | nested", "0 | nested"); got != "2" || len(h.workers.slots) != 0 {
		t.Errorf("counted %s calls and kept %d workers, want 2 and 0", got, len(h.workers.slots))
	}
}

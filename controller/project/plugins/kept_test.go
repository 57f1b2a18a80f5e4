package plugins

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

const keptFilters = `
import sys
from ansible.template import is_trusted_as_template
held = []
def spoil(users):
    before = [len(users), len(users[0]['groups']), users[1]['name'], any(users[0] is h for h in held)]
    held.append(users[0])
    users[0]['groups'].append('x')
    users[1]['name'] = 'changed'
    users.pop()
    return before
class FilterModule:
    def filters(self):
        return dict(spoil=spoil, at=lambda v, *keys: eval('v' + ''.join('[%r]' % k for k in keys)),
                    trusted=lambda users: is_trusted_as_template(users[0]['name']),
                    kept=lambda _: len(sys.modules['__main__'].kept))
`

// users returns a value that is large enough to be kept. text makes its strings.
func users(text func(string) string) *value.List {
	list := &value.List{}
	for i := range 50 {
		list.Items = append(list.Items, value.DictOf(text("name"), text(fmt.Sprint("user", i)), text("groups"), value.ListOf(text("all"))))
	}
	return list
}

func TestLargeValuesAreSentOnce(t *testing.T) {
	h, _ := project(t)
	if err := os.WriteFile(filepath.Join(h.opt.Dir, "filter_plugins", "kept.py"), []byte(keptFilters), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, end := h.Task(t.Context())
	defer end()
	lazy := users(trust.LoadSource)
	lazy.Items[3] = value.NewTemplate("{{ item }}", value.Pos{})
	all := value.DictOf("users", users(trust.LoadSource), "unsafe", users(trust.Keep), "lazy", lazy, "text", strings.Repeat("ab", 5000))
	expect := func(expr, want string, values int64) {
		t.Helper()
		v, _, err := scope(ctx, t, h, all).Expression(value.NewTemplate(expr, value.Pos{}))
		if got := h.keptIDs.Load(); err != nil || value.Repr(v) != want || got != values {
			t.Errorf("%s: got %s and %v after %d large values, expected %s after %d", expr, value.Repr(v), err, got, want, values)
		}
	}

	for range maxWatchedCalls + 2 {
		expect("users | spoil", "[50, 1, 'user1', False]", 1)
	}
	expect("[1, {'a': users}] | at(1, 'a', 2, 'name')", "'user2'", 1)
	expect("(users + []) | trusted", "True", 1)
	expect("unsafe | trusted", "False", 2)
	for i := range int64(3) {
		all.Set("item", i)
		expect("[lazy, lazy] | at(1, 3)", fmt.Sprint(i), 3)
	}
	expect("[text | at(1), text | at(2)]", "['b', 'a']", 4)

	first, _ := all.Lookup("users").(*value.List).Items[0].(*value.Dict)
	for i := range int64(2 * maxKeptValues) {
		first.Set("name", i)
		expect("users | at(0, 'name')", fmt.Sprint(i), 5+i)
	}
	expect("0 | kept", fmt.Sprint(maxKeptValues), 4+2*maxKeptValues)
}

func TestGuardSeesKeptValues(t *testing.T) {
	g := guardedProject(t)
	ctx, end := g.h.Task(t.Context())
	defer end()
	own, secret := trust.Keep(g.dir+"/data/own.txt"), g.dir+"/private/secret.txt"
	for _, c := range []struct{ last, want string }{{own, "text of own.txt"}, {secret, ""}, {own, "text of own.txt"}, {strings.Clone(own), ""}} {
		large := users(strings.Clone)
		large.Items = append(large.Items, c.last)
		e := template.New(template.Options{Plugins: g.h, Lookups: g.h.Lookup})
		for range 3 {
			s := e.Scope(ctx, mixed{vars{value.NewDict(0)}, map[string]any{"host": large}}, template.ScopeOptions{Basedir: g.dir + "/play"})
			got, _, err := s.Expression(value.NewTemplate("host | read_last", value.Pos{}))
			refused := err != nil && strings.Contains(err.Error(), "was named by a managed host")
			if refused != (c.want == "") || (!refused && got != c.want) {
				t.Errorf("%s: got %v and %v, expected %q", c.last, got, err, c.want)
			}
		}
	}
}

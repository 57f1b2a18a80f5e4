package vars_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

func TestNamesAreThoseOfAnsibleCore(t *testing.T) {
	store, dir := project(t, "", map[string]string{
		"hosts": "[g]\nh1 own=1\n[g:vars]\ngroup=1\n", "group_vars/g.yml": "group_file: 1\n", "host_vars/h1.yml": "host_file: 1\n",
	}, value.DictOf("extra", int64(1), "group", int64(2)))
	play := &playbook.Play{Dir: dir, Vars: value.DictOf("ab", nil, "a", nil, "b", nil, "abb", nil, "Ab", nil, "broken", value.NewTemplate("{{ 1 / 0 }}", value.Pos{}))}
	task := &playbook.Task{Vars: value.DictOf("tags", nil, "task", nil), Parent: &playbook.Block{Play: play}}
	c, err := store.Play(play, "", nil).For(t.Context(), "h1", task, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.Set("item", nil, false)
	c.Set("gone", nil, false)
	c.Unset("gone")
	c.FallbackNames = []string{"ansible_host", "ansible_port"}
	c.Fallback = func(name string) (any, bool, bool) { return "h1", false, name == "ansible_host" }
	expect := func(expr, want string) {
		t.Helper()
		scope := template.New(template.Options{}).Scope(t.Context(), c, store.ScopeOptions(c, nil))
		got, _, err := scope.Render(value.NewTemplate("{{ "+expr+" | join(' ') }}", value.Pos{}))
		if value.Str(got) != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", expr, got, err, want)
		}
	}
	all := strings.Fields(`group group_file inventory_file inventory_dir own inventory_hostname inventory_hostname_short group_names host_file ansible_facts
		ab a b abb Ab broken task extra playbook_dir ansible_role_names ansible_play_role_names ansible_dependent_role_names role_names ansible_play_name groups
		ansible_play_hosts_all ansible_play_hosts ansible_play_batch play_hosts hostvars environment vars ansible_current_hosts ansible_failed_hosts item ansible_host`)
	for pattern := range strings.FieldsSeq(`. ^ ^a ^a$ b$ ^ab?$ ^ab*$ ^ab+$ ^ab{0}$ ^a|^b ^a(b|$) ^(?i:a)b ^a.b ^host ^ansible_(host|port)$ ^none`) {
		re := regexp.MustCompile(pattern)
		want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !re.MatchString(name) })
		expect(fmt.Sprintf("q('varnames', '%s')", pattern), strings.Join(want, " "))
	}
	expect("q('varnames', '^ab(?#comment)?$', '^b$')", "ab a b")
	expect("['broken', 'hostvars', 'groups', 'item', 'vars', 'gone', 'tags', 'ansible_host', 'role_name', 1] | select('in', vars)", "broken hostvars groups item")
	expect("['own', 'groups', 'ab', 'hostvars', 'vars'] | select('in', hostvars.h1)", "own groups")
}

func TestDefaultsOfManyRolesKeepTheirPrecedence(t *testing.T) {
	store, _ := project(t, "", map[string]string{"hosts": "h1\n"}, nil)
	play := &playbook.Play{}
	layers := store.Play(play, "", nil)
	for i := range 20 { // as include_role with public adds them
		name := fmt.Sprint("r", i)
		play.Roles = append(play.Roles, &playbook.Role{Name: name, Public: true, Defaults: value.DictOf("all", name, name, name, fmt.Sprint("pair", i/2), name)})
		for _, role := range []*playbook.Role{nil, play.Roles[0]} {
			c, err := layers.For(t.Context(), "h1", &playbook.Task{Role: role, Parent: &playbook.Block{Play: play}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			want := map[string]any{"all": name, name: name, "r0": "r0", "pair0": fmt.Sprint("r", min(i, 1)), "missing": nil}
			if role != nil {
				want["all"], want["pair0"] = "r0", "r0"
			}
			for variable, want := range want {
				if got, _, _ := c.Lookup(variable); got != want {
					t.Errorf("%s with %d roles: got %v, want %v", variable, i+1, got, want)
				}
			}
		}
	}
}

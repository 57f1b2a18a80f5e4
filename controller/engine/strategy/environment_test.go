package strategy_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"volant/internal/py/value"
	"volant/wire"
)

// The expected values in this file are those of ansible-core 2.19.15, unless a comment says
// otherwise.

func TestEnvironmentLeavesOutWhatNeedsAnsibleEnv(t *testing.T) {
	const fails = "fails"
	for _, c := range []struct{ module, environment, want string }{
		{"ping", `{A: "x{{ ansible_env.PATH }}", B: b}`, "B=b"},
		{"ping", `[{A: a}, {A: "{{ ansible_env.PATH | upper }}"}]`, "A=a"},
		{"ping", `{A: "{{ indirect }}"}`, ""},
		{"ping", `{A: "{{ ansible_env.X }}{{ other }}"}`, ""},
		{"ping", `{A: "{{ other }}{{ ansible_env.X }}"}`, fails},
		{"ping", `{A: "{{ ansible_facts.env.PATH }}"}`, fails},
		{"ping", `{A: "{{ ansible_env | mandatory }}"}`, fails},
		{"ping", `"{{ whole }}"`, fails},
		{"setup", `{A: "{{ ansible_env.PATH }}"}`, ""},
		{"setup", `{A: "{{ other }}"}`, fails},
		// ansible-core fails these, and Volant 0.4.0 runs them.
		{"setup", `{A: "{{ ansible_facts.env.PATH }}"}`, ""},
		{"setup", `{A: "{{ ansible_user_dir }}"}`, ""},
	} {
		got := fails
		s := &scripted{answer: func(_ context.Context, _ string, task *wire.Task) (*value.Dict, error) {
			var variables []string
			for _, v := range task.Environment {
				variables = append(variables, v.Name+"="+v.Value)
			}
			got = strings.Join(variables, " ")
			return value.DictOf("changed", false), nil
		}}
		_, out, err := run(t.Context(), t, "h1\n", `- hosts: all
  gather_facts: false
  vars: {indirect: "{{ ansible_env.PATH }}", whole: {A: "{{ ansible_env.PATH }}"}}
  environment: `+c.environment+`
  tasks: [{`+c.module+`: }]
`, s)
		if err != nil || got != c.want {
			t.Errorf("%s with %s: want %q, got %q, the error %v and:\n%s", c.module, c.environment, c.want, got, err, out)
		}
	}
}

func TestWarningsOfKeywordsAreShownAndRegistered(t *testing.T) {
	const unparsed = "could not parse environment value, skipping: "
	const unsafe = "Using a template for task args is unsafe in some situations " +
		"(see https://docs.ansible.com/ansible/devel/reference_appendices/faq.html#argsplat-unsafe)."
	for task, want := range map[string]string{
		`ping: , environment: A=b`:                      unparsed + "['A=b']",
		`ping: , environment: [{A: "{{ 1 }}"}, 3]`:      unparsed + "[{'A': '{{ 1 }}'}, 3]",
		`ping: , environment: "{{ none }}"`:             unparsed + "['{{ none }}']",
		`ping: , environment: "{{ omit }}"`:             "",
		`ping: "{{ item }}", loop: [{data: a}]`:         unsafe,
		`ping: , args: "{{ item }}", loop: [{data: a}]`: unsafe,
	} {
		_, out, err := run(t.Context(), t, "h1\n", `- hosts: all
  gather_facts: false
  tasks:
  - {`+task+`, register: r}
  - debug: {msg: "{{ r.warnings | default([]) | join }}"}
`, &scripted{answer: good})
		expected := []string{"[WARNING]: " + want, `    "msg": "` + want + `"`}
		if want == "" {
			expected = expected[1:]
		}
		if got := lines(out, "[WARNING]", `    "msg"`); err != nil || !slices.Equal(got, expected) {
			t.Errorf("%s: want %q, got the error %v and:\n%s", task, expected, err, out)
		}
	}
}

func TestCurrentHostsLacksOnlyThoseThatFailedInThisPlay(t *testing.T) {
	_, out, err := run(t.Context(), t, "h1\nh2\nh3\n", `- hosts: all
  gather_facts: false
  tasks:
  - {fail: , when: inventory_hostname == 'h1'}
  - &show {debug: {msg: "{{ ansible_current_hosts | join(' ') }}"}, run_once: true}
- hosts: all
  gather_facts: false
  tasks:
  - *show
  - {fail: , when: inventory_hostname == 'h2'}
  - *show
  - meta: clear_host_errors
  - *show
`, &scripted{})
	want := []string{`    "msg": "h2 h3"`, `    "msg": "h1 h2 h3"`, `    "msg": "h1 h3"`, `    "msg": "h1 h2 h3"`}
	if got := lines(out, `    "msg"`); err != nil || !slices.Equal(got, want) {
		t.Errorf("want %q, got the error %v and:\n%s", want, err, out)
	}
}

func TestIncludesGiveThePathsOfAnsibleCore(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"d/vars.yml":              {Data: []byte("a: 1")},
		"roles/r/tasks/main.yml":  {Data: []byte("- include_tasks: sub/../sub/i.yml")},
		"roles/r/tasks/sub/i.yml": {Data: []byte(`- debug: {msg: "{{ ansible_search_path[1] }}"}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, out, err := runIn(t.Context(), t, dir, "h1\n", `- hosts: all
  gather_facts: false
  roles: [r]
  tasks:
  - {include_vars: {dir: d/../d}, register: r}
  - debug: {msg: "{{ r.ansible_included_var_files | join }}"}
`, &scripted{})
	want := []string{`    "msg": "DIR/roles/r/tasks/sub"`, `    "msg": "DIR/d/../d/vars.yml"`}
	if got := lines(out, `    "msg"`); err != nil || !slices.Equal(got, want) {
		t.Errorf("want %q, got the error %v and:\n%s", want, err, out)
	}
}

package generated

import (
	"fmt"
	"strings"
	"unicode/utf16"
)

// untidy adds input that the generator's YAML trees cannot express: merge keys, text that is never
// a template, files in other encodings, several files of a group, the names of localhost, and
// plugins. Its play is a separate playbook.
func (g *gen) untidy() {
	var vars, tasks strings.Builder
	task := func(format string, args ...any) { fmt.Fprintf(&tasks, "    - "+format+"\n", args...) }
	if g.chance(60) {
		g.merges(&vars)
		task("debug: {var: %s}", g.pick("merged", "twice", "inner"))
		task(`debug: {msg: "{{ merged.port }} {{ merged | to_json }} {{ %s | list }}"}`, g.pick("merged", "twice", "inner"))
	}
	if g.chance(50) {
		text := g.pick("{{ i1 }}", "{{.Names}}", "{% if %}", "{{ nosuch }}", "a {# b #}")
		task(g.pick("debug: !unsafe \"msg='%s'\"", "command: !unsafe \"echo '%s'\"", "shell: !unsafe \"echo '%s'\"", "action: !unsafe \"debug msg='%s'\"",
			"set_fact: !unsafe \"kept='%s'\"", "debug: {msg: !unsafe \"%s\"}", "local_action: !unsafe \"debug msg='%s'\""), text)
		task(`debug: {msg: "{{ kept | default('none') }}"}`)
	}
	if g.chance(50) {
		name := g.pick("localhost", "127.0.0.1", "::1", "h1", "nobody")
		task(`debug: {msg: "{{ '%s' in hostvars }} {{ (hostvars['%s'] | default({})).inventory_hostname | default('-') }} {{ hostvars | length }}"}`, name, name)
		task("set_fact: {mine: \"{{ inventory_hostname }}\"}")
		task(`debug: {msg: "{{ ansible_play_hosts | select('in', hostvars) | list }} {{ hostvars[inventory_hostname].mine }}"}`)
	}
	if g.chance(40) {
		g.groupFiles()
		task(`debug: {msg: "{{ [part | default('-'), both | default('-')] | to_json }}"}`)
	}
	if g.chance(40) {
		g.encoded()
		task(`debug: {msg: "{{ city | default('-') }}"}`)
	}
	if g.chance(40) {
		g.plugins()
		task(`debug: {msg: "{{ 'a' | twice_over }} {{ 'aa' is doubled }} {{ lookup('told', 'x') }} {{ from_plugin | default('-') }} {{ s1 }}"}`)
	}
	if tasks.Len() == 0 {
		return
	}
	play := "- hosts: " + g.pick("localhost", "127.0.0.1", "all", "h1", "web") + "\n  gather_facts: false\n"
	if vars.Len() > 0 {
		play += "  vars:\n" + vars.String()
	}
	g.p.Text("untidy.yml", play+"  tasks:\n"+tasks.String())
	g.p.Args = append(g.p.Args, "untidy.yml")
}

// merges writes variables with merge keys.
func (g *gen) merges(b *strings.Builder) {
	b.WriteString("    one: &one {port: 1, host: first, deep: {q: 1}}\n    two: &two {port: 2, user: second, deep: {r: 2}}\n")
	fmt.Fprintf(b, "    three: &three {<<: %s, port: 3}\n", g.pick("*one", "[*two, *one]", "[*one, *two]"))
	fmt.Fprintf(b, "    merged: {%s}\n", g.pick("<<: [*one, *two]", "<<: [*two, *one], own: 1", "own: 1, <<: [*one, *three, *two]", "port: 9, <<: *three", "<<: [{port: 7}, *one]"))
	fmt.Fprintf(b, "    twice:\n      %s\n      k: 1\n      %s\n", g.pick("<<: *one", "<<: [*two, *three]"), g.pick("port: 8", "<<: *two", "<<: [*one]"))
	fmt.Fprintf(b, "    inner: {a: {<<: *%s}, <<: {b: {<<: [*two, *one]}}}\n", g.pick("one", "three"))
}

// groupFiles writes several files of one group, which define some variables twice.
func (g *gen) groupFiles() {
	for _, name := range []string{"a.yml", "b.yaml", "c.json", "d", "sub/e.yml", "skipped.txt", ".hidden.yml", "z.yml~"} {
		if g.chance(60) {
			g.p.Text("group_vars/ungrouped/"+name, fmt.Sprintf("{\"part\": %q, \"both\": {%q: 1}}\n", name, name))
			g.p.Text("group_vars/site/"+name, fmt.Sprintf("{\"part\": %q, \"both\": {%q: 1}}\n", name, name))
		}
	}
}

// encoded writes variables of a host as other editors save them.
func (g *gen) encoded() {
	text, name := "city: Zürich\n", "host_vars/h1/city.yml"
	if g.chance(30) {
		text, name = "{\"city\": \"Zürich\"}\n", "host_vars/h1/city.json"
	}
	switch g.r.IntN(5) {
	case 0:
		text = "\ufeff" + text
	case 1:
		text = strings.ReplaceAll(text, "ü", "\xfc")
	case 2:
		text = strings.ReplaceAll(text, "\n", "\r\n")
	case 3:
		var b strings.Builder
		for _, u := range append([]uint16{0xfeff}, utf16.Encode([]rune(text))...) {
			b.WriteByte(byte(u))
			b.WriteByte(byte(u >> 8))
		}
		text = b.String()
	}
	g.p.Text(name, text)
}

// plugins writes plugins in Python beside the playbook.
func (g *gen) plugins() {
	g.p.Text("filter_plugins/own.py", "class FilterModule:\n    def filters(self):\n        return {'twice_over': lambda v: v * 2}\n")
	g.p.Text("test_plugins/own.py", "class TestModule:\n    def tests(self):\n        return {'doubled': lambda v: v[0] == v[1]}\n")
	g.p.Text("lookup_plugins/told.py", "from ansible.plugins.lookup import LookupBase\nclass LookupModule(LookupBase):\n"+
		"    def run(self, terms, variables=None, **kwargs):\n        return [t + variables['inventory_hostname'] for t in terms]\n")
	if g.chance(60) {
		g.p.Text("vars_plugins/said.py", "from ansible.plugins.vars import BaseVarsPlugin\nclass VarsModule(BaseVarsPlugin):\n"+
			"    def get_vars(self, loader, path, entities, cache=True):\n        return {'from_plugin': [e.name for e in entities], '"+
			g.pick("s1", "i1", "other")+"': 'of the plugin'}\n")
	}
}

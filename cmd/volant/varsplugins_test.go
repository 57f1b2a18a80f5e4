package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/playbookcmd"
)

// varsPlugin makes a vars plugin that says what the body puts into out.
func varsPlugin(body string) string {
	return `from ansible.plugins.vars import BaseVarsPlugin
class VarsModule(BaseVarsPlugin):
    def get_vars(self, loader, path, entities, cache=True):
        out, names = {}, [e.name for e in entities]
` + body + "\n        return out\n"
}

// TestVarsPlugins: those of the playbook's directory, of a role and of a
// collection run where and when ansible-core runs them.
func TestVarsPlugins(t *testing.T) {
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"vars_plugins/mine.py": varsPlugin(`
        if names == ['h1']:
            h = entities[0]
            out = dict(own=h.vars['n'], groups_of=sorted(g.name for g in h.get_groups()), text='{{ n }}', who='mine')
            out.update(loader.load_from_file(path + '/more.yml', unsafe=True, trusted_as_template=True))
        elif 'web' in names:
            out = dict(members=[h.name for h in entities[-1].get_hosts()], who='group')`),
		"roles/r/vars_plugins/late.py":                             varsPlugin("        out = {'of_role': 1}"),
		"roles/r/tasks/main.yml":                                   "- debug: msg=\"{{ of_role }}\"\n",
		"inv/vars_plugins/unheeded.py":                             varsPlugin("        out = {'unheeded': 1}"),
		"collections/ansible_collections/acme/v/plugins/vars/x.py": varsPlugin("        out = {'who': 'collection', 'also': 1}"),
		"more.yml":         "double: '{{ n * 2 }}'\n",
		"inv/more.yml":     "double: inv\n",
		"host_vars/h1.yml": "who: file\n",
		"inv/hosts":        "[web]\nh1 n=21\n[site:children]\nweb\n",
		"p.yml": `
- hosts: h1
  gather_facts: false
  tasks:
    - debug: msg="{{ [own, groups_of, text, double, members, who, also | default(0), unheeded | default('-'), of_role | default('-')] | to_json }}"
- {hosts: h1, gather_facts: false, roles: [r]}
`,
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	for _, tt := range []struct{ config, want string }{
		{"", `[21, ["all", "site", "web"], "{{ n }}", 42, ["h1"], "file", 0, "-", 1]`},
		{"vars_plugins_enabled = host_group_vars, acme.v.x", `[21, ["all", "site", "web"], "{{ n }}", 42, ["h1"], "collection", 1, "-", 1]`},
		{"run_vars_plugins = start", `[21, ["all", "site", "web"], "{{ n }}", "inv", ["h1"], "mine", 0, "-", "-"]`},
	} {
		if err := os.WriteFile(filepath.Join(dir, "ansible.cfg"), []byte("[defaults]\n"+tt.config+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := os.Create("out") // which the helper writes to, too
		if err != nil {
			t.Fatal(err)
		}
		p := &cli.Process{
			App: newApp(), Name: "volant playbook", Command: "playbook", Stdout: out, Stderr: out, Dir: dir, Home: dir,
			Getenv: func(name string) (string, bool) { return os.LookupEnv(name) },
		}
		code := p.Finish(t.Context(), playbookcmd.Command.Run(t.Context(), p, []string{"-i", "inv/hosts", "p.yml"}))
		text, _ := os.ReadFile("out")
		if !strings.Contains(strings.ReplaceAll(string(text), `\"`, `"`), tt.want) {
			t.Errorf("%q: exit code %d\n%s\nwant %s", tt.config, code, text, tt.want)
		}
	}
}

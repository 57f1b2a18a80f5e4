package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/engine/run"
)

// TestNamedBeforeConnecting: plugins of kinds that do not run are refused before
// anything is connected, whatever names them, by a run and by check alike.
func TestNamedBeforeConnecting(t *testing.T) {
	files := map[string]string{
		"plugins/loud_linear.py": "", "plugins/mild.py": "from ansible.plugins.strategy.free import StrategyModule as Free\n\nclass StrategyModule(Free):\n    pass\n", "connection_plugins/tin.py": "", "become_plugins/up.py": "",
		"plugins/picky.py":     "from ansible.plugins.strategy.free import StrategyModule as Free\n\nclass StrategyModule(Free):\n    def run(self, iterator, context):\n        return 0\n",
		"replacing/linear.py":  "from ansible.plugins.strategy import StrategyBase\n\nclass StrategyModule(StrategyBase):\n    pass\n",
		"shell_plugins/odd.py": "", "terminal_plugins/box.py": "",
		"hosts":  "h1\n",
		"p.yml":  "- hosts: all\n  gather_facts: false\n  tasks: [{debug: {msg: one}}]\n",
		"up.yml": "- hosts: all\n  gather_facts: false\n  become: true\n  tasks: [{debug: {msg: one}}]\n",
	}
	for _, tt := range []struct {
		name, config, hosts, play string
		want                      string // "" where it runs
	}{
		{"strategy", "strategy_plugins = plugins\nstrategy = loud_linear", "", "p.yml", "The strategy 'loud_linear' (setting DEFAULT_STRATEGY, DIR/ansible.cfg)"},
		{"derived strategy with code", "strategy_plugins = plugins\nstrategy = picky", "", "p.yml", "The strategy 'picky' (setting DEFAULT_STRATEGY, DIR/ansible.cfg)"},
		{"replaced default strategy", "strategy_plugins = replacing", "", "p.yml", "The strategy 'linear'"},
		{"qualified built-in strategy", "strategy_plugins = replacing\nstrategy = ansible.builtin.linear", "h1 ansible_connection=local", "p.yml", ""},
		{"extension of Jinja2", "jinja2_extensions = jinja2.ext.do", "h1 ansible_connection=local", "p.yml", ""},
		{"foreign extension", "jinja2_extensions = jinja2.ext.do, acme.Rewrite", "", "p.yml", "The setting 'DEFAULT_JINJA2_EXTENSIONS' (DIR/ansible.cfg)"},
		{"version check", "collections_on_ansible_version_mismatch = error", "", "p.yml", "The setting 'COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH' (DIR/ansible.cfg)"},
		{"rendered lookups", "allow_unsafe_lookups = true\n[volant]\ncore_behavior = 2.18", "", "p.yml", "The setting 'DEFAULT_ALLOW_UNSAFE_LOOKUPS' (DIR/ansible.cfg)"},
		{"obsolete setting", "allow_unsafe_lookups = true", "h1 ansible_connection=local", "p.yml", ""},
		{"connection", "transport = tin", "", "p.yml", ""},
		{"connection of a host", "", "h1\nh2 ansible_connection='{{ c }}' c=tin", "p.yml", ""},
		{"connection without ansible-core", "", "h1 ansible_connection=tin", "p.yml", "The connection 'tin' (ansible_connection of h1)"},
		{"become", "", "h1 ansible_become_method=up", "up.yml", "The become 'up' (ansible_become_method of h1)"},
		{"shell", "", "h1 ansible_shell_type=odd", "p.yml", "The shell 'odd' (ansible_shell_type of h1)"},
		{"a switch, which is ansible-core's", "", "h1 ansible_connection=tin ansible_network_os=box ansible_shell_type=odd", "p.yml", ""},
		{"a method nobody needs", "", "h1 ansible_connection=local ansible_become_method=up", "p.yml", ""},
		{"a setting that hosts override", "transport = tin", "h1 ansible_connection=local", "p.yml", ""},
		{"a strategy that derives from ours", "strategy_plugins = plugins\nstrategy = mild", "h1 ansible_connection=local", "p.yml", ""},
		{"Mitogen", "strategy = mitogen_free", "h1 ansible_connection=local", "p.yml", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			files["ansible.cfg"] = "[defaults]\ninventory = hosts\n" + tt.config + "\n"
			files["hosts"] = tt.hosts + "\n"
			if tt.hosts == "" {
				files["hosts"] = "h1\n"
			}
			for name, text := range files {
				if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			env := map[string]string{}
			if tt.want == "" && !strings.Contains(tt.hosts, "=local") { // connections in Python need ansible-core
				env["VOLANT_ANSIBLE_CORE"] = filepath.Dir(filepath.Dir(referencePython(t)))
			}
			for command, where := range map[string]int{"playbook": 1, "check": 0} {
				out, errs, code := ownWith(t, env, dir, command, tt.play)
				said := strings.ReplaceAll([]string{out, errs}[where], dir, "DIR")
				if tt.want == "" && code != 0 || tt.want != "" && (code != run.CodeParser || !strings.Contains(said, tt.want+" cannot run here: ") || strings.Contains(out, "PLAY [")) {
					t.Errorf("%s: %d\n%s%s\nwant %s", command, code, out, errs, tt.want)
				}
				if note := "The strategy 'mild' runs as 'free', from which it derives"; strings.HasPrefix(tt.name, "a strategy") && strings.Count(said, note) != 1 {
					t.Errorf("%s does not say once what the strategy runs as: %s", command, said)
				}
				if note := "The strategy 'mitogen_free' runs as 'free'"; tt.name == "Mitogen" && strings.Count(said, note) != 1 {
					t.Errorf("%s does not say once what the strategy means: %s", command, said)
				}
			}
		})
	}
}

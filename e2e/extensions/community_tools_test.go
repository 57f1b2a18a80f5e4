package extensions

import (
	"strings"
	"testing"
)

// TestCommunityTools: programs that start ansible-playbook run Volant through the shims.
func TestCommunityTools(t *testing.T) {
	for tool, command := range map[string]string{
		"molecule":  "molecule converge",
		"navigator": "ansible-navigator run site.yml -i hosts --ee false --mode stdout",
		"runner":    "ansible-runner run . --project-dir . --inventory $PWD/hosts -p site.yml",
	} {
		t.Run(tool, func(t *testing.T) {
			l := communityProject(t)
			useShims(l)
			l.File("molecule/default/converge.yml", "- import_playbook: ../../site.yml\n")
			l.File("molecule/default/molecule.yml", "prerun: false\ndependency: {enabled: false}\nplatforms: [{name: one}]\n"+
				"driver: {name: default, options: {managed: false, ansible_connection_options: {ansible_connection: local}}}\n")
			l.Want(runShell(l, command), 0, 0, "RUNNING HANDLER [Handle]")
			if runShell(l, "ls .local/state/volant/records") == "" {
				t.Error("it was not Volant that ran the playbook")
			}
		})
	}
}

// TestCommunityGalaxy: `volant check` names what is missing, ansible-galaxy installs it, and it runs.
func TestCommunityGalaxy(t *testing.T) {
	l := communityProject(t)
	useShims(l)
	l.File("src/role/tasks/main.yml", "- debug: {msg: from the role}\n")
	l.File("src/role/meta/main.yml", "dependencies: []\n")
	l.File("src/tools/galaxy.yml", "{namespace: acme, name: tools, version: 1.2.0, readme: README.md, authors: [acme]}\n")
	l.File("src/tools/plugins/strategy/eager.py", "from ansible.plugins.strategy.free import StrategyModule as Free\nclass StrategyModule(Free):\n    pass\n")
	l.File("src/tools/plugins/strategy/alien.py", "from ansible.plugins.strategy import StrategyBase\nclass StrategyModule(StrategyBase):\n    pass\n")
	l.File("roles.yml", "- {name: greeter, src: 'git+file://"+l.Home+"/src/role'}\n")
	l.File("use.yml", "- {hosts: all, gather_facts: false, roles: [greeter]}\n")
	l.File("missing.yml", "- {hosts: all, strategy: acme.tools.eager, tasks: [{ping: , connection: acme.tools.wire, become: true, become_method: acme.tools.gate}]}\n")
	l.Want(runShell(l, "ANSIBLE_VARS_ENABLED=acme.tools.know ANSIBLE_CALLBACKS_ENABLED=acme.tools.tell ANSIBLE_CACHE_PLUGIN=acme.tools.keep "+l.Bin+"/volant check use.yml missing.yml || true"), 0, 0,
		"greeter", "acme.tools.eager", "uses these plugins from it: eager, gate, wire", "acme.tools.tell", "acme.tools.keep", "acme.tools.know")
	l.Want(runShell(l, `(cd src/role; git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm role)
		ansible-galaxy collection build src/tools
		ansible-galaxy collection install --offline acme-tools-1.2.0.tar.gz
		ansible-galaxy role install -r roles.yml
		ANSIBLE_STRATEGY=acme.tools.eager ansible-playbook -i hosts use.yml`), 0, 0, "runs as 'free'", "from the role")
	out := runShell(l, "ANSIBLE_STRATEGY=acme.tools.alien ansible-playbook -i hosts use.yml || echo exit $?")
	if !strings.Contains(out, "'acme.tools.alien'") || !strings.Contains(out, "exit 4") || strings.Contains(out, "PLAY") {
		t.Errorf("a strategy of its own is not refused:\n%s", out)
	}
}

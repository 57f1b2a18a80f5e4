package connections

import (
	"os"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// The tests of this file need no container manager: its program is a script that runs the command
// on this machine.

// lastArgument runs the last argument of a script with the agent's home in the project.
const lastArgument = `echo "$*" | tr '\n' ' ' >>"$HOME/calls"; echo >>"$HOME/calls"
for last; do :; done
VOLANT_AGENT_HOME=$HOME/agent exec /bin/sh -c "$last"`

func quickProject(t *testing.T, inventory string) *project {
	t.Parallel()
	p := projectWithCore(t, harness.Reference(t))
	p.Env = append(p.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"), harness.RemoteTmp)
	p.File("hosts", inventory+"\n")
	p.File("raw.yml", "- {hosts: all, gather_facts: false, tasks: [raw: echo MARK]}\n")
	return p
}

func TestTokenIsNoArgument(t *testing.T) {
	p := quickProject(t, "web ansible_connection=kubectl ansible_kubectl_token=s3cret-t0ken ansible_kubectl_server=https://localhost:1")
	p.script("kubectl", `case "$*" in *"config view"*) exit 1;; esac; grep -q s3cret-t0ken "$2" || exit 1
`+lastArgument)
	if run := p.volant("-vvvv", "-i", "hosts", "raw.yml").usesAgent(t, 2); strings.Contains(run.out+strings.Join(run.calls, ""), "s3cret") {
		t.Errorf("expected no token in the output and the arguments, got:\n%s\n%s", run.out, run.calls)
	}
}

func TestAgentMakesWayForLocalTasks(t *testing.T) {
	p := quickProject(t, "web ansible_connection=community.general.lxd")
	p.script("lxc", lastArgument)
	p.volant("-i", "hosts", p.File("site.yml", `- hosts: web
  gather_facts: false
  tasks:
    - raw: ls $HOME/agent/*/bin/volant-agent-*
    - {raw: "! ls agent/*/bin/volant-agent-*", delegate_to: localhost}
    - raw: "true"
`)).usesAgent(t, 4)
}

func TestUpgradeInstallsNothing(t *testing.T) {
	p := quickProject(t, "web ansible_connection=kubectl")
	p.script("kubectl", lastArgument)
	if run := p.play(p.Bin+"/volant", "agent", "upgrade", "-i", "hosts", "all").passes(t); len(run.calls) > 0 {
		t.Errorf("expected the pod to be left alone, got %q:\n%s", run.calls, run.out)
	}
}

func TestPluginReportsAMissingInstance(t *testing.T) {
	p := quickProject(t, "web ansible_connection=community.general.lxd")
	p.script("lxc", "echo 'Error: Instance not found' >&2; exit 1")
	if run := p.volant("-i", "hosts", "raw.yml"); run.code != 4 || !strings.Contains(run.out, "instance not found: web") {
		t.Errorf("expected the plugin's error and exit code 4, got %d:\n%s", run.code, run.out)
	}
	p.script("lxc", lastArgument)
	if run := p.volant("-i", "hosts", "raw.yml").usesAgent(t, 2); strings.Contains(run.calls[0], "MARK") {
		t.Errorf("expected the agent once the instance exists, got %q", run.calls)
	}
}

// ownPlugin documents an option that Volant lacks, and answers every command itself.
const ownPlugin = `DOCUMENTATION = """
name: kubectl
options:
  cluster:
    vars: [{name: ansible_kubectl_cluster}]
"""
from ansible.plugins.connection.local import Connection as Local

class Connection(Local):
    transport = "kubectl"

    def exec_command(self, cmd, in_data=None, sudoable=True):
        return 0, b"from the plugin", b""
`

func TestPluginRunsWhereItDiffers(t *testing.T) {
	for name, test := range map[string]struct{ file, variables string }{
		"plugin of the project": {"connection_plugins/kubectl.py", "ansible_connection=kubectl"},
		"unknown option": {
			"collections/ansible_collections/kubernetes/core/plugins/connection/kubectl.py",
			"ansible_connection=kubernetes.core.kubectl ansible_kubectl_cluster=east",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := quickProject(t, "web "+test.variables)
			p.script("kubectl", lastArgument)
			p.File(test.file, ownPlugin)
			if run := p.volant("-v", "-i", "hosts", "raw.yml").passes(t); len(run.calls) > 0 || !strings.Contains(run.out, "from the plugin") {
				t.Errorf("expected only the plugin to run, got %q:\n%s", run.calls, run.out)
			}
		})
	}
}

func TestHostChoosesNoArguments(t *testing.T) {
	p := quickProject(t, "web ansible_connection=kubectl")
	p.script("kubectl", lastArgument)
	for _, variable := range []string{"ansible_kubectl_pod", "ansible_kubectl_extra_args"} {
		run := p.volant("-i", "hosts", p.File("site.yml", `- hosts: web
  gather_facts: false
  tasks:
    - {raw: printf %s%s -- kubeconfig=x, register: answer}
    - {raw: "true", vars: {`+variable+`: "{{ answer.stdout }}"}}
`))
		if run.code == 0 || !strings.Contains(run.out, variable+" was named by a managed host") {
			t.Errorf("expected %s to be refused, got exit code %d:\n%s", variable, run.code, run.out)
		}
	}
}

// TestLocalCommandsNeedNoPython: python3 on PATH replaces the Python of the private ansible-core
// only for its libraries, so a shim there does not make each item start it.
func TestLocalCommandsNeedNoPython(t *testing.T) {
	p := quickProject(t, "")
	p.sh("mkdir -p .local/share/volant; ln -s " + p.core + " .local/share/volant/ansible-core")
	p.logCalls("python3", "/usr/bin/python3")
	p.File("site.yml", "- {hosts: localhost, gather_facts: false, tasks: [{command: 'true', loop: [1, 2, 3]}]}\n")
	if run := p.volant("site.yml").passes(t); len(run.calls) > 0 {
		t.Errorf("expected no start of Python, got %q", run.calls)
	}
	p.File("hosts", "localhost ansible_connection=local ansible_python_interpreter="+p.Home+"/bin/python3\n")
	if run := p.volant("-i", "hosts", "site.yml").passes(t); len(run.calls) < 3 {
		t.Errorf("expected a configured interpreter to start for each item, got %q", run.calls)
	}
}

package connections

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

const ping = "- {hosts: all, gather_facts: false, tasks: [ping: ]}\n"

// seven has seven tasks, of which the last needs Python.
const seven = `- hosts: web
  gather_facts: false
  tasks:
    - file: {path: /tmp/site, state: directory, mode: "755"}
    - copy: {dest: /tmp/site/a, content: "a\n", mode: "644"}
    - lineinfile: {path: /tmp/site/b, line: b, create: true, mode: "644"}
    - stat: {path: /tmp/site/a}
    - command: cat /tmp/site/a
    - slurp: {src: /tmp/site/b}
    - community.general.ini_file: {path: /tmp/site/c, section: s, option: o, value: v, mode: "644"}
`

// surroundings prints where, as whom and with which environment a task runs. A module that
// cannot read its working directory moves to its temporary one.
const surroundings = `- hosts: web
  gather_facts: false
  tasks:
    - {shell: 'echo "$(id -un) ${PWD%%/.ansible/*} $HOME $FLAVOR $PATH $(umask)"', register: seen}
    - debug: {msg: "SEEN {{ seen.stdout }}"}
`

// findOurs lists the files that an agent has left.
const findOurs = `find /dev /home /root /run /srv /tmp /var -iname "*volant*"`

// manager describes a container manager that has a container named web.
type manager struct {
	variables string   // of the inventory
	exec      string   // runs a command in web
	twins     []string // each variable leads to another container named web
	// hasUsers is set if the plugin can choose the user, hasStopped if there is a container named
	// stopped, and keepsProcesses if processes outlive the command that has started them.
	hasUsers, hasStopped, keepsProcesses bool
}

// test runs the cases that all managers share.
func (m manager) test(p *project) {
	p.File("hosts", "web "+m.variables+"\n")
	run := func(name string, test func(*project)) { p.T.Run(name, func(t *testing.T) { test(p.in(t)) }) }
	run("seven tasks", m.testSevenTasks)
	run("surroundings", m.testSurroundings)
	run("errors", m.testErrors)
	if m.keepsProcesses {
		run("background job", m.testBackgroundJob)
	}
	if m.twins != nil {
		run("twins", m.testTwins)
	}
	run("nothing stays", func(p *project) {
		testwait.Until(p.T, "the container to have no file of the agent", func() bool { return p.sh(m.exec+" sh -c '"+findOurs+"'") == "" })
	})
}

func (m manager) testSevenTasks(p *project) {
	p.File("seven.yml", seven)
	want := p.ansible("-i", "hosts", "seven.yml").passes(p.T)
	p.sh(m.exec + " rm -r /tmp/site")
	got := p.volant("-i", "hosts", "seven.yml").usesAgent(p.T, 3)
	if diff := cmp.Diff(harness.Recap(want.out), harness.Recap(got.out)); diff != "" {
		p.T.Errorf("the recap differs (-ansible-core +volant):\n%s", diff)
	}
	if found := p.sh(m.exec + " sh -c '" + findOurs + "'"); found != "" {
		p.T.Errorf("expected no file of the agent when the run returns, found:\n%s", found)
	}
	p.T.Logf("ansible-core: %d executions, %v; volant: %d executions, %v", len(want.calls), want.took, len(got.calls), got.took)
}

// linesWith returns the lines of the output that have the text.
func (o outcome) linesWith(text string) (lines []string) {
	for line := range strings.Lines(o.out) {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (m manager) testSurroundings(p *project) {
	p.File("surroundings.yml", surroundings)
	logins := [][]string{nil, {"--become", "--become-user=app"}}
	if m.hasUsers {
		logins = append(logins, []string{"--user=app"})
	}
	for _, login := range logins {
		args := append([]string{"-i", "hosts", "surroundings.yml", "-e", "ansible_pipelining=true"}, login...)
		want, got := p.ansible(args...).passes(p.T), p.volant(args...).usesAgent(p.T, 3)
		if diff := cmp.Diff(want.linesWith("SEEN"), got.linesWith("SEEN")); diff != "" {
			p.T.Errorf("with %v, the task sees something else (-ansible-core +volant):\n%s", login, diff)
		}
	}
}

func (m manager) testErrors(p *project) {
	inventory := "missing " + m.variables + "\n"
	if m.hasStopped {
		inventory += "stopped " + m.variables + "\n"
	}
	args := []string{"-i", p.File("broken", inventory), p.File("errors.yml", `- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {raw: "true", ignore_unreachable: true, register: raw}
    - {ping: , ignore_unreachable: true, register: module}
    - debug: {msg: "SEEN {{ inventory_hostname }} {{ raw.rc | default('') }} {{ raw.msg }} {{ module.msg[:36] }}"}
    - ping:
`), "--forks=1"}
	want, got := p.ansible(args...), p.volant(args...)
	summary := func(o outcome) string {
		return fmt.Sprint(o.code, harness.Recap(o.out), slices.Sorted(slices.Values(o.linesWith("SEEN"))))
	}
	if want.code != 4 || summary(want) != summary(got) {
		p.T.Errorf("expected %s, got %s:\n%s", summary(want), summary(got), got.out)
	}
}

// testBackgroundJob checks that a job outlives the run.
func (m manager) testBackgroundJob(p *project) {
	p.volant("-i", "hosts", p.File("job.yml", `- hosts: web
  gather_facts: false
  tasks:
    - {shell: "until [ -e /tmp/go ]; do sleep 0.1; done; touch /tmp/done", async: 300, poll: 0}
`)).usesAgent(p.T, 3)
	p.sh(m.exec + " touch /tmp/go")
	testwait.Until(p.T, "the job to finish", func() bool { return p.succeeds(m.exec + " test -e /tmp/done") })
}

// testTwins checks that hosts whose containers have the same name do not share a link.
func (m manager) testTwins(p *project) {
	inventory := "first ansible_host=web " + m.variables + "\n"
	for i, twin := range m.twins {
		inventory += fmt.Sprintf("twin%d ansible_host=web %s %s\n", i, m.variables, twin)
	}
	p.volant("-i", p.File("twins", inventory), p.File("twins.yml", `- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: /tmp/name, content: "{{ inventory_hostname }}"}
    - command: grep -x {{ inventory_hostname }} /tmp/name
`)).usesAgent(p.T, 2*(1+len(m.twins)))
}

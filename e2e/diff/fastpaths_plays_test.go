package diff

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// A subject is something of a host that a fast path may remember. In its texts, <a|b> stands
// for a random one of the alternatives. Commands run in /run/w (testdata/fastpaths/world.sh).
type subject struct {
	contexts []string // keywords under which the tasks run
	tasks    []string // tasks whose results depend on it
	changes  []string // shell commands that change it
}

var (
	processTasks = []string{
		`probe: {}`,
		`shell: "env | grep ^PROBE | sort; umask; ulimit -n; id; date +%Z"`,
		`copy: {content: <one|two>, dest: /run/w/files/<a|b>}`,
	}
	becomeContexts = []string{
		`become: true, become_user: <root|app>`,
		`become: true, become_user: <root|app>, become_flags: <-i|-H -S -n -i|--login>`,
		`become: true, become_user: <root|app>, become_method: su, become_flags: "<-|-l|>"`,
	}
	plainContexts = []string{`become: false`, `become: false`, `check_mode: true`, `diff: true`, `become: true, become_user: app`}
)

var subjects = []subject{
	{ // files
		plainContexts,
		[]string{
			`copy: {content: "<one|two>\n", dest: /run/w/files/<a|b>, mode: "<0600|0644>"}`,
			`copy: {src: source, dest: /run/w/files/<a|b>}`,
			`template: {src: template.j2, dest: /run/w/files/<a|b>}`,
			`lineinfile: {path: /run/w/files/<a|b>, line: <one|two>, state: <present|absent>, create: true}`,
			`blockinfile: {path: /run/w/files/<a|b>, block: <one|two>, create: true}`,
			`replace: {path: /run/w/files/<a|b>, regexp: <one|two>, replace: <one|two>}`,
			`file: {path: /run/w/files/<a|b>, <mode: "0640"|owner: app|state: absent|state: directory>}`,
			`stat: {path: /run/w/files/<a|b>, follow: <true|false>, get_mime: false, get_attributes: false}`,
			`slurp: {src: /run/w/files/<a|b>}`,
			`find: {paths: /run/w/files, patterns: <a|b>, contains: <one|two>}`,
			`command: {cmd: cat /run/w/files/a, <creates|removes>: /run/w/files/<a|b>}`,
		},
		[]string{
			`bin/put files/<a|b> <one|two>`, `bin/put files/<a|b> <one|two>`, `rm -rf files/<a|b>`, `rm -rf files/*`,
			`chmod <600|644> files/<a|b>`, `chown <app|root> files/<a|b>`, `rm -rf files/a; ln -s b files/a`, `bin/put project/source <one|two>`,
			`bin/put project/template.j2 '<one|two>'`,
		},
	},
	{ // what the login of another user reads
		becomeContexts, processTasks,
		[]string{
			`bin/put /etc/profile.d/probe.sh 'export PROBE_PROFILE=<one|two>' 'umask <022|027>'`,
			`bin/put <root|app>/.profile 'export PROBE_HOME=<one|two>' '. /run/w/sourced 2>/dev/null'`,
			`bin/put sourced 'export PROBE_SOURCED=<one|two>'`,
			`bin/put sudo.env PROBE_SUDO=<one|two>`,
			`bin/put /etc/environment PROBE_PAM=<one|two>`,
			`bin/put /etc/security/limits.d/probe.conf '<app|root> soft nofile <900|800>'`,
			`f=</etc/security/limits.d/probe.conf|/etc/environment>; sed '<|s/900/800/; s/one/two/>' $f >$f.new && mv $f.new $f`,
			`chmod <600|644> /etc/environment; touch /etc/<environment|other>`,
			`sed -i 's/^extra:.*/extra:x:54322:<app|root|>/' /etc/group`,
		},
	},
	{ // an interpreter that is a script
		[]string{`vars: {ansible_python_interpreter: /run/w/bin/python}<|, become: true, become_user: app>`},
		processTasks,
		[]string{`bin/put bin/python '#!/bin/sh' 'export PROBE_WRAPPER=<one|two>' 'umask <022|027>' 'exec </usr|/run/w/venv>/bin/python3 "$@"'`},
	},
	{ // what Python runs when it starts
		[]string{
			`vars: {ansible_python_interpreter: /run/w/venv/bin/python}`,
			`environment: {PYTHONPATH: /run/w/path}`,
			`environment: {PYTHONOPTIMIZE: "<1|>", PROBE_TASK: <one|two>}`,
		},
		processTasks,
		[]string{
			`bin/put <site|path>/package.py 'VALUE = "<one|three>"'; rm -rf site/__pycache__ path/__pycache__`,
			`bin/put path/sitecustomize.py 'import builtins, os' 'builtins.customized = os.environ["PROBE_SITE"] = "<one|two>"'; rm -rf path/__pycache__`,
			`bin/put site/probe.pth 'import builtins, os; builtins.from_pth = os.environ["PROBE_PTH"] = open("/run/w/project/source").read()'`,
			`bin/put project/source <one|two>`,
			`rm -f <site/probe.pth|path/sitecustomize.py|site/package.py|path/package.py>`,
		},
	},
	{ // the shell that starts modules
		[]string{`vars: {ansible_shell_executable: /bin/bash}<|, become: true, become_user: app>`, `environment: {BASH_ENV: /run/w/sourced}`},
		append([]string{`shell: {cmd: "echo $PROBE_SOURCED", executable: /bin/bash}`, `shell: "echo {a,b}"`}, processTasks...),
		[]string{`bin/put sourced 'export PROBE_SOURCED=<one|two>'`},
	},
	{ // accounts
		[]string{`become: false`, `check_mode: true`},
		[]string{
			`probe: {}`,
			`getent: {database: passwd, key: guest, fail_key: false}`,
			`file: {path: /run/w/files, owner: <guest|root>, group: <extra|root>}`,
			`stat: {path: /run/w/files, get_mime: false, get_attributes: false}`,
			`group: {name: extra, gid: 54322}`,
			`user: {name: app, groups: "<extra|>", create_home: false}`,
		},
		[]string{
			`sed -i /^guest:/d /etc/passwd; echo guest:x:5432<3|4>:54321::/:/bin/sh >>/etc/passwd`,
			`sed -i /^guest:/d /etc/passwd`,
			`sed -i 's/^extra:.*/extra:x:54322:<app|root|>/' /etc/group`,
		},
	},
	{ // time zone, host names and facts
		plainContexts,
		[]string{
			`probe: {}`,
			`file: {path: /run/w/files/time, state: touch, modification_time: "202001010000.00", access_time: "202001010000.00"}`,
			`setup: {gather_subset: ["!all", "!min", <local|distribution|user|dns>]}`,
		},
		[]string{
			`ln -sf /usr/share/zoneinfo/<Asia/Tokyo|UTC|Africa/Lagos> /etc/localtime`,
			`bin/put /etc/hosts "$(sed 's/.* moving.test/127.0.0.<2|3> moving.test/' /etc/hosts)"`,
			`bin/put /etc/ansible/facts.d/probe.fact '{"value": "<one|two>"}'; chmod 644 /etc/ansible/facts.d/probe.fact`,
			`bin/put /etc/ansible/facts.d/probe.fact '#!/bin/sh' 'echo "[\"$(cat /run/w/project/source)\"]"'; chmod 755 /etc/ansible/facts.d/probe.fact`,
			`bin/put project/source <one|two>`,
			`bin/put /etc/debian_version <12.1|12.2>`,
		},
	},
	{ // the controller's files and plugins
		[]string{`become: false`},
		[]string{
			`debug: {msg: "{{ 1 | count_calls }} {{ lookup('file', 'source') }} {{ lookup('template', 'template.j2') }}"}`,
			`debug: {msg: "{{ item | count_calls }}"}, loop: [1, 2]`,
			`include_vars: vars.yml`,
			`copy: {src: source, dest: /run/w/files/<a|b>}`,
		},
		[]string{`bin/put project/source <one|two>`, `bin/put project/template.j2 <one|two>`, `bin/put project/vars.yml 'included: <one|two>'`},
	},
	{ // native filters of collections
		[]string{`become: false`},
		[]string{
			`debug: {msg: "{{ [{'a': lookup('file', 'source')}, {'a': 0}] | <|community.general.>json_query('<[*].a|[?a]|[-1].b|length(@)>') }}"}`,
			`debug: {msg: "{{ [lookup('file', 'source'), '10.0.0.<0|9>/24', 'fe80::1'] | ansible.utils.<ipaddr|ipv4|ipv6>('<address|net|private|-1>') }}"}`,
			`debug: {msg: "{{ [[lookup('file', 'source'), '::1' | ansible.utils.ipwrap]] | community.general.dict }}"}`,
		},
		[]string{`bin/put project/source <one|192.0.2.1|2001:db8::/32>`},
	},
}

// moduleChanges are made between runs only: ansible-core reads a module or plugin once in a run.
var moduleChanges = []string{
	`bin/put project/filter_plugins/counter.py "$(sed 's/len(CALLS).*/len(CALLS) + <1|2>/' project/filter_plugins/counter.py)"`,
	`bin/put project/module_utils/version.py 'VERSION = "<one|two>"'`,
	`bin/put project/library/probe.py "$(sed 's/^RELEASE = .*/RELEASE = "<one|two>"/' project/library/probe.py)"`,
}

var alternatives = regexp.MustCompile(`<[^<>]*\|[^<>]*>`)

// playGenerator makes plays that observe a subject, change it and observe it again.
type playGenerator struct{ *rand.Rand }

// pick returns one of the texts with its alternatives resolved. An alternative has no angle
// brackets, and at least one bar, so redirections of the shell are left alone.
func (g playGenerator) pick(texts ...string) string {
	return alternatives.ReplaceAllStringFunc(texts[g.IntN(len(texts))], func(s string) string {
		all := strings.Split(s[1:len(s)-1], "|")
		return all[g.IntN(len(all))]
	})
}

func (g playGenerator) subject() subject { return subjects[g.IntN(len(subjects))] }

// playbook returns n plays.
func (g playGenerator) playbook(n int) string {
	var b strings.Builder
	for play := range n {
		fmt.Fprintf(&b, "- hosts: all:!idle\n  gather_facts: false\n  ignore_errors: true\n  tasks:\n")
		s := g.subject()
		context := g.pick(s.contexts...)
		observe := g.pick(s.tasks...) + ", " + context
		tasks := []string{observe}
		for range 1 + g.IntN(2) {
			changes := s.changes
			if g.IntN(5) == 0 {
				changes = g.subject().changes
			}
			tasks = append(tasks, g.changeTask(g.pick(changes...)))
		}
		if g.IntN(3) == 0 {
			tasks = append(tasks, g.pick(s.tasks...)+", "+context)
		}
		for i, task := range append(tasks, observe) {
			fmt.Fprintf(&b, "    - {name: play %d task %d, %s}\n", play, i, task)
		}
	}
	return b.String()
}

// changeTask runs the command on the host: in a task, or without the agent's knowledge.
func (g playGenerator) changeTask(command string) string {
	quoted, _ := json.Marshal(inWorld(command))
	if g.IntN(3) == 0 {
		return fmt.Sprintf("raw: %s", quoted)
	}
	return fmt.Sprintf(`debug: {msg: "{{ lookup('pipe', change) }}"}, vars: {change: %s}`, quoted)
}

// changesBetweenRuns returns a shell program.
func (g playGenerator) changesBetweenRuns() string {
	commands := []string{g.pick(moduleChanges...)}
	for range g.IntN(6) {
		commands = append(commands, g.pick(g.subject().changes...))
	}
	return inWorld(strings.Join(commands, "; "))
}

// inWorld ignores failures: a change may not apply to the state that earlier ones left.
func inWorld(command string) string {
	return "cd /run/w && { umask 022; " + command + "; true; } 2>/dev/null"
}

package extensions

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

var communityVenv = flag.String("community", "", "a virtual environment with the community package")

// communityProject is testdata/community in a directory of its own. It runs with the package
// `ansible`, which `make check NAME=plugins` installs.
func communityProject(t *testing.T) *harness.Lab {
	t.Helper()
	venv := *communityVenv
	if venv == "" {
		t.Skip("needs the community package: make check NAME=plugins")
	}
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	home, err := os.MkdirTemp("", "vc") //nolint:usetesting // sockets below it need short paths
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	if err := os.CopyFS(home, os.DirFS("testdata/community")); err != nil {
		t.Fatal(err)
	}
	l := &harness.Lab{T: t, Bin: bin, Home: home, Env: []string{
		"HOME=" + home, "PATH=" + venv + "/bin:/usr/bin:/bin", "LANG=C.UTF-8", "VOLANT_ANSIBLE_CORE=" + venv, "ANSIBLE_NOCOLOR=1", harness.RemoteTmp,
		"GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
	}}
	l.File("ansible.cfg", "[defaults]\nforks = 1\nhost_key_checking = false\ndeprecation_warnings = false\ninterpreter_python = "+venv+"/bin/python\n"+
		"[persistent_connection]\nconnect_timeout = 120\ncommand_timeout = 120\n")
	l.File("hosts", "one ansible_connection=local\n")
	return l
}

// runShell runs a script in the project, which must succeed.
func runShell(l *harness.Lab, script string) string {
	l.T.Helper()
	out, code := l.Run(2*time.Minute, "/bin/bash", "-ec", script)
	l.Want(out, code, 0)
	return out
}

// useShims makes ansible-core's command names run Volant.
func useShims(l *harness.Lab) {
	l.T.Helper()
	runShell(l, l.Bin+"/volant shims shims")
	l.Env = append(l.Env, "PATH="+l.Home+"/shims:"+*communityVenv+"/bin:/usr/bin:/bin")
}

// startMocks starts mocks.py, and points the project's plugins at it.
func startMocks(l *harness.Lab) {
	l.T.Helper()
	cmd := exec.CommandContext(l.T.Context(), *communityVenv+"/bin/python", "mocks.py", l.File("received", ""))
	cmd.Dir, cmd.Stderr = l.Home, l.T.Output()
	_, _ = cmd.StdinPipe() // it fails only after Start
	ports, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		l.T.Fatal(err)
	}
	l.T.Cleanup(func() { _ = cmd.Wait() })
	var web, ssh, logstash string
	if _, err := fmt.Fscan(ports, &web, &ssh, &logstash); err != nil {
		l.T.Fatal(err)
	}
	l.Env = append(l.Env, "WEB_PORT="+web, "SWITCH_PORT="+ssh, "LOGSTASH_SERVER=127.0.0.1", "LOGSTASH_PORT="+logstash,
		"SLACK_WEBHOOK_URL=http://127.0.0.1:"+web+"/slack", "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:"+web, "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf")
}

// idsAndTimes differ between any two runs.
var idsAndTimes = regexp.MustCompile(`_[0-9a-f]{6}_|[0-9a-f]{8}-[0-9a-f-]{27}|\d+:\d\d:\d\d(\.\d+)?|\d+ seconds|-* \d+\.\d\ds`)

// sideBySide runs a script with ansible-core and with Volant. Both must print the same, with
// all the texts in it, and send the same to the mocks.
func sideBySide(t *testing.T, script string, texts ...string) {
	t.Helper()
	var results [2][]string
	for i := range results {
		l := communityProject(t)
		if i == 1 {
			useShims(l)
		}
		startMocks(l)
		out := runShell(l, script+"\nsleep 1; sort -s -k1,1 received")
		l.Want(out, 0, 0, texts...)
		results[i] = strings.Split(idsAndTimes.ReplaceAllString(strings.ReplaceAll(out, l.Home, ""), "*"), "\n")
	}
	if diff := cmp.Diff(results[0], results[1]); diff != "" {
		t.Errorf("-ansible-core +volant:\n%s", diff)
	}
}

// TestCommunityConnections: network_cli, httpapi, winrm and psrp, with passwords from the command line.
func TestCommunityConnections(t *testing.T) {
	const run = "echo login-secret > login; echo enable-secret > enable\n" +
		"ansible-playbook -v -i devices.yml -u admin --connection-password-file login --become-password-file enable "
	t.Run("network", func(t *testing.T) {
		sideBySide(t, run+"network.yml", "15.6(3)M2", "/restconf/data/sw",
			"switch login\nswitch configured ip domain name mock.example\nswitch logout\nswitch login\nswitch logout\n")
	})
	t.Run("windows", func(t *testing.T) {
		sideBySide(t, run+"windows.yml || echo exit $?", "exit 4", `ok: [by_psrp] => {"arguments": {"data": "Windows"}`,
			`ok: [by_winrm] => {"arguments": {"data": "Windows"}`, `"operator"`, `"become_secret": true`, "credentials were rejected")
	})
}

// TestCommunityCallbacks: callbacks print and send what they do with ansible-core.
func TestCommunityCallbacks(t *testing.T) {
	const run = " ansible-playbook -i hosts site.yml"
	t.Run("services", func(t *testing.T) {
		sideBySide(t, "ANSIBLE_CALLBACKS_ENABLED=community.general.slack,community.general.logstash,community.general.opentelemetry"+run,
			"Playbook Complete", "logstash ['task', 'FAILED'", "span Handle")
	})
	t.Run("ara", func(t *testing.T) {
		sideBySide(t, "export ARA_LOG_LEVEL=ERROR; ANSIBLE_CALLBACK_PLUGINS=$(python -m ara.setup.callback_plugins)"+run+`
			ara playbook list -f value -c status -c tasks -c results -c hosts
			ara playbook list --long -f value -c files
			ara task list --long -f value -c status -c name -c action -c lineno -c handler
			ara result list -f value -c status`, "completed 6 6 1")
	})
	t.Run("role variables", func(t *testing.T) {
		sideBySide(t, `mkdir -p roles/web/{tasks,vars,defaults}
			echo '- ping:' > roles/web/tasks/main.yml
			echo 'port_of_web: 80' > roles/web/defaults/main.yml
			echo 'ansible_callback_diy_runner_on_ok_msg: "{{ role_name }} {{ port_of_web }} {{ site }} {{ ansible_callback_diy.task.tags }}"' > roles/web/vars/main.yml
			echo '- {hosts: all, gather_facts: false, roles: [{role: web, site: shop, tags: front}]}' > web.yml
			ANSIBLE_STDOUT_CALLBACK=community.general.diy ansible-playbook -i hosts web.yml`, "web 80 shop ['front']")
	})
	t.Run("profile", func(t *testing.T) { // built in; sorted by duration
		sideBySide(t, "ANSIBLE_CALLBACKS_ENABLED=ansible.posix.timer,ansible.posix.profile_tasks,ansible.posix.profile_roles"+run+" 2>&1 | grep [a-z] | sort", "Playbook run took")
	})
	t.Run("json", func(t *testing.T) { // built in; docs/reference/plugins.md names what differs
		sideBySide(t, "ANSIBLE_STDOUT_CALLBACK=ansible.posix.json"+run+` | grep -vE '"(id|path|exception|_ansible_.*)"'`, `"ping": "one"`)
	})
	for collection, names := range map[string]string{
		"community.general.": "diy dense counter_enabled default_without_diff selective tasks_only timestamp unixy", "ansible.posix.": "debug jsonl",
	} {
		for name := range strings.FieldsSeq(names) {
			t.Run(name, func(t *testing.T) {
				sideBySide(t, "ANSIBLE_STDOUT_CALLBACK="+collection+name+run+" 2> errors; cat errors", "one")
			})
		}
	}
}

// TestCommunityCaches: a second run finds the facts of the first.
func TestCommunityCaches(t *testing.T) {
	for _, name := range []string{"yaml", "pickle"} {
		sideBySide(t, "export ANSIBLE_CACHE_PLUGIN=community.general."+name+` ANSIBLE_CACHE_PLUGIN_CONNECTION=facts
			ansible-playbook -i hosts site.yml; ls facts; ansible one -i hosts -m debug -a var=kept`, `"kept": "in the cache"`)
	}
}

// noNetwork keeps plugins from the servers that they call by default.
const noNetwork = `import sys
def refuse(event: str, args: tuple) -> None:
    if event == 'socket.getaddrinfo' and args[0] == '127.0.0.1':  # ansible-core's self-test; it sends nothing
        return
    if event in ('socket.connect', 'socket.sendto', 'socket.getaddrinfo', 'socket.gethostbyname', 'socket.gethostbyaddr'):
        raise OSError('this test has no network')
sys.addaudithook(refuse)
`

// TestCommunityPluginsLoad: every callback, cache and vars plugin of the package runs, or has
// the warnings and the exit code that it has with ansible-core.
func TestCommunityPluginsLoad(t *testing.T) {
	l := communityProject(t)
	startMocks(l) // which also keeps opentelemetry from gRPC, whose sockets are not Python's
	l.Env = append(l.Env, "PYTHONPATH="+filepath.Dir(l.File("python/sitecustomize.py", noNetwork)), "ANSIBLE_LOG_FOLDER="+l.Home, "ANSIBLE_CACHE_PLUGIN_CONNECTION=facts")
	l.File("short.yml", "- {hosts: all, gather_facts: false, tasks: [set_fact: {a: 1, cacheable: true}]}\n")
	complaint := regexp.MustCompile(`(?m)^\[(WARNING|ERROR)\].*|^exit \d+`)
	for kind, setting := range map[string]string{"callback": "ANSIBLE_CALLBACKS_ENABLED", "cache": "ANSIBLE_CACHE_PLUGIN", "vars": "ANSIBLE_VARS_ENABLED"} {
		files, _ := filepath.Glob(*communityVenv + "/lib/*/site-packages/ansible_collections/*/*/plugins/" + kind + "/[a-z]*.py")
		if len(files) == 0 {
			t.Errorf("the package has no %s plugins", kind)
		}
		for _, file := range files {
			_, name, _ := strings.Cut(strings.TrimSuffix(file, ".py"), "ansible_collections/")
			name = strings.NewReplacer("/plugins/"+kind+"/", ".", "/", ".").Replace(name)
			variable := setting
			if text, _ := os.ReadFile(file); regexp.MustCompile(`CALLBACK_TYPE = .stdout`).Match(text) {
				variable = "ANSIBLE_STDOUT_CALLBACK"
			}
			t.Run(kind+"/"+name, func(t *testing.T) {
				complaints := func(program string) []string {
					out := runShell(l, "rm -rf facts; "+variable+"="+name+" "+program+" -i hosts short.yml || echo exit $?")
					out = strings.ReplaceAll(out, "The cache plugin '"+name+"' failed, so facts are not cached: ", "") // which Volant puts before the reason
					return slices.Compact(slices.Sorted(slices.Values(complaint.FindAllString(out, -1))))
				}
				if want, got := complaints("ansible-playbook"), complaints(l.Bin+"/volant playbook"); !slices.Equal(want, got) {
					t.Errorf("ansible-core: %q\nvolant: %q", want, got)
				}
			})
		}
	}
}

package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestTasksFollowSSHConfig changes where one inventory host leads, between tasks and between
// runs, while the agents of both machines are known.
func TestTasksFollowSSHConfig(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "2")
	text, err := os.ReadFile(filepath.Join(l.Dir, "ssh_config"))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range []string{"h1", "h2"} {
		l.File(h+".conf", strings.Replace(string(text), "Host "+h+"\n", "Host web\n", 1))
		if out, code := l.Exec(h, `echo `+h+` > "$HOME/name"`); code != 0 {
			t.Fatal(out)
		}
	}
	l.File("main.conf", "Include "+l.Home+"/current.conf\n")
	l.File("exec.conf", "Match exec \"grep -q h1 "+l.Home+"/choice\"\nInclude "+l.Home+"/h1.conf\nMatch all\nInclude "+l.Home+"/h2.conf\n")
	hosts := l.File("web.ini", "web\n")
	play := func(steps ...string) {
		t.Helper()
		book := "- hosts: web\n  gather_facts: false\n  tasks:\n"
		for _, step := range steps {
			switch what, arg, _ := strings.Cut(step, " "); what {
			case "use":
				book += "  - {raw: 'cd " + l.Home + "; cp " + arg + ".conf current.conf; echo " + arg + " > choice', delegate_to: localhost}\n"
			case "reset":
				book += "  - {meta: reset_connection, vars: {ansible_ssh_args: -F " + l.Home + "/exec.conf}}\n"
			default:
				book += "  - {name: " + step + ", slurp: {src: ~/name}, register: r, failed_when: \"r.content | b64decode | trim != '" + arg + "'\", " +
					"vars: {ansible_ssh_args: -F " + l.Home + "/" + what + ".conf}}\n"
			}
		}
		out, code := l.Run(3*time.Minute, "volant", "playbook", "-i", hosts, l.File("site.yml", book))
		l.Want(out, code, 0)
	}
	play("h1 h1", "h2 h2", "h1 h1", "use h1", "main h1", "use h2", "main h2",
		"exec h2", "use h1", "reset", "exec h1", "use h2", "reset", "exec h2")
	for _, h := range []string{"h1", "h1", "h2"} { // the later runs read ahead
		l.File("current.conf", "Include "+l.Home+"/"+h+".conf\n")
		play("h1 h1", "main "+h, "h1 h1")
	}

	// A destination that refuses the login is unreachable, whatever agents are known. Other
	// arguments for the same destination then get their own attempt.
	l.Env = append(l.Env, "VOLANT_STATE_DIR="+filepath.Join(l.Home, "new-state"))
	out, code := l.Run(3*time.Minute, "volant", "playbook", "-i", hosts, l.File("site.yml", `- hosts: web
  gather_facts: false
  vars: {ansible_ssh_args: "-F {{ playbook_dir }}/{{ to | default('h1') }}.conf {{ more | default('') }}"}
  tasks:
    - raw: "true"
    - {raw: "true", vars: {to: h2, more: -o PubkeyAuthentication=no}, ignore_unreachable: true, register: refused}
    - {raw: "true", vars: {to: h2}}
    - assert: {that: refused is unreachable}
`))
	l.Want(out, code, 0)
}

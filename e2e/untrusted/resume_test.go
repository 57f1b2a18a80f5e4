package untrusted

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestResumeKeepsTrust: a resumed run reads and refuses the same controller files as the original run would.
func TestResumeKeepsTrust(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	own, secret := l.File("own.txt", "PLAIN\n"), l.File("secret.txt", "SECRET\n")
	waits, goOn := filepath.Join(l.Home, "waits"), filepath.Join(l.Home, "go")
	site := l.File("site.yml", `
- hosts: all
  gather_facts: false
  vars: {own: `+own+`}
  tasks:
    - command: echo `+secret+`
      loop: ["{{ own }}"]
      register: names
    - set_fact: {kept: {mine: "{{ own }}", its: "{{ names.results[0].stdout }}"}}
    - shell: touch `+waits+`; while [ ! -e `+goOn+` ]; do sleep 0.05; done
    - debug: {msg: "{{ item }} {{ lookup('file', item) }}"}
      ignore_errors: true
      loop: ["{{ names.results[0].item }}", "{{ kept.mine }}", "{{ names.results[0].stdout }}", "{{ kept.its }}"]
`)
	cmd := exec.Command(filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), site)
	cmd.Env, cmd.Dir = l.Env, l.Home
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the waiting task to start", func() bool { return harness.Exists(waits) })
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	l.File("go", "")
	out, code := l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, own+" PLAIN", "named by a managed host", "ignored=1")
	for what, want := range map[string]int{"msg\": \"" + own + " PLAIN": 2, " SECRET": 0} {
		if n := strings.Count(out, what); n != want {
			t.Errorf("%q is there %d times, want %d:\n%s", what, n, want, out)
		}
	}
}

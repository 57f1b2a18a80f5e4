package schedules_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

var fleetOf = flag.Int("serve.check", 0, "of how many hosts a check is measured")

// checked are tasks of an ordinary playbook: each has something to render.
const checked = `
  - file: {path: "/srv/{{ app }}", state: directory, owner: "{{ owner }}", mode: "0755"}
  - apt: {name: "{{ app }}", state: present}
  - lineinfile: {path: "/etc/{{ app }}.conf", regexp: "^port=", line: "port={{ port }}"}
  - service: {name: "{{ app }}", state: started, enabled: true}
  - user: {name: "{{ owner }}", shell: /bin/false}
    when: owner != 'root'
`

// TestCheck measures what it costs the controller to compare a whole fleet with a playbook
// of 50 tasks.
func TestCheck(t *testing.T) {
	if *fleetOf == 0 {
		t.Skip("-serve.check says of how many hosts this is measured")
	}
	b := &bench{t: t, bin: os.Getenv("VOLANT_BIN"), project: t.TempDir()}
	b.simulate(*fleetOf)
	b.put(b.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	b.put(b.project, "site.yml", "- hosts: all\n  gather_facts: false\n  vars: {app: nginx, owner: www, port: 8080}\n  tasks:"+strings.Repeat(checked, 10))
	for n := range max(2, 1500 / *fleetOf) {
		cmd := exec.Command(filepath.Join(b.bin, "volant"), "playbook", "site.yml", "--inventory", "hosts", "--check", "--diff", "--forks", "500")
		cmd.Dir, cmd.Env = b.project, append(os.Environ(), "VOLANT_STATE_DIR="+b.dir)
		begun := time.Now()
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %s", err, out[max(0, len(out)-2000):])
		}
		used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		memory := int64(0)
		if u, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
			memory = u.Maxrss >> 10
		}
		fmt.Printf("check %d of %d hosts, 50 tasks each: %.1f s of processor time, %.2f ms a host, %d MB, %.1f s\n", n+1, *fleetOf, used.Seconds(),
			used.Seconds()*1000/float64(*fleetOf), memory, time.Since(begun).Seconds())
	}
}

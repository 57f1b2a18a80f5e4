package agent

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
)

// cutPlay cuts UDP at the moment that `moment` names. Each command appends its name and the time.
const cutPlay = `
- hosts: all
  gather_facts: false
  become: true
  vars:
    cut: "nft 'add table inet t; add chain inet t c { type filter hook {{ hook }} priority 0; }; add rule inet t c meta l4proto udp {{ verdict }}'; echo cut $(date +%s.%N) >> /run/ran"
  tasks:
    - shell: echo first $(date +%s.%N) >> /run/ran
    - shell: "{{ cut }}"
      when: moment == 'task'
    - shell: "sleep 1; {{ cut }}; sleep 1"
      when: moment == 'during'
    - command:
        argv: ["{{ lab }}", exec, --dir, "{{ dir }}", h1, "{{ cut }}"]
      delegate_to: localhost
      become: false
      when: moment == 'between'
    - shell: echo last $(date +%s.%N) >> /run/ran
`

func TestFirewallCutsUDP(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.ProfileLab(t, "hardened", 1)
	l.Env = append(l.Env, "VOLANT_KEEP_CONNECTIONS=no", harness.RemoteTmp)
	ansible := filepath.Join(harness.Reference(t), "bin", "ansible-playbook")
	play := l.File("cut.yml", cutPlay)

	t.Run("denies by default", func(t *testing.T) {
		for range 2 {
			out, code := adhoc(l, "--become", "-m", "ping")
			l.Want(out, code, 0, "pong")
			if strings.Contains(out, "UDP") {
				t.Errorf("expected no warning:\n%s", out)
			}
		}
	})

	for _, moment := range []string{"task", "during", "between"} {
		args := func(hook, verdict string) []string {
			l.MustExec("h1", "nft flush ruleset; rm -f /run/ran")
			vars := fmt.Sprintf("moment=%s hook=%s verdict=%s lab=%s/volant-lab dir=%s", moment, hook, verdict, l.Bin, l.Dir)
			return []string{"-i", l.Inventory(), "-e", vars, play}
		}
		reference, code := l.Run(3*time.Minute, ansible, args("input", "drop")...)
		l.Want(reference, code, 0)

		for _, rule := range [][2]string{{"input", "drop"}, {"input", "reject"}, {"output", "drop"}, {"output", "reject"}} {
			t.Run(moment+" "+rule[0]+" "+rule[1], func(t *testing.T) {
				if err := os.RemoveAll(filepath.Join(l.Home, "state", "pins")); err != nil { // they remember the way
					t.Fatal(err)
				}
				out, code := l.Run(3*time.Minute, "volant", append([]string{"playbook"}, args(rule[0], rule[1])...)...)
				if code != 0 || !maps.Equal(harness.Recap(out), harness.Recap(reference)) || strings.Contains(out, "UDP") {
					t.Fatalf("expected the recap %v and no warning, got:\n%s", harness.Recap(reference), out)
				}

				ran := strings.Fields(l.MustExec("h1", "cat /run/ran"))
				if len(ran) != 6 || ran[0] != "first" || ran[2] != "cut" || ran[4] != "last" {
					t.Fatalf("expected each command to run once, got %q", ran)
				}
				cutAt, err1 := strconv.ParseFloat(ran[3], 64)
				lastAt, err2 := strconv.ParseFloat(ran[5], 64)
				took := time.Duration((lastAt - cutAt) * float64(time.Second))
				t.Logf("resumed after %v", took.Round(time.Millisecond))
				if err1 != nil || err2 != nil || took > harness.LatencyLimit(3*time.Second) {
					t.Errorf("expected the next task within three seconds of the cut, got %q", ran)
				}
			})
		}
	}
}

// The stop is longer than the time after which a silent link is given up.
func TestStoppedControllerDoesNotLogIn(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	hosts := []string{"h1", "h2", "h3"}
	l := harness.NewLab(t, "systemd", strconv.Itoa(len(hosts)))
	play := l.File("held.yml", "- {hosts: all, gather_facts: false, tasks: [shell: 'echo started >> /tmp/ran; "+held+"', ping: ]}")
	logins := func() (counts []string) {
		for _, host := range hosts {
			counts = append(counts, l.MustExec(host, "journalctl --sync; journalctl -u ssh | grep -c Accepted"))
		}
		return counts
	}

	var out strings.Builder
	cmd := exec.CommandContext(t.Context(), filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), play)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = l.Env, l.Home, &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for _, host := range hosts {
		l.Eventually(host, "cat /tmp/ran", "started")
	}
	before := logins()
	for _, length := range []time.Duration{2 * time.Second, 12 * time.Second} {
		if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			t.Error(err)
		}
		time.Sleep(length) // the fault itself
		if err := cmd.Process.Signal(syscall.SIGCONT); err != nil {
			t.Error(err)
		}
	}
	for _, host := range hosts {
		l.MustExec(host, "install -o deploy /dev/null /tmp/release.new && mv /tmp/release.new /tmp/release")
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if after := logins(); !slices.Equal(after, before) {
		t.Errorf("expected the numbers of logins to stay at %v, got %v", before, after)
	}
}

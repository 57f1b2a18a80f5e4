package ssh

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/internal/jobenv"
)

// TestDoctorPredictsFallbacks checks that doctor tells which hosts fall back, and that each run
// then warns before it changes them.
func TestDoctorPredictsFallbacks(t *testing.T) {
	t.Parallel()
	l := foreignLab(t, "3", "h2")
	wantOnHost(l, "h3", "umask 077; mkdir -p ~/.local/share/volant-agent/log", "") // only a resident agent opens its log
	volant := func(args ...string) (string, int) {
		return l.Run(time.Minute, "volant", append(args, "-i", l.Inventory())...)
	}

	out, code := volant("agent", "doctor", "h2")
	l.Want(out, code, 3, "s390x", "There is no agent for this system. ansible-core runs the tasks.", "undo     unavailable")
	out, code = volant("agent", "doctor", "h3")
	l.Want(out, code, 3, "each run uploads a transient one", "watch    unavailable")
	out, code = volant("agent", "doctor", "-e", "ansible_user=nobody-here ansible_ssh_private_key_file=/dev/null")
	l.Want(out, code, 4, "3 hosts: h1, h2, h3\n  unreachable: the login was refused")
	out, code = volant("agent", "doctor", "")
	l.Want(out, code, 2, "requires a host pattern")
	out, code = volant("agent", "doctor", "nothing")
	if code != 1 {
		t.Errorf("expected exit code 1 for a pattern without hosts, got %d:\n%s", code, out)
	}
	if entries, _ := os.ReadDir(filepath.Join(l.Home, "state")); len(entries) > 0 {
		t.Errorf("expected doctor to leave no state on the controller, got %v", entries)
	}

	const noUndo = "cannot be undone"
	for range 2 { // the second run remembers the fallbacks
		out, code = volant("adhoc", "all", "-m", "raw", "-a", "true")
		l.Want(out, code, 0, "on h2 "+noUndo+": its tasks run without an agent", "on h3 "+noUndo+": a transient agent")
		for _, host := range []string{"h2", "h3"} {
			if strings.Index(out, host+" | CHANGED") < strings.Index(out, host+" "+noUndo) {
				t.Errorf("expected the warning about %s before its result:\n%s", host, out)
			}
		}
	}

	probe := l.File("probe.yml", "- {hosts: h3, gather_facts: false, tasks: [{raw: 'true', check_mode: false, changed_when: false}]}\n")
	out, code = volant("playbook", "--check", probe)
	if code != 0 || strings.Contains(out, noUndo) {
		t.Errorf("expected no warning about undo in a check that changes nothing, got exit code %d:\n%s", code, out)
	}

	site := l.File("site.yml", "- {hosts: h1, gather_facts: false, vars: {volant_agent: transient}, tasks: [{raw: 'true'}]}\n")
	out, code = volant("playbook", site)
	if code != 0 || strings.Contains(out, "WARNING") {
		t.Errorf("expected no warning about an agent that is configured to be transient, got exit code %d:\n%s", code, out)
	}
	job := append(slices.Clone(l.Env), jobenv.Watch+"=job", jobenv.Rollout+"=rollout-1")
	out, code = l.RunEnv(job, time.Minute, "volant", "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 0, "h1 will not be watched", "it cannot undo its changes on h1")
}

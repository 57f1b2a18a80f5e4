package multiserver

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

func TestErrorsOfConvergenceAreShown(t *testing.T) {
	t.Parallel()
	s := newSQLiteSite(t, 1, "  broken: {playbook: once.yml, inventory: broken.sh, converge: true}\n  once: {playbook: once.yml, inventory: once.sh, converge: true}\n")
	s.write(s.project, "once.yml", "- hosts: all\n  gather_facts: false\n  connection: local\n  tasks: [{shell: 'true', run_once: true}]\n")
	for job, later := range map[string]string{"broken": "exit 1", "once": `echo '{"web": ["w1"], "_meta": {"hostvars": {}}}'`} {
		s.write(s.project, job+".sh", "#!/bin/sh\nif [ -n \"$VOLANT_REQUEST\" -a -z \"$VOLANT_CONVERGE\" ]; then echo '{}'; else "+later+"; fi\n")
		s.must(os.Chmod(filepath.Join(s.project, job+".sh"), 0o700))
	}
	n := s.Add()
	s.Ends(n.Ask("broken"), "ok")
	s.Ends(n.Ask("once"), "ok")
	for what, query := range map[string]string{
		"a failure of the job with a failing inventory": "failures WHERE job = 'broken' AND kind = 'convergence'",
		"a failed host after a run_once task":           `convergences WHERE host = 'w1' AND body LIKE '%"state":"failed"%'`,
	} {
		testwait.Until(t, what, func() (found bool) {
			s.must(s.db.QueryRow("SELECT EXISTS (SELECT 1 FROM " + query + ")").Scan(&found))
			return found
		})
	}
	for _, option := range []string{"--name=", "--job=", "--replace=", "--ephemeral=0"} {
		out, err := exec.Command(program("volant"), "agent", "enroll", "--server-dir", n.dir, option).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "cannot be empty") {
			t.Errorf("%s: expected a refusal, got %v: %s", option, err, out)
		}
	}
}

package remote_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/storage/datadir"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestQueriesOfAJobWithApprovalReadNoFile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs: {site: {playbook: site.yml, approve: leads}, open: {playbook: site.yml}}\n")
		e.Program = filepath.Join(t.TempDir(), "answers")
		must(t, os.WriteFile(e.Program, []byte("#!/bin/sh\necho {}\n"), 0o700)) //nolint:gosec // a program
		for question, reads := range map[string]bool{
			"file /etc/app contains a": true, "/etc/app": true, "kernel and not file /etc/app contains a": true,
			"file /etc/app is there": false, "file /etc/app older than 3 days": false, "kernel contains cloud": false,
		} {
			_, err := e.Remote.AskHosts(ana, "infra", "site", question)
			if (err != nil) != reads || (reads && !strings.Contains(err.Error(), "needs approval")) {
				t.Errorf("%s: expected a refusal: %t, got %v", question, reads, err)
			}
			_, err = e.Remote.AskHosts(ana, "infra", "open", question)
			must(t, err)
		}
	})
}

// echoArguments begins a script that prints the arguments that volant would get from its
// environment.
const echoArguments = "#!/bin/sh\necho $(for i in $(seq 0 $((${1#*=} - 1))); do printenv VOLANT_ARGUMENT_$i; done)"

// TestEnrolledHostsCanBeAsked: enrolled hosts can be queried too.
func TestEnrolledHostsCanBeAsked(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, inventory: volant.enrolled}\n")
		r.Program = filepath.Join(t.TempDir(), "says")
		if err := os.WriteFile(r.Program, []byte(echoArguments+" >&2\n"), 0o700); err != nil { //nolint:gosec // a program
			t.Fatal(err)
		}
		_, err := r.Remote.AskHosts(ana, "infra", "site", "package bash")
		if err == nil || !strings.Contains(err.Error(), "--inventory "+filepath.Join(r.Projects.StateDir("infra"), datadir.Enrolled)) {
			t.Errorf("it is asked with %v", err)
		}
	})
}

// TestRevokeKeepsServerKey removes the key of a former user from the hosts of a project, and
// keeps the server's own.
func TestRevokeKeepsServerKey(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, inventory: \"web1,\"}\n  other: {playbook: site.yml, inventory: \"web1,\"}\n")
		heard := filepath.Join(t.TempDir(), "heard")
		r.Program = filepath.Join(t.TempDir(), "volant")
		if err := os.WriteFile(r.Program, []byte(echoArguments+" >> "+heard+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		storetest.Exec(t, r.DB, `INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
		variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, controller, request)
		VALUES ('a', '', '', 'ok', 0, 0, 0, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', 'SHA256:own', 7)`)
		if err := r.Remote.Revoke(ana, []string{"SHA256:own", "SHA256:left"}); err != nil {
			t.Fatal(err)
		}
		r.Work.Wait()
		text, err := os.ReadFile(heard)
		if err != nil || string(text) != "agent keys --revoke SHA256:left --inventory web1,\n" {
			t.Errorf("what was run: %q, %v", text, err)
		}
	})
}

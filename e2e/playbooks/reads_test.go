package playbooks

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/hostagent/home"
)

// TestRecordHasTheMachinesOfHosts: also in a check, and with another agent, but not for a delegate.
func TestRecordHasTheMachinesOfHosts(t *testing.T) {
	l := harness.NewLab(t, "process", "2")
	l.File("site.yml", `
- {hosts: h1, gather_facts: false, tasks: [ping: {}]}
- {hosts: h2, gather_facts: false, tasks: [{ping: {}, delegate_to: h1}]}
`)
	state := t.TempDir()
	machines := func(args ...string) map[string]string {
		env := slices.Concat(l.Env, []string{"VOLANT_JOB=infra/site", "VOLANT_STATE_DIR=" + state})
		out, code := l.RunEnv(env, time.Minute, "volant", append([]string{"playbook", "-i", l.Inventory(), "site.yml"}, args...)...)
		l.Want(out, code, 0)
		dir := record.Dir(filepath.Join(state, "records"))
		id, err := dir.Find("last")
		if err != nil {
			t.Fatal(err)
		}
		report, err := dir.Read(id)
		if err != nil || report.Reads == nil {
			t.Fatalf("the record has no reads: %v", err)
		}
		if err := dir.Remove(id); err != nil {
			t.Fatal(err)
		}
		return report.Reads.Machines
	}
	transient, resident := machines("-e", "volant_agent=transient"), machines("--check")
	hasID := home.MachineHash() != "" // the hosts are processes of this machine
	if (transient["h1"] != "") != hasID || transient["h1"] != resident["h1"] || transient["h2"]+resident["h2"] != "" {
		t.Errorf("machines %v and %v, want the same for h1 if it has an ID (%t), and none for h2", transient, resident, hasID)
	}
}

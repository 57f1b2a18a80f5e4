package plans

import (
	"path/filepath"
	"testing"

	"volant/controller/report/record"
)

// A rollout must not take the hosts that a failure kept from running for applied.
func TestRecordSaysThatHostsWereLeftOut(t *testing.T) {
	t.Parallel()
	const fails = "tasks: [{fail: {}, when: inventory_hostname == 'h1'}]}\n"
	for playbook, want := range map[string]bool{
		"- {hosts: all, " + fails:                                   false,
		"- {hosts: all, serial: 1, " + fails:                        true,
		"- {hosts: all, serial: 1, order: reverse_sorted, " + fails: false,
		"- {hosts: h1, " + fails + "- {hosts: h2, " + fails:         true,
	} {
		s := localSite(t)
		s.File("site.yml", playbook)
		s.volant("playbook site.yml", 2)
		dir := record.Dir(filepath.Join(s.Home, "state", "records"))
		ids, err := dir.IDs()
		if err != nil || len(ids) != 1 {
			t.Fatalf("expected one record, got %v, %v", ids, err)
		}
		if r, err := dir.Summary(ids[0]); err != nil || r.End.Aborted != want {
			t.Errorf("%sexpected aborted to be %t, got %+v, %v", playbook, want, r, err)
		}
	}
}

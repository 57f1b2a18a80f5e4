package wire

import "testing"

// The summaries are those that 0.5.0 has stored.
func TestStatesOfStoredSummaries(t *testing.T) {
	for _, c := range []struct {
		kind    ChangeKind
		summary string
		want    ResourceState
	}{
		{ChangeFile, "", ResourceState{Absent: true}},
		{ChangeFile, "0644 root:root, 120 bytes", ResourceState{}},
		{ChangeFile, "0755 root:root, directory", ResourceState{Directory: true}},
		{ChangeFile, "0755 root:root, directory, attributes i", ResourceState{Directory: true}},
		{ChangeFile, `root:root, link to "a, directory"`, ResourceState{LinkTarget: "a, directory"}},
		{ChangeUnit, "running", ResourceState{Running: true}},
		{ChangeUnit, "failed", ResourceState{}},
		{ChangeMount, "not mounted", ResourceState{Unmounted: true}},
		{ChangePackage, "configuration files only", ResourceState{Absent: true}},
		{ChangePackage, "1.2-3", ResourceState{}},
		{ChangePassword, "none, account expires 2030-01-02", ResourceState{NoPassword: true, Expiry: "2030-01-02"}},
	} {
		if got, _ := (Change{Kind: c.kind, Before: c.summary}).States(); got != c.want {
			t.Errorf("%s %q: got %+v, want %+v", c.kind, c.summary, got, c.want)
		}
	}
}

package plan

import (
	"bytes"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestPrivateDiffsNeedTheIdentityAndAreBounded(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	other, otherErr := age.GenerateX25519Identity()
	if err != nil || otherErr != nil {
		t.Fatal(err, otherErr)
	}
	p := &Plan{Salt: []byte{1}, Options: Options{Playbooks: []string{"site.yml"}}, Report: Report{Run: "r1"}}
	diffs := []string{"", "+pool_size=42\n", strings.Repeat("\x01", maxPrivate-100), strings.Repeat("x", 100)}
	for _, diff := range diffs {
		p.Report.Entries = append(p.Report.Entries, Entry{PrivateDiff: diff})
	}
	err = p.SealPrivate(identity.Recipient().String())
	if err != nil {
		t.Fatal(err)
	}
	stored, err := Decode(p.Encode())
	if err != nil || bytes.Contains(stored.payload, []byte("pool_size")) || bytes.Contains(stored.Private, []byte("pool_size")) {
		t.Fatalf("expected a plan without readable private diffs, got %v", err)
	}
	report, err := stored.OpenPrivate(identity, "r1")
	if err != nil {
		t.Fatal(err)
	}
	diffs[3] = "" // beyond the bound
	for i, want := range diffs {
		if got := report.Entries[i].Diff; got != want || stored.Report.Entries[i].Diff+p.Report.Entries[i].PrivateDiff != "" {
			t.Errorf("entry %d: expected %d bytes, and only in the copy; got %d", i, len(want), len(got))
		}
	}
	_, err = stored.OpenPrivate(other, "r1")
	if err == nil {
		t.Error("expected an error for another identity")
	}
	_, err = stored.OpenPrivate(identity, "r2")
	if err == nil {
		t.Error("expected an error for the diffs of another run")
	}
}

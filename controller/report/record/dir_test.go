package record

import (
	"os"
	"testing"
	"time"
)

// TestSummaryOfFiles: a run's ID comes from its file name, whatever the content says, and an empty
// file counts as a run.
func TestSummaryOfFiles(t *testing.T) {
	dir := Dir(t.TempDir())
	r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now(), User: "joe"}, nil)
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(0, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	const other = "20260102-030406-0001"
	if err := os.Link(dir.Path(r.ID()), dir.Path(other)); err != nil {
		t.Fatal(err)
	}
	if s, err := dir.Summary(other); err != nil || s.ID != other || s.User != "joe" {
		t.Errorf("a copy is %+v, %v", s, err)
	}
	if err := os.Link(dir.Path(r.ID()), dir.Path("saved")); err != nil {
		t.Fatal(err)
	}
	if last, err := dir.Find("last"); err != nil || last != other {
		t.Errorf("the last run is %q, %v", last, err)
	}
	const empty = "20260102-030407-0002"
	if err := os.WriteFile(dir.Path(empty), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := dir.Summary(empty)
	if err != nil || s.ID != empty || s.State != StateInterrupted || !s.Begun.Equal(time.Date(2026, 1, 2, 3, 4, 7, 0, time.UTC)) {
		t.Errorf("a run that was killed at once is %+v, %v", s, err)
	}
	if err := os.WriteFile(dir.Path("x"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := dir.Summary("x"); err == nil {
		t.Error("an empty file of another name is a run")
	}
}

package api_test

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// TestExcerptOfAGrowingRecord checks what a client relies on when it continues a download.
func TestExcerptOfAGrowingRecord(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := sample.Run{Begun: time.Now(), Hosts: []string{"web1"}, Others: []string{"db1"}, Tasks: []sample.Task{{Name: "Configure"}}}
	run.Lines, _ = sample.Plan(plan.Report{Hosts: []string{"web1"}})
	dir := t.TempDir()
	id, err := sample.Write(dir, run)
	must(err)
	path := record.Dir(dir).Path(id)
	original, err := os.ReadFile(path)
	must(err)

	// copyInSteps lets the record grow by some bytes at a time.
	copyInSteps := func(size int) []byte {
		var out bytes.Buffer
		f, err := os.Create(path)
		must(err)
		r, err := record.Open(path)
		must(err)
		excerpt := record.NewExcerpt(r, &out, plan.WithoutInputs)
		for part := range slices.Chunk(original, size) {
			_, err := f.Write(part)
			must(errors.Join(err, excerpt.Copy()))
		}
		must(errors.Join(f.Close(), r.Close()))
		return out.Bytes()
	}
	whole := copyInSteps(len(original))
	if !bytes.Equal(copyInSteps(7), whole) {
		t.Error("expected the same bytes from a growing record as from the complete one")
	}

	must(os.WriteFile(path, whole, 0o600))
	s, err := record.Summarize(path)
	must(err)
	if s.End == nil || s.Recap("web1") == nil || len(s.Hosts.Hosts) > 0 {
		t.Errorf("expected the end and the run's host, but no inventory, got %+v and %+v", s.End, s.Hosts)
	}
	if p, err := plan.FromRecord(path); err != nil || !slices.Equal(p.Report.Hosts, []string{"web1"}) {
		t.Errorf("expected the plan for web1, got %+v, %v", p, err)
	}
}

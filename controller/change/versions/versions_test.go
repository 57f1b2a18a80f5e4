package versions

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/internal/transaction"
)

type changes = []transaction.Change

func TestTheFirstHostFixesVersionsForLaterRuns(t *testing.T) {
	var lines []record.Packages
	first, key := NewSet(nil), Key{"task", "debian"}
	first.Record(func(l record.Line) {
		if line, ok := l.(*record.Packages); ok {
			lines = append(lines, *line)
		}
	})
	installed, kept := changes{{Name: "a", Old: "1", New: "2"}}, changes{{Name: "b", Old: "1", New: "1"}}
	if conflicts := first.Fix(key, installed, kept); conflicts != nil {
		t.Fatalf("expected no conflict on the first host, got %v", conflicts)
	}

	later, newer := NewSet(lines), changes{{Name: "a", New: "3"}, {Name: "b", Old: "1", New: "2"}, {Name: "c", New: "1"}}
	want := slices.Concat(installed, kept)
	if got := later.Fix(key, newer, nil); !slices.Equal(got, want) {
		t.Errorf("expected the conflicts %v, got %v", want, got)
	}
	if got := later.Get(key); !slices.Equal(got, want) {
		t.Errorf("expected a host with conflicts to fix nothing, got %v", got)
	}
	if got := later.Fix(Key{"task", "ubuntu"}, newer, nil); got != nil {
		t.Errorf("expected no conflict on another platform, got %v", got)
	}
}

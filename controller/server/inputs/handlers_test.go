package inputs

import (
	"os"
	"slices"
	"strings"
	"testing"

	"volant/controller/record"
)

func TestStoredValuesOfHandlersOpen(t *testing.T) {
	w := newWorld()
	first := w.report(false, true)
	first.Reads.Handlers = &record.Skippable{Variables: []string{"password", "workers"}}
	second := w.report(false, false)
	delete(second.Reads.Variables, "workers")
	text := EncodeRepetition(second, map[string]*Snapshot{"a": newStored(first).snapshot()})

	stored, err := os.ReadFile("testdata/snapshot-2.json")
	if err != nil || text != strings.TrimSpace(string(stored)) {
		t.Fatalf("expected the stored text, got %s, %v", text, err)
	}
	s, err := Decode(text)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(s.Secrets(), "db password") || !slices.Contains(s.Variables(), "workers") {
		t.Errorf("expected the server to keep reading both inputs, got %v and %v", s.Secrets(), s.Variables())
	}
	if got := s.Compare(w.state()).Changes("a"); len(got) > 0 {
		t.Errorf("expected no changes, got %v", got)
	}

	w.secret = "two"
	w.variables["workers"] = map[string]string{"a": "4"}
	const want = "The secret db password changed; the inventory variable workers changed"
	others, unread := SplitUnread(s.Compare(w.state()).Changes("a"))
	if len(others) > 0 || Describe(unread) != want {
		t.Errorf("expected only %q, got %v and %v", want, unread, others)
	}
}

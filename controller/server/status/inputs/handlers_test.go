package inputs

import (
	"os"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

func TestStoredValuesOfHandlersOpen(t *testing.T) {
	w := newWorld()
	first := w.report(false, true)
	first.Reads.Handlers = &record.Skippable{Variables: []string{"password", "workers"}}
	second := w.report(false, false)
	delete(second.Reads.Variables, "workers")
	text := EncodeAfter(second, map[string]Earlier{"a": {Run: newStored(first).snapshot()}})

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
	if len(others) > 0 || describe(unread) != want {
		t.Errorf("expected only %q, got %v and %v", want, unread, others)
	}
}

func TestGroupsAndPeersThatOnlyHandlersReadAreTakenOver(t *testing.T) {
	const order = reads.OrderPrefix + "web"
	w := newWorld()
	w.variables[order] = map[string]string{"a": "0", "b": "1"}
	l, ranges := w.listing()
	first := w.report(false, false)
	first.Reads.Variables[order] = ranges("lb")
	first.Reads.Values[order] = l.Values[order]
	first.Reads.Handlers = &record.Skippable{Variables: []string{reads.GroupNames, order, "port"}, Groups: []string{"web"}}
	quiet := w.report(false, false)
	quiet.Reads = &record.Reads{}

	s := newStored(first).snapshot()
	stored, err := os.ReadFile("testdata/snapshot-3.json")
	for range 2 {
		text := EncodeAfter(quiet, map[string]Earlier{"lb": {Run: s}})
		if err != nil || text != strings.TrimSpace(string(stored)) {
			t.Fatalf("expected the stored text, got %s, %v", text, err)
		}
		if s, err = Decode(text); err != nil {
			t.Fatal(err)
		}
	}

	for want, edit := range map[string]func(*world){
		"":                            func(*world) {},
		"Group web gained c":          func(w *world) { w.groups["web"] = []string{"a", "b", "c"} },
		"Group web lost b":            func(w *world) { w.groups["web"] = []string{"a"} },
		"Group web has another order": func(w *world) { w.variables[order] = map[string]string{"a": "1", "b": "0"} },
		"The inventory variable port of b changed": func(w *world) { w.variables["port"]["b"] = "81" },
	} {
		now := newWorld()
		now.variables[order] = w.variables[order]
		edit(now)
		listing, _ := now.listing()
		state := now.state()
		state.Inventory = NewInventory(listing, s.Variables())
		if others, unread := SplitUnread(s.Compare(state).Changes("lb")); len(others) > 0 || describe(unread) != want {
			t.Errorf("expected only %q, got %v and %v", want, unread, others)
		}

		confirming := now.report(false, false)
		confirming.Reads = &record.Reads{Values: listing.Values}
		confirmed, err := Decode(EncodeAfter(confirming, map[string]Earlier{"lb": {Run: s, Confirmed: true}}))
		if err != nil {
			t.Fatal(err)
		}
		if got := confirmed.Compare(state).Changes("lb"); len(got) > 0 || len(confirmed.unread["lb"]) != len(s.unread["lb"]) {
			t.Errorf("%s: expected a confirmation to keep the inputs and end the change, got %v and %v", want, confirmed.unread, got)
		}
	}

	again, err := Decode(EncodeAfter(first, map[string]Earlier{"lb": {Run: s}}))
	if err != nil || len(again.unread) > 0 {
		t.Errorf("expected a run with the handler to take over nothing, got %+v, %v", again, err)
	}
}

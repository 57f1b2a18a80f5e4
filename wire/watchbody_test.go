package wire

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// sent returns the set as an agent reads it, and the size of its task.
func sent(t *testing.T, set WatchSet) (WatchSet, int, error) {
	t.Helper()
	task, received := WatchTask(set), new(Task)
	body, err := task.AppendBody(nil)
	if err == nil {
		err = received.ParseBody(body)
	}
	if err != nil {
		t.Fatal(err)
	}
	set, err = WatchSetOf(received)
	return set, len(body), err
}

func TestWatchTask(t *testing.T) {
	want := WatchSet{Key: "job\nweb1", Partial: true, Remove: true, Omitted: 2, Resources: []Managed{
		{Resource: Resource{ChangeFile, "/etc/\xff"}, Tree: true, Age: time.Minute, Skip: "why", Private: true, Shallow: true},
	}}
	if got, _, err := sent(t, want); err != nil || !cmp.Equal(want, got) {
		t.Errorf("expected %+v, got %+v, %v", want, got, err)
	}
	for _, key := range []string{"", strings.Repeat("k", MaxWatchKey+1)} {
		if _, _, err := sent(t, WatchSet{Key: key}); err == nil {
			t.Errorf("expected an error for a key of %d bytes", len(key))
		}
	}
	if _, err := WatchSetOf(&Task{}); err == nil {
		t.Error("expected an error for a task without a set")
	}
}

func TestLargeWatchSetsFitAFrame(t *testing.T) {
	for _, c := range []struct{ paths, length, atLeast int }{{MaxWatched, 500, MaxWatched}, {MaxWatched + 5, 20, MaxWatched}, {5000, 4000, 3000}} {
		set := WatchSet{Key: "k"}
		for i := range c.paths {
			set.Resources = append(set.Resources, Managed{Resource: Resource{ChangeFile, fmt.Sprintf("/%0*d", c.length, i)}, Age: time.Hour})
		}
		got, size, err := sent(t, set)
		if err != nil || size >= MaxFrame || len(got.Resources) < c.atLeast || len(got.Resources)+got.Omitted != c.paths {
			t.Errorf("%+v: got %d resources and %d omitted in %d bytes, %v", c, len(got.Resources), got.Omitted, size, err)
		}
	}
}

func TestHintLimitsAreEnforced(t *testing.T) {
	for name, h := range map[string]Hint{
		"changed":   {Changed: make([]Resource, MaxHintChanged+1)},
		"unwatched": {Unwatched: make([]Unwatched, MaxHintExcluded+1)},
		"count":     {Watched: -1},
	} {
		if _, err := HintOf(WatchOutcome(h)); err == nil {
			t.Errorf("%s: expected an error", name)
		}
	}
	got := Hint{Changed: []Resource{{ChangeFile, "/\x1b[2J\n\xff\u202eü"}, {ChangeFile, strings.Repeat("x", 600)}}}.Printable()
	want := Hint{Changed: []Resource{{ChangeFile, "/?[2J???ü"}, {ChangeFile, strings.Repeat("x", 509) + "..."}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

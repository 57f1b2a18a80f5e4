package rootwatch

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/watch"
	"volant/wire"
)

func TestMergeCountsEachResourceOnce(t *testing.T) {
	a, b := wire.Resource{Kind: wire.ChangeFile, Name: "/a"}, wire.Resource{Kind: wire.ChangeFile, Name: "/b"}
	task, large := wire.Unwatched{Reason: "a task"}, wire.Unwatched{Resource: b, Reason: "too large"}
	own := wire.Hint{
		Serial: 1, Changed: []wire.Resource{a}, Watched: 5, NotWatched: 3,
		Unwatched: []wire.Unwatched{{Resource: a, Reason: watch.ReasonDenied, Denied: true}, {Resource: b, Reason: watch.ReasonDenied, Denied: true}, task},
	}
	for name, c := range map[string]struct{ root, want wire.Hint }{
		"all": {
			wire.Hint{Serial: 4, Changed: []wire.Resource{a, b}, Watched: 2},
			wire.Hint{Serial: 5, Changed: []wire.Resource{a, b}, Watched: 7, NotWatched: 1, Unwatched: []wire.Unwatched{task}},
		},
		"root cannot watch one": {
			wire.Hint{Watched: 1, NotWatched: 1, Unwatched: []wire.Unwatched{large}},
			wire.Hint{Serial: 1, Changed: own.Changed, Watched: 6, NotWatched: 2, Unwatched: []wire.Unwatched{task, large}},
		},
		"root lacks one": {wire.Hint{Watched: 1}, wire.Hint{Serial: 1, Changed: own.Changed, Watched: 6, NotWatched: 2, Unwatched: own.Unwatched}},
		"both watch one": {wire.Hint{Watched: 3}, wire.Hint{Serial: 1, Changed: own.Changed, Watched: 7, NotWatched: 1, Unwatched: []wire.Unwatched{task}}},
	} {
		c.want.Root = true
		if diff := cmp.Diff(c.want, merge(own, c.root, 2)); diff != "" {
			t.Errorf("%s: unexpected hint (-want +got):\n%s", name, diff)
		}
	}
}

package runindex

import (
	"testing"

	"volant/controller/server/storage/store"
)

func TestSetIsKeptOnlyUnderTheDigestOfItsNames(t *testing.T) {
	sets, digest := namedSets{}, store.Digest("db1", "web1")
	for _, other := range []map[int]string{{0: "web1", 1: "db1"}, {0: "db1"}, {0: "db1", 2: "web1"}} {
		sets.add(digest, other)
		if len(sets) > 0 {
			t.Fatalf("expected %v not to be kept", other)
		}
	}
	sets.add(digest, map[int]string{0: "db1", 1: "web1"})
	if sets[digest][1] != "web1" {
		t.Errorf("expected the set to be kept, got %v", sets)
	}
}

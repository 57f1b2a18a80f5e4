package storetest

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestCachedReadsFollowCommitsAndArguments(t *testing.T) {
	path := filepath.Join(t.TempDir(), "volant.db")
	db, err := OpenFile(t, path)
	if err != nil {
		t.Fatal(err)
	}
	CacheReads(t, db, path)
	for i := range 3 {
		name := fmt.Sprint("web", i)
		expect := func(name string, want bool) {
			t.Helper()
			if got, err := db.HostNameUsed(t.Context(), name); got != want || err != nil {
				t.Fatalf("expected %t for %s, got %t, %v", want, name, got, err)
			}
		}
		expect(name, false)
		Exec(t, db, "INSERT INTO removed_callers (agent, name, at) VALUES ($1, $1, 0)", name)
		expect(name, true)
		expect("other", false)
		expect(name, true)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

package ahead

import (
	"crypto/ed25519"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSimilarRequestsAreStoredAsDifferences(t *testing.T) {
	opt := Options{File: filepath.Join(t.TempDir(), "ahead"), Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	names, common := []string{"web1", "web11", "w"}, strings.Repeat("x", 200)
	first := New(opt)
	for _, name := range names {
		if _, _, err := first.Host(name).Send(t.Context(), asking("stat", "path", "/"+name, "more", common), false, (&host{readOnly: true}).run); err != nil {
			t.Fatal(err)
		}
	}
	if err := first.Save(); err != nil {
		t.Fatal(err)
	}
	second, stored := New(opt), 0
	for _, name := range names {
		h := second.Host(name)
		if q := h.request(asking("stat", "path", "/"+name, "more", common), false); q != h.last[0].request || !strings.Contains(string(q.body()), "/"+name+"d") {
			t.Errorf("%s: want the request of the last run, got %q", name, q.body())
		}
		stored += len(h.last[0].own)
	}
	if stored > 2*len(common) {
		t.Errorf("want the common text stored once, got %d bytes", stored)
	}
}

func TestOnlyChecksOfManyHostsAcceptOlderAnswers(t *testing.T) {
	var got []time.Duration
	for _, check := range []bool{false, true} {
		for _, hosts := range []int64{0, 1000, 50_000} {
			r := &Run{opt: Options{OnlyChecks: func() bool { return check }}}
			r.active.Store(hosts)
			got = append(got, r.maxAge()/time.Second)
		}
	}
	if want := []time.Duration{5, 5, 5, 5, 10, 60}; !slices.Equal(got, want) {
		t.Errorf("want %d seconds, got %d", want, got)
	}
}

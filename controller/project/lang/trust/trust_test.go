package trust

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"volant/internal/py/value"
)

func TestOnlyWholeKeptTextsAreKnown(t *testing.T) {
	var a Arena
	first, second := a.Keep("first"), a.Keep("second")
	long := a.Keep(strings.Repeat("long ", 5000))
	for _, s := range []string{"", first, second, long, Keep("alone"), Load("loaded")} {
		if !Known(s) {
			t.Errorf("%.20q is not known", s)
		}
	}
	for name, s := range map[string]string{
		"the same text from elsewhere": strings.Clone(first), "a part in front": second[:3], "a part behind": second[3:],
		"a part within": long[5:10], "one that was never kept": fmt.Sprint("x", 1),
	} {
		if Known(s) {
			t.Errorf("%s is known", name)
		}
	}
}

func TestKeptPathIsNotKnown(t *testing.T) {
	path := KeepPath(strings.Clone("vars/host.yml"))
	for s, want := range map[string]bool{path: true, Keep("a/b"): true, "host": true, strings.Clone("vars/host.yml "): false, path[:6]: false} {
		if Path(s) != want {
			t.Errorf("Path(%q) is %v", s, !want)
		}
	}
	if Known(path) || All(path) {
		t.Error("a path that a host had a say in is the operator's")
	}
}

// TestReusedMemoryIsNotKnown: memory that held the operator's text is no longer trusted once it holds other text.
func TestReusedMemoryIsNotKnown(t *testing.T) {
	for range 20 {
		for i := range 2000 {
			Keep(fmt.Sprintf("%032d", i))
		}
		runtime.GC()
		for i := range 2000 {
			b := make([]byte, 34)
			copy(b[1:], fmt.Sprintf("%032d", i))
			if s := string(b)[1:33]; Known(s) {
				t.Fatalf("%q is known, though nobody kept it", s)
			}
		}
	}
}

func TestCollectedBlocksLeaveTheIndex(t *testing.T) {
	for i := range 5000 {
		Keep(fmt.Sprint("gone ", i, strings.Repeat(".", 40)))
	}
	pages := func() (n int) {
		for i := range index {
			index[i].RLock()
			for _, list := range index[i].pages {
				n += len(list)
			}
			index[i].RUnlock()
		}
		return n
	}
	for range 50 { // what is cleaned up is counted once the collector has said so
		runtime.GC()
		if pages() < 1000 {
			return
		}
		runtime.Gosched()
	}
	t.Errorf("%d blocks are still known", pages())
}

func TestArenasWorkConcurrently(t *testing.T) {
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			var a Arena
			for i := range 2000 {
				s := a.Keep(fmt.Sprint(g, "/", i))
				if !Known(s) || Known(strings.Clone(s)) {
					t.Error("wrong")
					return
				}
			}
		})
	}
	wg.Wait()
}

func TestTrustAppliesToNestedValues(t *testing.T) {
	host := func() *value.Dict { return value.DictOf("src", strings.Clone("a.conf"), "n", int64(3)) }
	own := KeepAll(value.DictOf("src", "a.conf", "list", value.ListOf("x", true))).(*value.Dict)
	mixed := value.ListOf(own, host())
	if !All(own) || All(host()) || All(mixed) {
		t.Errorf("All: %v %v %v", All(own), All(host()), All(mixed))
	}
	if KeepAll(own) != any(own) {
		t.Error("what was known is copied")
	}
	if All(Forget(own)) || !value.Equal(Forget(own), own) {
		t.Error("Forget gives another value, or one that is known")
	}
	some := KeepIf(host(), func(s string) bool { return s == "src" }).(*value.Dict)
	if k, v := some.At(0); !All(k) || All(v) {
		t.Error("KeepIf keeps other texts than it is told")
	}
	if bits := Marks(host()); bits != nil {
		t.Errorf("marks of a host's text: %v", bits)
	}
	back := Apply(value.ListOf(Forget(own), host()), Marks(mixed)).(*value.List)
	if !All(back.Items[0]) || All(back.Items[1]) {
		t.Error("marks that were written down tell something else")
	}
}

func BenchmarkKnown(b *testing.B) {
	s, host := Keep("/srv/app.conf"), strings.Clone("/srv/app.conf")
	for b.Loop() {
		if !Known(s) || Known(host) {
			b.Fatal("wrong")
		}
	}
}

func BenchmarkKeep(b *testing.B) {
	for b.Loop() {
		Keep("/srv/app.conf")
	}
}

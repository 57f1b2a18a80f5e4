package value

import (
	"strconv"
	"testing"
	"unsafe"
)

func TestSharerKeepsVersionsInLinearSpace(t *testing.T) {
	const n = 1000
	s := Sharer{Movable: func(string) bool { return true }}
	versions := []*Dict{DictOf("list", ListOf(), "dict", NewDict(0), "text", "")}
	for i := range n {
		prev := versions[i]
		next := Copy(prev).(*Dict)
		list := next.Lookup("list").(*List)
		list.Items = append(list.Items, DictOf("n", int64(i)))
		next.Lookup("dict").(*Dict).Set(strconv.Itoa(i), int64(i))
		next.Set("text", prev.Lookup("text").(string)+"x")
		shared := s.Share(prev, next).(*Dict)
		if !Equal(shared.Lookup("list"), list) || shared.Lookup("text") != next.Lookup("text") {
			t.Fatalf("version %d: expected an equal value, got %s", i, Repr(shared))
		}
		versions = append(versions, shared)
	}
	arrays := map[any]bool{}
	for i, v := range versions[1:] {
		list, dict, text := v.Lookup("list").(*List), v.Lookup("dict").(*Dict), v.Lookup("text").(string)
		if list.Len() != i+1 || len(text) != i+1 || dict.Lookup(strconv.Itoa(i)) != int64(i) || dict.Has(strconv.Itoa(i+1)) {
			t.Fatalf("expected version %d to stay as it was, got %s", i, Repr(v))
		}
		arrays[&list.Items[0]], arrays[&dict.keys[0]], arrays[unsafe.StringData(text)] = true, true, true
	}
	if len(arrays) > n/5 {
		t.Errorf("expected the versions to share their arrays, got %d of them", len(arrays))
	}
}

package undo

import (
	"reflect"
	"testing"

	"volant/wire"
)

func TestHostGetsOnlyTheDigestsThatItKnows(t *testing.T) {
	s := sharedValues{known: map[string][]string{}, restored: map[string]bool{}, kept: map[string]bool{}}
	s.add("db", &wire.UndoValues{Known: []string{"a", "b", "c", "d"}, Restored: []string{"a", "b"}, Kept: []string{"c", "d"}})
	s.add("web", &wire.UndoValues{Known: []string{"a", "c"}})

	want := &wire.UndoValues{Restored: []string{"a"}, Kept: []string{"c"}}
	if got := s.forHost("web"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

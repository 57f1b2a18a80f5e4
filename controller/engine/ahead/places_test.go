package ahead

import (
	"slices"
	"testing"

	"volant/controller/link/fleet"
)

func TestGuessesKeepTheirPlacesWhenOneTurnsOutToAct(t *testing.T) {
	h := &Host{size: 3}
	for range 3 {
		h.last = append(h.last, step{request: &request{}})
	}
	guessed := h.next("")
	h.last[1].acts.Store(true) // by the answer of another host
	if got := h.places(&fleet.Reading{Tasks: make([][]byte, len(guessed))}); len(got) != 3 || !slices.Equal(got, guessed) {
		t.Errorf("places = %v, want %v", got, guessed)
	}
}

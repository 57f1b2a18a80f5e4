package revision

import "testing"

func TestUndoOfALaterRunOfTheReleasedRevisionKeepsItReleased(t *testing.T) {
	release := Event{Request: 1, Revision: "a", Verdict: Released, Applied: []string{"web1"}}
	for name, c := range map[string]struct {
		later Event
		want  Status
	}{
		"undone":        {Event{Request: 2, Revision: "a", Verdict: Rejected}, Released},
		"a failed gate": {Event{Request: 2, Revision: "a", Verdict: Rejected, Gate: true}, Rejected},
		"rolled back":   {Event{Request: 2, Revision: "a", Verdict: Rejected, RolledBack: true}, Rejected},
	} {
		h := Derive([]Event{release, c.later})
		if got := Derive(h.Events).Released.Status; got != c.want || h.Released.Status != c.want {
			t.Errorf("%s: expected the status %s, also from the stored events, got %s and %s", name, c.want, h.Released.Status, got)
		}
	}
}

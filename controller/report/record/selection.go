package record

import (
	"cmp"
	"fmt"
	"strings"
)

// Selection says what a run has left out of the hosts that were asked for.
type Selection struct {
	// LimitText describes a limit that a server has put together.
	LimitText string `json:"limit_text,omitempty"`
	// Unmatched are the parts of the requested limit that select no host, as after a typing error.
	Unmatched []string `json:"unmatched,omitempty"`
	// Held are the selected hosts on which the job is held.
	Held []string `json:"held,omitempty"`
}

// ShownLimit returns the limit as it was asked for. It is "" only for a run without a limit.
func (h *Hosts) ShownLimit() string {
	if h.Limit == "" {
		return ""
	}
	return cmp.Or(h.LimitText, h.Limit)
}

// HeldNote names the held hosts, or is "".
func (s Selection) HeldNote() string {
	return listNote("After an undo, a rollback, a lockout or a failed gate, the job is held on these hosts, so this run leaves them out", s.Held)
}

// UnmatchedNote names the parts of the limit that select no host, or is "".
func (s Selection) UnmatchedNote() string {
	return listNote("These parts of the limit match no host", s.Unmatched)
}

// listNote returns a line with the first of some names, or "" if there are none.
func listNote(intro string, names []string) string {
	const shown = 20
	if len(names) == 0 {
		return ""
	}
	list := strings.Join(names[:min(len(names), shown)], ", ")
	if len(names) > shown {
		list += fmt.Sprintf(" and %d more", len(names)-shown)
	}
	return intro + ": " + Cell(list)
}

package pending

import (
	"fmt"
	"slices"
	"time"

	"volant/internal/updates"
)

const day = 24 * time.Hour

// maxSourceAge is the age, by its own date, from which a source that a distribution publishes
// continuously counts as frozen. A refresh from a stopped mirror or a snapshot succeeds, so the
// time of the refresh does not show that.
const maxSourceAge = 30 * day

// The kinds of Doubt.
const (
	DoubtFrozen    = "frozen"    // a source is old, expired or locked
	DoubtUnsigned  = "unsigned"  // a source of apt has no verified signature
	DoubtKernel    = "kernel"    // it is unknown which kernel would boot
	DoubtProcesses = "processes" // a process or its service cannot be examined
)

// Doubt is a reason why a host may need more than was found.
type Doubt struct {
	Kind, Reason string
	// Security says that it concerns security updates too.
	Security bool
}

// doubts of usable lists say why those may still lack updates. The updates that they have are
// reported, but the lists cannot show that there are no others.
type doubts []Doubt

// add notes a reason, unless it is empty.
func (d *doubts) add(kind, reason string, ofSecurity bool) {
	if doubt := (Doubt{kind, reason, ofSecurity}); reason != "" && !slices.Contains(*d, doubt) {
		*d = append(*d, doubt)
	}
}

// first returns the first reason, or the first that concerns security updates, or "".
func (d doubts) first(ofSecurity bool) string {
	for _, doubt := range d {
		if doubt.Security || !ofSecurity {
			return doubt.Reason
		}
	}
	return ""
}

// apply marks an answer as incomplete if there are doubts.
func (d doubts) apply(found *updates.Packages) {
	found.Incomplete = d.first(false)
	if reason := d.first(true); reason != "" {
		found.Security = updates.Status{Reason: reason}
	}
}

// frozenReason returns why a source with the given date counts as frozen, or "".
func frozenReason(source string, published, now time.Time, limit time.Duration) string {
	switch {
	case published.IsZero():
		return fmt.Sprintf("the package list of %s has no date", source)
	case now.Sub(published) >= limit:
		return fmt.Sprintf("%s may be frozen: its package list is dated %s", source, published.UTC().Format(time.DateOnly))
	}
	return ""
}

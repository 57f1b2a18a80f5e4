package pending

import (
	"cmp"
	"fmt"
	"time"

	"volant/internal/updates"
)

const day = 24 * time.Hour

// maxSourceAge is the age, by its own date, from which a source that a distribution publishes
// continuously counts as frozen. A refresh from a stopped mirror or a snapshot succeeds, so the
// time of the refresh does not show that. contrib/patch.yml has the same limit.
const maxSourceAge = 30 * day

// doubts are the reasons why usable lists may still lack updates. The updates that they have are
// reported, but the lists cannot show that there are no others. The zero value has no doubt.
type doubts struct {
	updates  string
	security string
}

// add notes a reason, and whether it concerns security updates too. The first reason is kept.
func (d *doubts) add(reason string, ofSecurity bool) {
	d.updates = cmp.Or(d.updates, reason)
	if ofSecurity {
		d.security = cmp.Or(d.security, reason)
	}
}

// apply marks an answer as incomplete if there are doubts.
func (d doubts) apply(found *updates.Packages) {
	found.Incomplete = cmp.Or(found.Incomplete, d.updates)
	if d.security != "" {
		found.Security = updates.Status{Reason: d.security}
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

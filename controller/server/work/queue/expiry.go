package queue

import (
	"cmp"
	"time"

	"volant/controller/server/model"
)

// DefaultApprovalTimeout applies to jobs without approval_timeout.
const DefaultApprovalTimeout = 7 * 24 * time.Hour

// Expires returns when a request that awaits approval expires. The shorter of the timeouts of its
// spec and of c.Rules applies.
func Expires(q *model.Request, c Conditions) time.Time {
	var shortest time.Duration
	for _, r := range c.rulesOf(q) {
		if timeout := cmp.Or(r.ApprovalTimeout, DefaultApprovalTimeout); shortest == 0 || timeout < shortest {
			shortest = timeout
		}
	}
	return q.AwaitingSince.Add(cmp.Or(shortest, DefaultApprovalTimeout))
}

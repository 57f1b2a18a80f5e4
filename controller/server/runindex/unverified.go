package runindex

import (
	"slices"
	"strings"

	"volant/controller/server/model"
)

// These causes say that a host may have changed since its last run. Only the next run or check ends
// them. Other causes come and go meanwhile, and are stored after them.
const (
	CauseAdhoc      = "An ad hoc command may have changed the host"
	CauseUnselected = "The host has left the groups that the job selects"
	CauseRejoined   = "The host was out of the groups that the job selects, so it may have changed"
)

// SplitUnverified divides the text of a cause into one of those causes and the rest. Each may be
// "".
func SplitUnverified(text string) (unverified, rest string) {
	for _, cause := range []string{CauseAdhoc, CauseUnselected, CauseRejoined} {
		if rest, found := strings.CutPrefix(text, cause); found {
			return cause, strings.TrimLeft(rest, ". ")
		}
	}
	return "", text
}

// WithUnverified adds one of those causes to that of a host that its last run has found in sync,
// unless the present one already needs a run or a user.
func (c Cause) WithUnverified(unverified string) Cause {
	if c.Text == "" || c.Text == CauseConfigured {
		return Cause{Text: unverified, Status: model.HostUnknown}
	}

	present, _ := SplitUnverified(c.Text)
	needsRun := slices.Contains([]string{CauseRebuilt, CauseOtherMachine, CauseRejected, CauseUndoing, CauseRestored, CauseUnevaluated}, c.Text)
	needsUser := c.Status == model.HostFailed || strings.HasPrefix(c.Text, CauseLeftovers)
	if present == "" && !needsRun && !needsUser {
		c.Text = unverified + ". " + c.Text
	}
	return c
}

package runindex

import (
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// This file has what package reconcile needs until it stores events.

// The texts of the causes that the index sets itself. Package reconcile keeps or ends them.
const (
	CauseRebuilt      = "The host was rebuilt"
	CauseOtherMachine = "Another job has found that the host may be another machine"
	CauseRejected     = "The host runs a rejected revision"
	CauseUndoing      = "An undo is in progress on the host"
	CauseConfigured   = "The groups or variables of the host have changed, and have not been compared yet"
)

// CauseRestored is the cause of a host whose revision nothing has verified since a restore.
const CauseRestored = "The server was restored from a backup, so the host may have another revision"

// CauseOfHandler ends the cause of changes that only handlers read. It is no evidence that a run
// succeeds, so a user must confirm that the host has them.
const CauseOfHandler = ", and a handler or task that reads it has not succeeded since. Apply it by hand, acknowledge this finding, and run the job"

// CauseLeftovers starts the cause of a host on which a rollback has left changes.
const CauseLeftovers = "The host may keep changes of a rejected revision"

// Cause is something that has happened since the last run of a job on a host, such as a changed
// secret. It is shown as a finding until the next run there; see keepCauses.
type Cause struct {
	Text string
	// Status replaces In sync. Other statuses stay.
	Status model.HostStatus
}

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

// SetCauses stores nothing.
func (h *History) SetCauses(context.Context, int64, map[string]store.HostResult, map[string]Cause, time.Time) error {
	return nil
}

// CauseUnevaluated is the cause of a host on which a check has skipped tasks.
const CauseUnevaluated = "The check has skipped commands or other tasks"

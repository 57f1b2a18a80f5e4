package runindex

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// The ID of a finding is CONTENT[-HOSTS][@GROUP]. CONTENT and HOSTS are digests. GROUP is the
// filter of the list that showed it, so that an action on it reaches no host outside that filter.
const hostsSeparator, groupSeparator = "-", "@"

// ID identifies a finding in a URL for as long as its content stays the same.
func (f *Finding) ID() string { return f.contentID() + f.groupSuffix() }

// ExactID is ID for an action that must apply to the hosts that the finding has now, or to none.
func (f *Finding) ExactID() string {
	run := ""
	if f.Varied { // Message has the diff of only one host, and a later run may find others
		run = f.Run
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", f.Hosts, run))
	return f.contentID() + hostsSeparator + hex.EncodeToString(sum[:4]) + f.groupSuffix()
}

func (f *Finding) contentID() string {
	if f.content != "" {
		return f.content
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %q", f.State, f.Job, f.Task, f.Number, f.Message))
	return hex.EncodeToString(sum[:8])
}

func (f *Finding) groupSuffix() string {
	if f.Group == "" {
		return ""
	}
	return groupSeparator + f.Group
}

// Key returns the key of a mark for the finding on its hosts.
func (f *Finding) Key() model.FindingKey {
	return model.FindingKey{State: f.State, Job: f.Job, Task: f.Task, Hosts: f.Hosts}
}

// FindingToActOn returns the open finding with an ID, restricted to the chosen hosts unless they
// are nil. Without chosen hosts, it refuses an ExactID that the finding no longer has.
func (h *History) FindingToActOn(ctx context.Context, id string, chosen []string) (*Finding, error) {
	h.ExpireFleet()
	f, err := h.AnyFinding(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case f.Mark != nil && !f.Mark.Until.IsZero():
		return nil, model.NotFoundError(fmt.Sprintf("The finding is silenced. End mark %d first.", f.Mark.ID))
	case chosen == nil && id != f.ID() && id != f.ExactID():
		return nil, model.Conflict("The finding has changed since it was shown, so nothing was done. Review it, and try again.")
	case chosen == nil:
		return f, nil
	}

	has := setOf(f.Hosts)
	if i := slices.IndexFunc(chosen, func(host string) bool { return !has[host] }); i >= 0 {
		return nil, model.UserError(fmt.Sprintf("The finding does not have the host %.100q.", chosen[i]))
	}
	part := *f
	part.Hosts = chosen
	return &part, nil
}

// AnyFinding returns the finding with an ID as it is now: its open part or, if it has none, its
// first silenced part. Otherwise it returns a model.NotFoundError.
func (h *History) AnyFinding(ctx context.Context, id string) (*Finding, error) {
	digests, group, _ := strings.Cut(id, groupSeparator)
	content, _, _ := strings.Cut(digests, hostsSeparator)
	fleet, err := h.Fleet(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, f := range slices.Concat(fleet.Findings, fleet.Silences()) {
		if f.contentID() == content {
			return f, nil
		}
	}
	return nil, model.NotFoundError("There is no such open finding. It may have changed or been resolved.")
}

// RunOf describes the run of a report as lists do. A reported run has no job: the record may claim
// any, and only the index tells it from that of another owner.
func RunOf(r *record.Report) *model.Run {
	run := &indexedRun(r, r.Recaps()).Run
	if run.Sender, _ = model.SplitSender(record.Dir(filepath.Dir(r.Path)).From(r.ID)); run.Sender != "" {
		run.Job = ""
	} else {
		run.OwnedBy = model.Owner(r.Job)
	}
	return run
}

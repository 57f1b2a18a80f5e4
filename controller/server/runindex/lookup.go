package runindex

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

// ID identifies a finding in a URL for as long as it stays the same.
func (f *Finding) ID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %q", f.State, f.Job, f.Task, f.Number, f.Message))
	return hex.EncodeToString(sum[:8])
}

// Finding returns the open finding with an ID, or a model.NotFoundError.
func (h *History) Finding(ctx context.Context, id string) (*Finding, error) {
	f, err := h.AnyFinding(ctx, id)
	if err == nil && f.Mark != nil && !f.Mark.Until.IsZero() {
		return nil, model.NotFoundError(fmt.Sprintf("The finding is silenced. End mark %d first.", f.Mark.ID))
	}
	return f, err
}

// AnyFinding is Finding, but returns the first silenced part of a finding that has no open one.
func (h *History) AnyFinding(ctx context.Context, id string) (*Finding, error) {
	fleet, err := h.Fleet(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, f := range slices.Concat(fleet.Findings, fleet.Silenced) {
		if f.ID() == id {
			return f, nil
		}
	}
	return nil, model.NotFoundError("There is no such open finding.")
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

package runindex

import (
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// confirmedHosts returns the hosts of a job with a changed input that awaits a handler, if a user
// has acknowledged that finding until a time.
func confirmedHosts(ctx context.Context, db store.Reader, job string, until time.Time, among store.Among) (map[string]bool, error) {
	marks, err := db.Marks(ctx, until)
	marks = slices.DeleteFunc(marks, func(m model.Mark) bool {
		isSilence := !m.Until.IsZero()
		return isSilence || m.Key.Job != job || m.Key.State != model.HostPending || m.At.After(until)
	})
	if len(marks) == 0 {
		return nil, err
	}
	id, idErr := db.JobID(ctx, job)
	results, err := db.HostResultsAmong(ctx, id, among)

	confirmed := map[string]bool{}
	for _, m := range marks {
		for _, host := range m.Key.Hosts {
			r := results[host]
			e, _ := r.Facts.Event(model.ReasonInputChanged)
			if e.AwaitsHandler() && m.Key.Matches(model.HostPending, job, e.Text()) && !m.At.Before(r.Since) {
				confirmed[host] = true
			}
		}
	}
	return confirmed, errors.Join(idErr, err)
}

// ConfirmedVariables returns the sorted names for jobenv.ConfirmedVariables.
func (h *History) ConfirmedVariables(ctx context.Context, project, job string, now time.Time) (names []string, _ error) {
	hosts, err := confirmedHosts(ctx, h.db.Reader, project+"/"+job, now, nil)
	if len(hosts) == 0 {
		return nil, err
	}
	history, err := h.Revisions(ctx, project, job)
	if err != nil {
		return nil, err
	}

	runs := map[string]bool{}
	for host := range hosts {
		runs[history.Hosts[host].Run] = true
	}
	for run := range runs {
		s, err := inputsOf(ctx, h.db.Reader, run)
		if err != nil {
			return nil, err
		}
		if s != nil {
			names = append(names, s.Variables()...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

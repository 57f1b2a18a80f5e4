package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// Acknowledgments returns the acknowledgments of the pending changes of PROJECT/JOB that users have
// made until a time.
func Acknowledgments(ctx context.Context, db store.Reader, job string, until time.Time) ([]model.Mark, error) {
	marks, err := db.Marks(ctx, until)
	return slices.DeleteFunc(marks, func(m model.Mark) bool {
		isSilence := !m.Until.IsZero()
		return isSilence || m.Key.Job != job || m.Key.State != model.HostPending || m.At.After(until)
	}), err
}

// confirmedHosts returns the hosts of a job whose present cause has CauseOfHandler, and was
// acknowledged until a time.
func confirmedHosts(ctx context.Context, db store.Reader, job string, until time.Time) (map[string]bool, error) {
	marks, err := Acknowledgments(ctx, db, job, until)
	marks = slices.DeleteFunc(marks, func(m model.Mark) bool { return !strings.HasSuffix(m.Key.Task, CauseOfHandler) })
	if len(marks) == 0 {
		return nil, err
	}
	id, idErr := db.JobID(ctx, job)
	results, err := db.HostResults(ctx, id)

	confirmed := map[string]bool{}
	for _, m := range marks {
		for _, host := range m.Key.Hosts {
			if r := results[host]; r.Cause == m.Key.Task && !m.At.Before(r.Since) {
				confirmed[host] = true
			}
		}
	}
	return confirmed, errors.Join(idErr, err)
}

// ConfirmedVariables returns the sorted names for jobenv.ConfirmedVariables.
func (h *History) ConfirmedVariables(ctx context.Context, project, job string, now time.Time) (names []string, _ error) {
	hosts, err := confirmedHosts(ctx, h.db.Reader, project+"/"+job, now)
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

package runindex

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

const (
	longestSilence = 366 * 24 * time.Hour
	maxMarks       = 2000
	maxReason      = 1000
)

const errMayNotMark = model.ForbiddenError("This requires the right to run the job, or for unreachable hosts the role operator.")

// Mark acknowledges or silences a finding. Invalid marks return a model.UserError.
func (h *History) Mark(ctx context.Context, m *model.Mark) error {
	m.At = time.Now()
	if u := auth.From(ctx); u != nil {
		m.User = u.Name
	}
	switch {
	case len(m.Reason) > maxReason || !utf8.ValidString(m.Reason):
		return model.UserError(fmt.Sprintf("The reason has more than %d characters.", maxReason))
	case m.Until.IsZero():
	case m.Reason == "":
		return model.UserError("A silence needs a reason.")
	case !m.Until.After(m.At):
		return model.UserError("The end of the silence is in the past.")
	case m.Until.Sub(m.At) > longestSilence:
		return model.UserError("A silence lasts at most a year.")
	}
	fleet, err := h.Fleet(ctx, "")
	if err != nil {
		return err
	}
	wanted := setOf(m.Key.Hosts)
	m.Key.Hosts = nil
	for _, f := range fleet.Findings {
		for i := 0; m.Key.Matches(f.State, f.Job, f.Task) && i < len(f.Hosts); i++ {
			if len(wanted) == 0 || wanted[f.Hosts[i]] {
				m.Key.Hosts = append(m.Key.Hosts, f.Hosts[i])
			}
		}
	}
	if len(m.Key.Hosts) == 0 {
		return model.UserError("This finding no longer exists.")
	}
	if !model.PermissionsFrom(ctx).MayOnFinding(model.RightRun, m.Key.State, m.Key.Job) {
		return errMayNotMark
	}
	if m.Key.State == model.HostUnreachable {
		m.Key.Job, m.Key.Task = "", ""
	}
	return h.write(ctx, func(tx *store.Tx) error {
		n, err := tx.DeleteExpiredMarks(ctx, m.At)
		if err != nil {
			return err
		}
		if n >= maxMarks {
			return model.UserError("Too many findings are silenced. End some of the silences first.")
		}
		action, detail := m.Entry()
		return errors.Join(tx.AddMark(ctx, m), auth.Audit(ctx, tx, action, m.Key.String(), detail))
	})
}

// Unmark removes a mark and returns it, or nil if there is none.
func (h *History) Unmark(ctx context.Context, id int64) (*model.Mark, error) {
	marks, err := h.db.Marks(ctx, time.Now())
	i := slices.IndexFunc(marks, func(m model.Mark) bool { return m.ID == id })
	may := model.PermissionsFrom(ctx)
	if i < 0 || !may.MayOnFinding(model.RightView, marks[i].Key.State, marks[i].Key.Job) {
		return nil, err
	}
	if !may.MayOnFinding(model.RightRun, marks[i].Key.State, marks[i].Key.Job) {
		return nil, errMayNotMark
	}
	return &marks[i], h.write(ctx, func(tx *store.Tx) error {
		return errors.Join(tx.DeleteMark(ctx, id), auth.Audit(ctx, tx, "finding open again", marks[i].Key.String(), ""))
	})
}

// applyMarks splits findings into open and silenced ones. It does not modify them.
func (h *History) applyMarks(ctx context.Context, findings []*Finding, now time.Time) (open, silenced []*Finding, err error) {
	marks, err := h.db.Marks(ctx, now)
	if len(marks) == 0 {
		return findings, nil, err
	}
	open = []*Finding{}
	for _, f := range findings {
		rest := *f
		for i := range marks {
			m := &marks[i]
			if !m.Key.Matches(f.State, f.Job, f.Task) {
				continue
			}
			covers := setOf(m.Key.Hosts)
			var marked, others []string
			for _, host := range rest.Hosts {
				if covers[host] {
					marked = append(marked, host)
				} else {
					others = append(others, host)
				}
			}
			switch {
			case len(marked) == 0:
			case !m.Until.IsZero():
				part := *f
				part.Hosts, part.Mark, rest.Hosts = marked, m, others
				silenced = append(silenced, &part)
			case rest.Mark == nil && !f.Since.After(m.At): // otherwise it was resolved and came back
				rest.Mark = m
			}
		}
		if len(rest.Hosts) > 0 {
			open = append(open, &rest)
		}
	}
	return open, silenced, nil
}

// Quiet reports whether a run has problems and all of them are silenced. Pending changes and new
// hosts are not problems.
func (h *History) Quiet(ctx context.Context, run string, now time.Time) (bool, error) {
	open, silenced, err := h.RunFindings(ctx, run, now)
	problem := func(f *Finding) bool { return f.State != model.HostPending && f.State != model.HostNew }
	return slices.ContainsFunc(silenced, problem) && !slices.ContainsFunc(open, problem), err
}

package runindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	longestSilence = 366 * 24 * time.Hour
	maxMarks       = 2000
	maxReason      = 1000
)

const errMayNotMark = model.ForbiddenError("This requires the right to run the job.")

// Mark acknowledges or silences a finding on the hosts of its key. Invalid marks return a
// model.UserError.
func (h *History) Mark(ctx context.Context, m *model.Mark) error {
	m.At = time.Now()
	if u := auth.From(ctx); u != nil {
		m.User = u.Name
	}
	switch {
	case len(m.Reason) > maxReason || !utf8.ValidString(m.Reason):
		return model.AtField("reason", model.UserError(fmt.Sprintf("The reason has more than %d characters.", maxReason)))
	case m.Until.IsZero():
	case m.Reason == "":
		return model.AtField("reason", model.UserError("Enter a reason for the silence."))
	case !m.Until.After(m.At):
		return model.AtField("until", model.UserError("The end of the silence is in the past."))
	case m.Until.Sub(m.At) > longestSilence:
		return model.AtField("until", model.UserError("A silence can last at most one year."))
	}
	fleet, err := h.Fleet(ctx, "")
	if err != nil {
		return err
	}
	wanted := setOf(m.Key.Hosts)
	m.Key.Hosts = nil
	for _, f := range fleet.Findings {
		for i := 0; m.Key.Matches(f.State, f.Job, f.Task) && i < len(f.Hosts); i++ {
			if wanted[f.Hosts[i]] {
				m.Key.Hosts = append(m.Key.Hosts, f.Hosts[i])
			}
		}
	}
	if len(m.Key.Hosts) == 0 {
		return model.UserError("This finding no longer exists.")
	}
	if m.Key.State == model.HostUnreachable {
		m.Key.Job, m.Key.Task = "", ""
	}
	jobs := markedJobs(model.PermissionsFrom(ctx), m.Key, fleet)
	if len(jobs) == 0 {
		return errMayNotMark
	}
	defer h.Changes.Add()
	return h.db.Update(ctx, func(tx *store.Tx) error {
		n, err := tx.DeleteExpiredMarks(ctx, m.At)
		if err != nil {
			return err
		}
		if n >= maxMarks {
			return model.UserError("Too many findings are silenced. End some of the silences first.")
		}
		for i := 0; i < len(jobs) && err == nil; i++ {
			m.Key.Job = jobs[i]
			err = tx.AddMark(ctx, m)
		}
		action, detail := m.Entry()
		return errors.Join(err, auth.Audit(ctx, tx, action, m.Key.String(), detail))
	})
}

// markedJobs returns the jobs for which a caller's mark is stored. Unreachable hosts are marked for
// all jobs, as "", only by a caller who may run them all.
func markedJobs(p *model.Permissions, key model.FindingKey, fleet *Fleet) (jobs []string) {
	if p.MayEverywhere(model.RightRun) {
		return []string{key.Job}
	}
	for _, r := range fleet.outOfSync.results {
		j := fleet.outOfSync.jobs[r.Job]
		meant := j.Name == key.Job || key.State == model.HostUnreachable && r.Status == key.State
		if meant && j.ID != 0 && !slices.Contains(jobs, j.Name) && p.MayOn(model.RightRun, j.Owner) {
			jobs = append(jobs, j.Name)
		}
	}
	slices.Sort(jobs)
	return jobs
}

// Unmark removes a mark.
func (h *History) Unmark(ctx context.Context, id int64) error {
	marks, err := h.db.Marks(ctx, time.Now())
	i := slices.IndexFunc(marks, func(m model.Mark) bool { return m.ID == id })
	if i < 0 {
		return cmp.Or[error](err, model.NotFoundError("No such acknowledgment or silence."))
	}
	jobs, err := h.db.IndexedJobs(ctx, 0)
	if err != nil {
		return err
	}
	m, p, mayRun := marks[i], model.PermissionsFrom(ctx), map[string]bool{}
	for _, j := range jobs {
		mayRun[j.Name] = p.MayOn(model.RightRun, j.Owner)
	}
	if !mayRun[m.Key.Job] && !p.MayEverywhere(model.RightRun) {
		return errMayNotMark
	}
	defer h.Changes.Add()
	return h.db.Update(ctx, func(tx *store.Tx) (err error) {
		for _, o := range marks {
			together := m.Key.State == model.HostUnreachable && o.Key.State == m.Key.State && o.User == m.User && o.At.Equal(m.At) && mayRun[o.Key.Job]
			if err == nil && (o.ID == id || together) {
				err = tx.DeleteMark(ctx, o.ID)
			}
		}
		return errors.Join(err, auth.Audit(ctx, tx, "finding open again", m.Key.String(), ""))
	})
}

// applyMarks splits findings into open and silenced ones. It does not modify them.
func applyMarks(marks []model.Mark, findings []*Finding) (open, silenced []*Finding) {
	if len(marks) == 0 {
		return findings, nil
	}
	byHost := map[string][]int{} // positions in marks
	for i, m := range marks {
		for host := range setOf(m.Key.Hosts) {
			byHost[host] = append(byHost[host], i)
		}
	}

	open = []*Finding{}
	for _, f := range findings {
		covered := map[int][]string{} // by position in marks
		for _, host := range f.Hosts {
			for _, i := range byHost[host] {
				key := &marks[i].Key
				if key.Matches(f.State, f.Job, f.Task) && (key.Job == "" || key.Job == f.Job) {
					covered[i] = append(covered[i], host)
				}
			}
		}
		if len(covered) == 0 {
			open = append(open, f)
			continue
		}

		rest, hidden := *f, map[string]bool{}
		isHidden := func(host string) bool { return hidden[host] }
		for _, i := range slices.Sorted(maps.Keys(covered)) {
			m := marks[i]
			m.Key.Hosts = slices.DeleteFunc(covered[i], isHidden)
			switch {
			case len(m.Key.Hosts) == 0:
			case !m.Until.IsZero():
				part := *f
				part.Hosts, part.Mark = m.Key.Hosts, &m
				silenced = append(silenced, &part)
				maps.Copy(hidden, setOf(part.Hosts))
			case rest.Mark == nil && !f.Since.After(m.At): // otherwise it was resolved and came back
				rest.Mark = &m
			}
		}
		if rest.Hosts = slices.DeleteFunc(slices.Clone(f.Hosts), isHidden); len(rest.Hosts) > 0 {
			open = append(open, &rest)
		}
	}
	return open, silenced
}

// dormantSilences returns Fleet.Dormant. A silence outlasts its finding, and hides the next one of
// its task. Users could neither see nor end it in between if it were listed only with a finding.
func (f *Fleet) dormantSilences(marks []model.Mark, group string) (dormant []*Finding) {
	if len(marks) == 0 {
		return nil
	}
	hidden := map[int64][]string{} // by mark
	for _, s := range f.Silenced {
		hidden[s.Mark.ID] = append(hidden[s.Mark.ID], s.Hosts...)
	}
	owners := map[string]model.Owner{}
	for _, j := range f.outOfSync.jobs {
		owners[j.Name] = j.Owner
	}
	inFleet := setOf(slices.Collect(maps.Values(f.hosts)))

	for _, m := range marks {
		owner, isVisible := owners[m.Key.Job]
		if m.Until.IsZero() || (!isVisible && m.Key.Job != "") {
			continue
		}
		isHidden := setOf(hidden[m.ID])
		m.Key.Hosts = slices.DeleteFunc(slices.Clone(m.Key.Hosts), func(host string) bool { return isHidden[host] || !inFleet[host] })
		if k := m.Key; len(k.Hosts) > 0 {
			dormant = append(dormant, &Finding{State: k.State, Job: k.Job, Task: k.Task, Since: m.At, Hosts: k.Hosts, Group: group, Mark: &m, Owner: owner, Dormant: true})
		}
	}
	return dormant
}

// Silences returns the silenced findings, followed by the dormant silences.
func (f *Fleet) Silences() []*Finding { return slices.Concat(f.Silenced, f.Dormant) }

// Quiet reports whether a run has problems and all of them are silenced. Pending changes and new
// hosts are not problems.
func (h *History) Quiet(ctx context.Context, run string, now time.Time) (bool, error) {
	open, silenced, err := h.RunFindings(ctx, run, now)
	problem := func(f *Finding) bool { return f.State != model.HostPending && f.State != model.HostNew }
	return slices.ContainsFunc(silenced, problem) && !slices.ContainsFunc(open, problem), err
}

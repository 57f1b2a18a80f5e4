package updates

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// Status is something that is true of a host. A host may have several.
type Status string

// The statuses.
const (
	Security Status = "security" // it lacks a security update
	Updates  Status = "updates"  // it lacks any update
	Reboot   Status = "reboot"
	Services Status = "services" // some use replaced libraries
	Unknown  Status = "unknown"  // one of the four answers is not known
	UpToDate Status = "up_to_date"
)

// Statuses lists all statuses. The first one that a host has is its main one.
var Statuses = []Status{Security, Updates, Reboot, Services, Unknown, UpToDate}

const (
	reasonTooOld  = "the last answer is older than the job's updates.max_age"
	reasonChanged = "the stored answer changed while it was read"
	reasonMissing = "the host did not answer"
)

// Host is what is known about the updates of a host.
type Host struct {
	// Name, Job, Run and Asked are those of the latest run that asked it. Run is "" if none has.
	Name, Job, Run string
	Asked          time.Time
	Answers        record.UpdateAnswers

	Security       int // how many of its updates are security updates
	OldestSecurity time.Time

	// pending is empty while the updates are unknown. Its IDs are indexes of catalog.updates. It
	// has no pointers, since a fleet has millions of them.
	pending []store.PendingUpdate
	catalog *catalog

	machine, hostname string
	names             []jobHost
}

// jobHost is the name of a host in a job.
type jobHost struct {
	job  *Job
	name string
}

// Pending is an update that a host lacks.
type Pending struct {
	*record.Update
	// SecurityUnknown says that it is not marked as a security update, but the host cannot tell.
	SecurityUnknown bool
	since           uint32
}

// Since returns when the host was first seen to lack the update, or one that it has superseded.
func (p Pending) Since() time.Time { return time.Unix(int64(p.since), 0) }

// catalog has the stored updates in the order of their IDs.
type catalog struct {
	updates []record.Update
	index   map[uint32]uint32 // by ID
}

func newCatalog(byID map[uint32]record.Update) *catalog {
	c := &catalog{index: make(map[uint32]uint32, len(byID))}
	for i, id := range slices.Sorted(maps.Keys(byID)) {
		c.updates, c.index[id] = append(c.updates, byID[id]), uint32(i)
	}
	return c
}

func (c *catalog) resolve(p store.PendingUpdate) Pending {
	return Pending{Update: &c.updates[p.ID], since: p.Since}
}

// hostOf returns a host according to one job. It modifies the row.
func hostOf(j *Job, row *store.HostUpdates, c *catalog, now time.Time) *Host {
	h := &Host{
		Name: row.Host, Job: j.FullName(), Run: row.Run, Asked: row.At, Answers: row.Answers,
		catalog: c, machine: row.Machine, hostname: row.Hostname, names: []jobHost{{j, row.Host}},
	}
	if row.Run == "" {
		h.Asked = time.Time{}
	}
	for _, answer := range h.Answers.All() {
		if answer.Known && now.Sub(row.At) > j.MaxAge {
			*answer = record.UpdateAnswer{Reason: reasonTooOld}
		}
	}
	if !h.Answers.Updates.Known {
		return h
	}

	for i, p := range row.Pending {
		index, stored := c.index[p.ID]
		if !stored {
			h.Answers = record.UnknownUpdates(reasonChanged)
			return h
		}
		row.Pending[i].ID = index
	}
	h.pending = row.Pending
	h.countSecurity()
	return h
}

func (h *Host) countSecurity() {
	h.Security = 0
	oldest := uint32(math.MaxUint32)
	for _, p := range h.pending {
		if h.catalog.updates[p.ID].Security {
			h.Security++
			oldest = min(oldest, p.Since)
		}
	}
	if h.Security > 0 {
		h.OldestSecurity = time.Unix(int64(oldest), 0)
	}
}

// Count returns the number of the host's updates, which is 0 while they are unknown.
func (h *Host) Count() int { return len(h.pending) }

// Is reports whether the host has a status.
func (h *Host) Is(status Status) bool {
	a := &h.Answers
	switch status {
	case Security:
		return h.Security > 0
	case Updates:
		return h.Count() > 0
	case Reboot:
		return a.Reboot.Known && len(a.Reboot.Details) > 0
	case Services:
		return a.Services.Known && len(a.Services.Details) > 0
	case Unknown:
		return !a.Updates.Known || !a.Security.Known || !a.Reboot.Known || !a.Services.Known
	case UpToDate:
		return !h.Is(Updates) && !h.Is(Reboot) && !h.Is(Services) && !h.Is(Unknown)
	}
	return false
}

// KnowsSecurity reports whether Security counts all security updates.
func (h *Host) KnowsSecurity() bool { return h.Answers.Security.Known }

// resolve returns one of the host's updates.
func (h *Host) resolve(stored store.PendingUpdate) Pending {
	p := h.catalog.resolve(stored)
	p.SecurityUnknown = !p.Security && !h.KnowsSecurity()
	return p
}

// Statuses returns the statuses of the host, the main one first.
func (h *Host) Statuses() []Status {
	return slices.DeleteFunc(slices.Clone(Statuses), func(status Status) bool { return !h.Is(status) })
}

// questions names the answers of record.UpdateAnswers.All.
var questions = [4]string{"updates", "security updates", "reboot required", "outdated services"}

// Reasons returns why answers are unknown. Each names its questions, unless it applies to all.
func (h *Host) Reasons() []string {
	var reasons, about []string
	unknown := 0
	for i, answer := range h.Answers.All() {
		if answer.Known {
			continue
		}
		unknown++
		reason := cmp.Or(answer.Reason, reasonMissing)
		if n := slices.Index(reasons, reason); n >= 0 {
			about[n] += ", " + questions[i]
			continue
		}
		reasons, about = append(reasons, reason), append(about, questions[i])
	}
	if unknown == len(questions) && len(reasons) == 1 {
		return reasons
	}
	for i := range reasons {
		reasons[i] = about[i] + ": " + reasons[i]
	}
	return reasons
}

// Sorted returns the host's updates: security updates first, then by package.
func (h *Host) Sorted() []Pending {
	list := make([]Pending, len(h.pending))
	for i, p := range h.pending {
		list[i] = h.resolve(p)
	}
	slices.SortFunc(list, func(a, b Pending) int {
		switch {
		case a.Security && !b.Security:
			return -1
		case b.Security && !a.Security:
			return 1
		}
		return cmp.Or(cmp.Compare(a.Package, b.Package), cmp.Compare(a.Version, b.Version))
	})
	return list
}

// Jobs returns the jobs that collect the host's updates, as PROJECT/JOB.
func (h *Host) Jobs() []string {
	names := make([]string, len(h.names))
	for i, n := range h.names {
		names[i] = n.job.FullName()
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// IsNamed reports whether any job knows the host by a name.
func (h *Host) IsNamed(name string) bool {
	return slices.ContainsFunc(h.names, func(n jobHost) bool { return n.name == name })
}

package updates

import (
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// Selection selects hosts. Zero fields do not filter.
type Selection struct {
	Job     string // PROJECT/JOB
	Status  Status
	Package string // the hosts lack an update of it
	Version string // of that update
}

// Validate rejects a selection that would match more than it seems to.
func (s Selection) Validate() error {
	switch {
	case s.Version != "" && s.Package == "":
		return model.UserError("A version requires a package.")
	case s.Status != "" && !slices.Contains(Statuses, s.Status):
		return model.UserError("The status must be one of: security, updates, reboot, services, unknown, up_to_date.")
	}
	return nil
}

// NamesNeed reports whether the selected hosts need something that a job can do for them.
func (s Selection) NamesNeed() bool {
	if s.Status == "" {
		return s.Package != ""
	}
	return s.Status != Unknown && s.Status != UpToDate
}

// UpdateOf returns the host's update of the selected package, or nil.
func (s Selection) UpdateOf(h *Host) *Pending {
	if s.Package == "" {
		return nil
	}
	for _, stored := range h.pending {
		p := h.resolve(stored)
		if p.Package != s.Package {
			continue
		}
		if (s.Version == "" || p.Version == s.Version) && (p.Security || s.Status != Security) {
			return new(p)
		}
	}
	return nil
}

// Select returns the selected hosts, sorted by name.
func (f *Fleet) Select(s Selection) (hosts []*Host) {
	for _, h := range f.Hosts {
		inJob := s.Job == "" || slices.Contains(h.Jobs(), s.Job)
		hasStatus := s.Status == "" || h.Is(s.Status)
		if inJob && hasStatus && (s.Package == "" || s.UpdateOf(h) != nil) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// Target is a job with those of some hosts that it can change, by the names that it has for them.
type Target struct {
	*Job
	Hosts []string // sorted, and never empty
}

// Targets returns the jobs that can change any of some hosts, first those that collect updates.
func (f *Fleet) Targets(hosts []*Host) []Target {
	var collecting, others []Target
	for _, j := range f.jobs {
		switch names := f.namesIn(j, hosts); {
		case len(names) == 0:
		case j.MaxAge > 0:
			collecting = append(collecting, Target{j, names})
		default:
			others = append(others, Target{j, names})
		}
	}
	return append(collecting, others...)
}

// namesIn returns the names that a job has for some hosts, if it can change them. In another
// inventory a name may be another host, so only jobs with the same inventories lend their names.
func (f *Fleet) namesIn(j *Job, hosts []*Host) (names []string) {
	if !j.ChangesHosts {
		return nil
	}
	for _, h := range hosts {
		for _, n := range h.names {
			sameInventory := n.job.Project == j.Project && n.job.Inventory == j.Inventory
			withinLimit := j.Limit == "" || n.job.Limit == j.Limit
			if sameInventory && withinLimit {
				names = append(names, n.name)
			}
			if n.job == j {
				break // the rest are from older answers, which may precede a renaming
			}
		}
	}
	slices.SortFunc(names, runindex.CompareNames)
	return slices.Compact(names)
}

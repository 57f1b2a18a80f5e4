package revision

import (
	"slices"
	"strings"

	"volant/controller/server/model"
)

// maxReplaced bounds the revisions that one rollback rejects.
const maxReplaced = 20

// Targets returns the releases that a job can be rolled back to, the default first. The released
// revision is one of them while a later attempt to replace it has left hosts behind, or the
// rollback to it is unfinished.
func (h History) Targets() (targets []Release) {
	for _, r := range h.Releases {
		if !r.Revision.rejected() && (r.Revision != h.Released || h.ReleaseUnfinished || h.overtaken(r)) {
			targets = append(targets, r)
		}
	}
	return targets
}

// overtaken reports whether a host got a rejected revision, or that of a run or a rollout that has
// not succeeded, after a release.
func (h History) overtaken(release Release) bool {
	for _, a := range h.Hosts {
		r := h.ByID(a.Revision)
		if a.Request > release.Request && (r.Status == Rejected || r.Status == Candidate) {
			return true
		}
	}
	return false
}

// Target returns the release that a user has named by the ID of its revision or the start of its
// commit, or the default for "". The error is a model.UserError.
func (h History) Target(name string) (Release, error) {
	if name == "" {
		if targets := h.Targets(); len(targets) > 0 {
			return targets[0], nil
		}
		return Release{}, model.Conflict("The job has no earlier release to roll back to.")
	}

	const shortestCommit = 4
	matches := slices.DeleteFunc(slices.Clone(h.Releases), func(r Release) bool {
		byCommit := len(name) >= shortestCommit && strings.HasPrefix(r.Revision.Content.Commit, name)
		return r.Revision.ID != name && !byCommit
	})
	switch {
	case len(matches) == 0:
		return Release{}, model.Errorf("%.100q is not one of the job's last %d released revisions.", name, KeptReleases)
	case len(matches) > 1:
		return Release{}, model.Errorf("Several released revisions match %.100q. Name one by its ID.", name)
	case matches[0].Revision.rejected():
		return Release{}, model.Conflict("That revision was rejected: " + matches[0].Revision.Cause() + " To apply it again, run the job at a commit that has it.")
	}
	return matches[0], nil
}

// ReplacedBy returns the revisions that a rollback to a release rejects, the latest first: the
// released one, and those that were applied after that release without being released.
func (h History) ReplacedBy(target Release) (replaced []*Revision) {
	for _, r := range h.Revisions {
		if r == target.Revision {
			continue
		}
		appliedSince := r.Request > target.Request ||
			slices.ContainsFunc(r.Hosts, func(host string) bool { return h.Hosts[host].Request > target.Request })
		unfinished := r.Status == Candidate || (r.rejected() && (!r.RolledBack || len(r.Hosts) > 0))
		if r == h.Released || (appliedSince && unfinished && len(replaced) < maxReplaced) {
			replaced = append(replaced, r)
		}
	}
	return replaced
}

// IsGone reports whether a revision is not the released one, and no host has it or a part of it.
func (h History) IsGone(r *Revision) bool {
	for host := range h.Earlier {
		if slices.Contains(h.EarlierRejected(host), r) {
			return false
		}
	}
	return r != h.Released && len(r.Hosts) == 0
}

// All returns Revisions and the revisions of Releases, the latest first.
func (h History) All() []*Revision {
	all := slices.Clone(h.Revisions)
	for _, r := range h.Releases {
		if !slices.Contains(all, r.Revision) {
			all = append(all, r.Revision)
		}
	}
	sortLatestFirst(all)
	return all
}

// ReleaseOf returns the latest release of a revision, or zero if Releases does not have it.
func (h History) ReleaseOf(r *Revision) Release {
	for _, release := range h.Releases {
		if release.Revision == r {
			return release
		}
	}
	return Release{}
}

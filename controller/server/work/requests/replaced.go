package requests

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/wire"
)

// Limits of the search for leftovers.
const (
	maxExaminedRequests = 200
	maxExaminedRuns     = 10
	maxLeftovers        = 50
)

// leftoverKinds are the changes that create something if it did not exist before.
var leftoverKinds = []wire.ChangeKind{wire.ChangeFile, wire.ChangePackage, wire.ChangeUser, wire.ChangeGroup, wire.ChangeMount, wire.ChangeCheckout}

// examineReplacedRuns completes a rollback with what the first runs of the replaced revisions tell.
// What they created on a host that had the earlier release is not a part of that.
func (rb Rollbacks) examineReplacedRuns(ctx context.Context, r *model.Rollback, release *model.Request, history revision.History) error {
	later, laterErr := rb.DB.ChangingRequestsAfter(ctx, release, maxExaminedRequests)
	hadRelease, err := rb.hostsOf(ctx, release)
	if err := errors.Join(laterErr, err); err != nil {
		return err
	}

	examined := 0
	for _, q := range later {
		i := replacedIndex(r, q)
		if i < 0 {
			continue
		}
		r.Replaces[i].Run = cmp.Or(r.Replaces[i].Run, q.Run)
		if examined++; examined > maxExaminedRuns {
			continue
		}

		changes, err := rb.History.ChangesOf(ctx, q.Run)
		if errors.Is(err, store.ErrUnavailable) {
			return err
		}
		if err != nil { // the record may have been deleted
			continue
		}
		undone, err := rb.undoneHosts(ctx, q.Run)
		if err != nil {
			return err
		}
		keeps := func(host string) bool {
			return hadRelease[host] && history.Hosts[host].Revision != r.Revision && !undone[host]
		}
		for _, g := range changes.Groups {
			l := model.Leftover{Kind: string(g.Kind), Name: g.Name}
			created := slices.Contains(leftoverKinds, g.Kind) && g.Name != "" && g.Before == "" && g.After != ""
			if created && slices.ContainsFunc(g.Hosts, keeps) && len(r.Leftovers) < maxLeftovers && !slices.Contains(r.Leftovers, l) {
				r.Leftovers = append(r.Leftovers, l)
			}
		}
	}
	return nil
}

// undoneHosts returns the hosts on which an undo has removed all that a run created.
func (rb Rollbacks) undoneHosts(ctx context.Context, run string) (map[string]bool, error) {
	reversals, err := rb.History.LaterReversals(ctx, run)
	undone := map[string]bool{}
	for _, v := range reversals {
		for _, host := range v.StandingHosts() {
			undone[host] = undone[host] || (!v.Check && v.State == string(record.HostUndone))
		}
	}
	return undone, err
}

// replacedIndex returns the place in r.Replaces of the revision that a request has run, or -1.
func replacedIndex(r *model.Rollback, q *model.Request) int {
	if !q.Options.RunsJob() {
		return -1
	}
	id := revision.ID(q.RunSpec)
	return slices.IndexFunc(r.Replaces, func(replaced model.ReplacedRevision) bool { return replaced.ID == id })
}

// firstRunOf returns the run of a request's plan, or else its own.
func firstRunOf(q *model.Request) string {
	if q.Options.Plan != nil {
		return q.Options.Plan.Run
	}
	return q.Run
}

// hostsOf returns the hosts of a request's plan or run, as far as the index has them.
func (rb Rollbacks) hostsOf(ctx context.Context, q *model.Request) (map[string]bool, error) {
	run, err := rb.DB.RunOutcomes(ctx, firstRunOf(q))
	if run == nil {
		return nil, err
	}
	names, err := rb.DB.HostSetNames(ctx, run.HostSet)
	hosts := make(map[string]bool, len(names))
	for _, name := range names {
		hosts[name] = true
	}
	return hosts, err
}

// Leftovers returns those of a rollback's leftovers that its plan, if it has one, neither changes
// nor finds as they should be.
func (rb Rollbacks) Leftovers(ctx context.Context, q *model.Request) []model.Leftover {
	if q.Options.Rollback == nil {
		return nil
	}
	leftovers := slices.Clone(q.Options.Rollback.Leftovers)
	if len(leftovers) == 0 || q.Options.Plan == nil {
		return leftovers
	}
	report, err := rb.PlanOf(ctx, q)
	if err != nil { // the plan's own part of the page shows it
		return leftovers
	}
	planned := report.Resources()
	leftovers = slices.DeleteFunc(leftovers, func(l model.Leftover) bool {
		return slices.ContainsFunc(planned, func(r plan.TaskResource) bool { return r.Name == l.Name })
	})

	isFile := func(l model.Leftover) bool { return l.Kind == string(wire.ChangeFile) }
	if !slices.ContainsFunc(leftovers, isFile) {
		return leftovers
	}
	managed, _ := rb.filesManagedByPlan(ctx, q) // without evidence, all stay listed
	return slices.DeleteFunc(leftovers, func(l model.Leftover) bool { return isFile(l) && managed[l.Name] })
}

// filesManagedByPlan says for each file that the runs of examineReplacedRuns have created whether
// the plan of the rollback would write the same on all those hosts.
func (rb Rollbacks) filesManagedByPlan(ctx context.Context, rollback *model.Request) (map[string]bool, error) {
	release := *rollback
	release.ID = rollback.Options.Rollback.Release
	later, err := rb.DB.ChangingRequestsAfter(ctx, &release, maxExaminedRequests)
	if err != nil {
		return nil, err
	}
	var runs []string
	for _, q := range later {
		if q.ID < rollback.ID && len(runs) < maxExaminedRuns && replacedIndex(rollback.Options.Rollback, q) >= 0 {
			runs = append(runs, q.Run)
		}
	}
	files, err := ReadManagedFiles(ctx, rb.History, runs, []string{rollback.Options.Plan.Run})
	if err != nil {
		return nil, err
	}

	managed := map[string]bool{}
	for _, run := range runs {
		changes, err := rb.History.ChangesOf(ctx, run)
		if err != nil {
			return nil, err
		}
		for _, g := range changes.Groups {
			if g.Kind != wire.ChangeFile || g.Before != "" {
				continue
			}
			differs := func(host string) bool { return !files.isRepeated(taskOnHost{run, host, g.Path}, g.Name) }
			if soFar, known := managed[g.Name]; soFar || !known {
				managed[g.Name] = !slices.ContainsFunc(g.Hosts, differs)
			}
		}
	}
	return managed, nil
}

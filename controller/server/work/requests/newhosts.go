package requests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// variablesOfNewHosts returns the hosts and groups that have variable files now, and that the
// inventory of a release lacks. A file that was added for any other is a part of a later revision.
func (rb Rollbacks) variablesOfNewHosts(ctx context.Context, p *projects.Project, j *jobs.Job, was *model.Request) ([]string, error) {
	added, err := rb.Projects.AddedVariables(p, was.Content.Commit, j.Name)
	if len(added) == 0 || err != nil {
		return nil, err
	}
	earlier, err := rb.Projects.At(p, was.Content.Commit)
	if err != nil {
		return nil, err
	}
	earlierJob, err := earlier.Job(j.Name)
	if err != nil {
		return nil, err
	}

	before, err := rb.inventoryNames(ctx, earlier.WithBranches(was.Content.Branches), earlierJob)
	if err != nil {
		return nil, err
	}
	now, err := rb.inventoryNames(ctx, p, j)
	if err != nil {
		return nil, err
	}
	added = slices.DeleteFunc(added, func(name string) bool { return !now[name] })

	// A dynamic source lists its present hosts at any commit, so only a record tells which it had.
	doubtful := slices.DeleteFunc(slices.Clone(added), func(name string) bool { return !before[name] || isImplicitGroup(name) })
	if len(doubtful) > 0 && !rb.Projects.HasStaticInventory(earlier, earlierJob) {
		arrived, err := rb.arrivedAfter(ctx, was, doubtful)
		if err != nil {
			return nil, err
		}
		for _, name := range arrived {
			delete(before, name)
		}
	}
	return slices.DeleteFunc(added, func(name string) bool { return before[name] }), nil
}

func isImplicitGroup(name string) bool { return name == "all" || name == "ungrouped" }

// arrivedAfter returns those of some hosts and groups that the inventory did not have when a
// release ran. It returns a refusal if no record tells that.
func (rb Rollbacks) arrivedAfter(ctx context.Context, release *model.Request, names []string) ([]string, error) {
	_, summary, err := rb.History.Summary(ctx, firstRunOf(release))
	if errors.Is(err, store.ErrUnavailable) {
		return nil, err
	}
	if err != nil || summary.Hosts == nil || len(summary.Hosts.Hosts) == 0 || len(summary.UnreadInventory) > 0 {
		return nil, model.Conflict(fmt.Sprintf("Variable files were added for %s, and no record shows which hosts and groups the dynamic inventory had at that release. "+
			"Revert the commits and run the job.", model.HostList(names)))
	}
	return missingFrom(summary.Hosts, release.Options.LaterInventory, names), nil
}

// missingFrom returns the names that are neither hosts nor groups in the record of a release. If
// that was a rollback, those that it found to be new stay so. later may be nil.
func missingFrom(recorded *record.Hosts, later *model.LaterInventory, names []string) []string {
	had := map[string]bool{}
	for _, name := range slices.AppendSeq(slices.Clone(recorded.Hosts), maps.Keys(recorded.Groups)) {
		had[name] = true
	}
	if later != nil {
		for _, name := range later.Variables {
			delete(had, name)
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return had[name] })
}

// inventoryNames returns the hosts and groups in the inventory of a job.
func (rb Rollbacks) inventoryNames(ctx context.Context, p *projects.Project, j *jobs.Job) (map[string]bool, error) {
	graph, err := rb.Executor.ListOutput(ctx, p, *runspec.AccessOf(j), runspec.PlaybookDir(j), "inventory", "--graph")
	if why := model.Refusal(err); why != "" {
		return nil, model.Conflict(fmt.Sprintf("Variable files were added, and the hosts of the commit %.12s are unknown. %s", p.Commit, why))
	}
	names := map[string]bool{}
	for line := range strings.Lines(graph) {
		if _, name, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "|--"); ok {
			names[strings.TrimSuffix(strings.TrimPrefix(name, "@"), ":")] = true
		}
	}
	return names, err
}
